/**
 * The options of a reserved connection and of its statements.
 *
 * @module
 */

import { checkedOptions, type QueryOptions } from "./call.ts";
import { Inspector } from "../ports/inspector.ts";
import { MAX_MS } from "./row.ts";
import { RESERVE_KEYS } from "./generated/keys.ts";

/** The options of `reserve()`. The read preference of the session or the client applies only with `readOnly`. */
export interface ReserveOptions extends Pick<QueryOptions, "readPreference"> {
  /**
   * Declares that the connection only reads, so the session's or the client's read preference chooses its endpoint.
   * @default {false}
   */
  readonly readOnly?: boolean;
  /** The timeout for getting the connection, and for each statement on it. @default {`execution.timeout.queryMs`} */
  readonly timeoutMs?: number;
  /** Ends the reservation when it fires, whatever runs on the connection. */
  readonly signal?: AbortSignal;
  /**
   * How long the connection may be idle before the reservation ends, as a guard against leaks; 0: no limit.
   * @default {300_000}; no limit while the connection listens or holds an advisory lock
   */
  readonly idleTimeoutMs?: number;
  /** The longest time that the connection may be reserved; 0: no limit. @default {0} */
  readonly maxDurationMs?: number;
}

/**
 * The options of a statement on a reserved connection. If the statement times out or its signal fires, the connection
 * is closed. The `timeoutMs` of `reserve()`, if given, replaces the default timeout.
 */
export type ReservedStatementOptions = Pick<
  QueryOptions,
  "raw" | "rowMode" | "prepare" | "timeoutMs" | "signal"
>;

const LIMITS = ["idleTimeoutMs", "maxDurationMs"] as const;

/** Checks the options, and replaces a limit of 0 with `Infinity`. Throws an `OptionError`. */
export function readReserve(options: ReserveOptions): ReserveOptions {
  const given = checkedOptions(options, RESERVE_KEYS) as ReserveOptions;
  const inspector = new Inspector();
  const limits: { -readonly [Key in typeof LIMITS[number]]?: number } = {};
  for (const key of LIMITS) {
    const value = given[key];
    if (value === undefined) continue;
    if (typeof value !== "number" || !(value >= 0 && value <= MAX_MS)) {
      inspector.refuse(
        `options.${key}`,
        value,
        `milliseconds from 1 to ${MAX_MS}, or 0 for no limit`,
      );
    }
    limits[key] = value === 0 ? Infinity : value;
  }
  inspector.finish();
  return { ...given, ...limits };
}
