/**
 * How the statements of one client are sent: protocol, timeout, signal and read preference.
 *
 * @module
 */

import type { Transfer } from "../../src/model/transfer.ts";
import type {
  NativeOptions,
  NativeSession,
  StatementListener,
} from "../../src/entries/native-session.ts";
import type { Plan } from "../../src/statement/statement-cache.ts";
import type { ClientGroup } from "./client-group.ts";

/** A statement with its parameter values and the protocol that `pg` chose for it. */
export interface BoundStatement {
  readonly text: string;
  readonly values: readonly unknown[];
  readonly protocol: "simple" | "unnamed" | "named";
  /** The data transfer of a COPY. Allowed only inside a transaction. */
  readonly transfer?: Transfer;
}

/** Builds the options of a client's statements, and caches them per protocol. */
export class StatementOptions {
  readonly #group: ClientGroup;
  readonly #listener: StatementListener;
  readonly #signal: AbortSignal;
  readonly #cache: { [Protocol in BoundStatement["protocol"]]?: NativeOptions } = {};

  constructor(group: ClientGroup, listener: StatementListener, signal: AbortSignal) {
    this.#group = group;
    this.#listener = listener;
    this.#signal = signal;
  }

  of({ protocol }: BoundStatement, { classification }: Plan, caller: NativeSession): NativeOptions {
    const { options: { readPreference, prepare }, timeoutMs, session } = this.#group;
    const isPrepared = (protocol === "named" || prepare === true) &&
      classification.statements === 1;
    const sentAs = isPrepared ? "named" : protocol === "simple" ? protocol : "unnamed";
    const cached = this.#cache[sentAs] ??= {
      native: session.statement(sentAs === "named" ? undefined : sentAs, this.#listener),
      timeoutMs,
      signal: this.#signal,
      readPreference,
    };
    const callerTimeoutMs = this.#group.timeoutOf(caller);
    return callerTimeoutMs === undefined ? cached : { ...cached, timeoutMs: callerTimeoutMs };
  }
}
