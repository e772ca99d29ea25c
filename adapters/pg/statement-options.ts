/**
 * How the statements of one client are sent: protocol, timeout, signal and read preference.
 *
 * @module
 */

import type { Connection } from "../../src/ports/connector.ts";
import { type CarriedSettings, withCallers } from "./settings/carried-settings.ts";
import type { BoundStatement } from "./messages.ts";
import type {
  NativeOptions,
  NativeSession,
  StatementListener,
} from "../../src/entries/native-session.ts";
import type { Plan } from "../../src/statement/statement-cache.ts";
import type { ClientGroup } from "./client-group.ts";

/** Builds the options of a client's statements, and caches them per protocol. */
export class StatementOptions {
  readonly #group: ClientGroup;
  readonly #listener: StatementListener;
  readonly #signal: AbortSignal;
  readonly #cache: { [Protocol in BoundStatement["protocol"]]?: NativeOptions } = {};
  /** The last result of `unreserved`, and what it was made of. */
  #carrying:
    | (Record<"usual" | "caller" | "carried", object> & { options: NativeOptions })
    | undefined;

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

  /** As `of`, with the client's carried settings, for a statement on an unreserved connection. */
  unreserved(
    bound: BoundStatement,
    plan: Plan,
    caller: NativeSession,
    carried: CarriedSettings,
  ): NativeOptions {
    const usual = this.of(bound, plan, caller);
    if (bound.evaluation !== undefined) {
      // A replica may lack a role that was just created.
      const readPreference = this.#group.statefulReadPreference(caller);
      return { ...usual, ...bound.evaluation, readPreference, isEvaluation: true };
    }
    if (carried.current === undefined) return usual;
    if (
      this.#carrying?.usual !== usual || this.#carrying.caller !== caller ||
      this.#carrying.carried !== carried.current
    ) {
      const settingsOn = (connection: Connection) =>
        withCallers(carried.toSendOn(connection), caller.settings);
      const settings = withCallers(carried.current, caller.settings);
      const options = { ...usual, settings, native: { ...usual.native, settingsOn } };
      this.#carrying = { usual, caller, carried: carried.current, options };
    }
    return this.#carrying.options;
  }
}
