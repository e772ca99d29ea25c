/**
 * Runs the statements of a `pg` client that need its connection reserved: transactions, and those with session state.
 *
 * @module
 */

import type {
  NativeOptions,
  NativeSession,
  Reservation,
} from "../../../src/entries/native-session.ts";
import { UsageError } from "../../../src/errors.ts";
import type { Answer, RawRow } from "../../../src/model/result.ts";
import { OTHER_SETTINGS, type SessionSettings } from "../../../src/model/session-settings.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { ClientGroup } from "./client-group.ts";
import type { BoundStatement, RunResult } from "./messages.ts";
import type { OwnConnection } from "./own-connection.ts";
import { needsOf, type SessionNeeds } from "./state/needs.ts";
import { setImmediate } from "./platform.ts";

/** A statement of the client, with the analysis of its text. */
export interface Statement {
  readonly plan: Plan;
  readonly bound: BoundStatement;
  readonly needs: SessionNeeds;
}

export class ReservedStatements {
  /** Whether the client was released during its transaction, so that the next statement may come from another caller. */
  wasReleased = false;
  /** Whether the open transaction may have changed the schema, so that the cached catalog does not hold for it. */
  hasChangedSchema = false;
  /** The role and settings of the open transaction. */
  #settings: SessionSettings | undefined;
  readonly #group: ClientGroup;
  readonly #own: OwnConnection;
  readonly #optionsOf: (bound: BoundStatement, plan: Plan) => NativeOptions;

  constructor(
    group: ClientGroup,
    own: OwnConnection,
    optionsOf: (bound: BoundStatement, plan: Plan) => NativeOptions,
  ) {
    this.#group = group;
    this.#own = own;
    this.#optionsOf = optionsOf;
  }

  /** Runs a statement or a script. `forSession`: see `AppliedSettings.update`. */
  async run(
    reservation: Reservation,
    { plan, bound, needs }: Statement,
    { defaults: { settings: given, comment } }: Pick<NativeSession, "defaults">,
    forSession: boolean,
  ): Promise<RunResult> {
    const { state, applied } = this.#own, { session, usage: { running } } = this.#group;
    const { evaluation } = bound, callers = this.#settingsFor(plan, given);
    // A read that is repeated on another connection is rolled back there, which would undo a setting that its view has
    // made.
    const wouldLose = needs.effects.sets && needsOf(plan).isPlainRead;
    const mayMove = !state.isNeeded && !needs.readsSequence && !wouldLose;
    if (!state.isInTransaction && !applied.isCurrent(forSession)) {
      await applied.update(reservation, forSession, { ...this.#optionsOf(bound, plan), mayMove });
    }
    const send = (sent: BoundStatement, settings: SessionSettings | undefined) => {
      const of = sent === bound ? plan : session.planOf(sent.text);
      const { native, timeoutMs, signal } = this.#optionsOf(sent, of);
      const isScript = of.classification.statements > 1 && native.protocol === "simple" &&
        !evaluation;
      const result = reservation.run<RawRow>({
        text: of.text,
        plan: of,
        params: sent.values,
        native,
        timeoutMs,
        signal,
        settings,
        comment: comment?.text,
        mayMove,
        mayDefer: of.control?.leavesOpen === true,
        isScript,
        transfer: isScript ? undefined : sent.transfer,
        intent: evaluation ? "read" : undefined,
      });
      return isScript ? result.then(({ rows }) => rows as unknown as Answer<RawRow>[]) : result;
    };
    state.note(needs);
    state.sets ||= !evaluation && applied.mayBeChangedBy(plan);
    this.hasChangedSchema ||= needs.changesSchema;
    // Register the statement for `repeatCancel`. Reading `processID` sets `state.sets`, so other clients need no entry.
    const processId = state.sets ? reservation.connection?.processId : undefined;
    if (processId !== undefined) running.set(processId, bound);
    try {
      if (needs.readsSequence) await this.#hideForeignSequences(reservation, bound, plan);
      const outcome = await (evaluation && !applied.isOnSession
        ? send(bound, evaluation.settings)
        : applied.local?.run(plan, bound, callers, send) ?? send(bound, callers));
      applied.note(plan);
      return outcome;
    } finally {
      // Send a deferred BEGIN if no statement follows in this turn of the event loop. A longer delay would shift
      // `now()`, which returns the time at which the server received the BEGIN.
      if (plan.control?.leavesOpen) setImmediate(() => void reservation.flushBegin());
      if (processId !== undefined) running.delete(processId);
      if (!reservation.isLost) state.isInTransaction = reservation.transactionState !== "idle";
      if (this.hasChangedSchema) this.#reportSchemaChange(plan);
    }
  }

  /**
   * Returns the role and settings for the caller's next statement. Throws a `UsageError` if they differ from those of
   * the open transaction, unless the statement only ends the transaction.
   *
   * Until the client is released, a caller without settings inherits the transaction's settings. Cursors need this,
   * because they may fetch from a stream's event listener, which runs outside the caller's holdfast session.
   */
  #settingsFor(
    { control, classification }: Plan,
    callers: SessionSettings | undefined,
  ): SessionSettings | undefined {
    if (!this.#own.state.isInTransaction) {
      this.wasReleased = false;
      return this.#settings = callers;
    }
    const isSame = callers?.key === this.#settings?.key || (!callers && !this.wasReleased);
    const onlyEnds = control?.endsOther === true && classification.statements === 1;
    if (isSame || onlyEnds) return this.#settings;
    throw new UsageError(OTHER_SETTINGS);
  }

  /** If this client has advanced no sequence on the connection, `currval()` must fail, not return another client's ID. */
  async #hideForeignSequences(
    reservation: Reservation,
    bound: BoundStatement,
    plan: Plan,
  ): Promise<void> {
    // A deferred BEGIN may cause a broken connection to be replaced.
    await reservation.flushBegin();
    if (this.#own.state.hasSequences) return;
    // In a failed transaction the application gets the error of this DISCARD, so it uses the options of the client's
    // statement.
    const { native } = this.#optionsOf(bound, plan);
    await reservation.run({ text: "discard sequences", params: [], native });
    this.#own.state.hasSequences = true;
  }

  /** Empties the cached catalog if the statement may have committed the change. */
  #reportSchemaChange({ control }: Plan): void {
    const isOpen = this.hasChangedSchema = this.#own.state.isInTransaction;
    // `commit and chain` and `commit; begin` leave a transaction open.
    if (!isOpen || control?.commands.includes("commit")) this.#group.catalog.noteChange();
  }
}
