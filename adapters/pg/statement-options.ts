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

/** Builds the options of a client's statements. */
export class StatementOptions {
  readonly #group: ClientGroup;
  readonly #listener: StatementListener;
  readonly #signal: AbortSignal;

  constructor(group: ClientGroup, listener: StatementListener, signal: AbortSignal) {
    this.#group = group;
    this.#listener = listener;
    this.#signal = signal;
  }

  of({ protocol }: BoundStatement, { classification }: Plan, caller: NativeSession): NativeOptions {
    const { options: { readPreference, prepare }, timeoutMs, session } = this.#group;
    const isPrepared = (protocol === "named" || prepare === true) &&
      classification.statements === 1;
    const unprepared = protocol === "simple" ? protocol : "unnamed";
    return {
      native: session.statement(isPrepared ? undefined : unprepared, this.#listener),
      timeoutMs: this.#group.timeoutOf(caller) ?? timeoutMs,
      signal: this.#signal,
      readPreference,
    };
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
    const settingsOn = (connection: Connection) =>
      withCallers(carried.toSendOn(connection), caller.settings);
    const settings = withCallers(carried.current, caller.settings);
    return { ...usual, settings, native: { ...usual.native, settingsOn } };
  }
}
