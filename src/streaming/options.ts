/**
 * The options of a stream, and of a COPY.
 *
 * @module
 */

import type { ValueFormat } from "../model/result.ts";
import { checkedOptions, type QueryOptions } from "../options/call.ts";
import { readReserve } from "../options/reserve.ts";

/** The options that streams and COPY share. */
export interface TransferOptions
  extends Pick<QueryOptions, "intent" | "bulk" | "signal" | "readPreference"> {
  /** The timeout for each wait for the server, not for all of them together. @default {`execution.timeout.queryMs`} */
  readonly timeoutMs?: number;
  /**
   * How long your code may go without reading or supplying data before the statement is aborted, as a guard against
   * leaks; 0: no limit.
   * @default {300_000}
   */
  readonly idleTimeoutMs?: number;
}

/** The options of `stream()`. */
export interface StreamOptions extends TransferOptions, Pick<QueryOptions, "raw" | "rowMode"> {
  /** @internal Not enumerable. */
  readonly values?: ValueFormat | undefined;
  /** @internal As `values`. */
  readonly watcher?: QueryOptions["watcher"];
}

/** The options of a stream on a reserved connection. */
export type ReservedStreamOptions = Omit<StreamOptions, "intent" | "bulk" | "readPreference">;

/** The options of a stream in a transaction. The transaction's timeout applies. */
export type TransactionStreamOptions = Omit<ReservedStreamOptions, "timeoutMs">;

const KEYS = {
  transaction: ["idleTimeoutMs", "signal"],
  reserved: ["idleTimeoutMs", "timeoutMs", "signal"],
  session: ["idleTimeoutMs", "timeoutMs", "signal", "intent", "bulk", "readPreference"],
} as const;

/** As for a reserved connection. */
const IDLE_MS = 300_000;

/** Checks the options, and completes `idleTimeoutMs`. Throws an `OptionError`. */
export function readTransferOptions<O extends TransferOptions>(
  options: O,
  kind: "session" | "transaction" | "reserved",
  moreKeys: readonly string[] = [],
): O & { readonly idleTimeoutMs: number } {
  checkedOptions(options, [...KEYS[kind], ...moreKeys]);
  const { idleTimeoutMs } = options;
  const checked = idleTimeoutMs === undefined ? undefined : readReserve({ idleTimeoutMs });
  return { ...options, idleTimeoutMs: checked?.idleTimeoutMs ?? IDLE_MS };
}
