/**
 * A connection reserved for one `pg` client.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import { UsageError } from "../../../src/errors.ts";
import type { Answer, RawRow, Result } from "../../../src/model/result.ts";
import { OTHER_SETTINGS, type SessionSettings } from "../../../src/model/session-settings.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { ClientGroup } from "../client-group.ts";
import type { BoundStatement, RawStatementResult } from "../messages.ts";
import type { NativeOptions, Reservation } from "../../../src/entries/native-session.ts";
import { SessionStateTracker, STILL_HOLDS } from "../state/tracker.ts";
import type { CatalogRow } from "../state/catalog-query.ts";
import type { SessionNeeds } from "../state/needs.ts";
import { AppliedSettings } from "../settings/applied-settings.ts";
import type { CarriedSettings } from "../settings/carried-settings.ts";

interface Sending extends Pick<NativeOptions, "settings" | "isEvaluation"> {
  readonly how: NativeOptions;
}

const COMMITS = /\b(?:commit|end)\b/i;

/** Runs a client's statements on its reserved connection, and tracks the session state that they leave. */
export class OwnConnection {
  readonly reservation: Reservation;
  readonly applied: AppliedSettings;
  readonly state: SessionStateTracker = new SessionStateTracker();
  /**
   * Whether a transaction was open after the last response. Unlike `reservation.transactionState`, this flag keeps its
   * value when the connection is lost.
   */
  isInTransaction = false;
  /**
   * Whether the client was released during its transaction, so that the next statement may come from another caller.
   */
  wasReleased = false;
  /** The role and settings of the open transaction. */
  #settings: SessionSettings | undefined;
  readonly #group: ClientGroup;
  #isCountedAsStateful = false;
  /** The connection that the reservation had when it was last asked. */
  #connection: object | undefined;
  /**
   * Whether a statement may have changed the schema. If so, the cached system catalog data is invalidated when the
   * transaction ends.
   */
  #hasChangedSchema = false;
  #hasDefinedSharedState = false;

  constructor(group: ClientGroup, reservation: Reservation, carried: CarriedSettings) {
    this.applied = new AppliedSettings(reservation, carried);
    this.#group = group;
    this.reservation = reservation;
    this.#connection = reservation.connection;
  }

  /**
   * Whether the client depends on this connection for session state or a transaction. The values of `currval()` and
   * `lastval()` do not count as session state here.
   */
  get isNeeded(): boolean {
    return this.state.isPresent || this.isInTransaction;
  }

  /** Pins the connection to the client until the client ends. */
  keepPermanently(): void {
    this.state.sets = true;
    this.#count();
  }

  /**
   * Returns the role and settings for the caller's next statement. Throws a `UsageError` if they differ from those of
   * the open transaction, unless the statement only ends the transaction.
   *
   * Until the client is released, a caller without settings inherits the transaction's settings. Cursors need this,
   * because they may fetch from a stream's event listener, which runs outside the caller's holdfast session.
   */
  settingsFor(
    { control, classification }: Plan,
    callerSettings: SessionSettings | undefined,
  ): SessionSettings | undefined {
    if (!this.isInTransaction) {
      this.wasReleased = false;
      return this.#settings = callerSettings;
    }
    const isSame = callerSettings?.key === this.#settings?.key ||
      (!callerSettings && !this.wasReleased);
    const onlyEnds = control?.endsOther === true && classification.statements === 1;
    if (isSame || onlyEnds) return this.#settings;
    throw new UsageError(OTHER_SETTINGS);
  }

  /** Runs a statement or a script. A script resolves to one result per statement. */
  async run(
    plan: Plan,
    { values: params, transfer }: BoundStatement,
    needs: SessionNeeds,
    { how: { native, timeoutMs, signal }, settings, isEvaluation }: Sending,
  ): Promise<Result<RawRow> | readonly RawStatementResult[]> {
    const { reservation, state } = this;
    const { text, classification: { intent, statements } } = plan;
    const { running } = this.#group.usage;
    const isSequenceRead = needs.readsSequence;
    // A BEGIN is normally deferred and sent with the next statement. Before `currval()` or `lastval()`, send the BEGIN
    // alone: it may cause a broken connection to be replaced, and the sequence check below must see the replacement.
    if (isSequenceRead && this.isInTransaction) await reservation.flushBegin();
    this.#noteReplacement();
    const processId = reservation.connection?.processId;
    const wasInTransaction = this.isInTransaction;
    // If this client has advanced no sequence on this connection, `currval()` would return an ID that another client
    // generated. `discard sequences` below makes the call fail instead.
    const isForeign = isSequenceRead && !state.hasSequences;
    const mayMove = !this.isNeeded && !isSequenceRead;
    const mayDefer = plan.control?.leavesOpen === true;
    const isScript = statements > 1 && native.protocol === "simple";
    const call = {
      text,
      params,
      native,
      timeoutMs,
      signal,
      settings,
      mayMove,
      mayDefer,
      isScript,
      transfer: isScript ? undefined : transfer,
      intent: isEvaluation ? "read" as const : undefined,
    };
    state.note(needs, intent === "transaction");
    state.sets ||= this.applied.mayBeChangedBy(plan);
    this.#hasChangedSchema ||= needs.changesSchema;
    this.#hasDefinedSharedState ||= needs.definesSharedState;
    this.#count();
    if (processId !== undefined) running.set(processId, call);
    try {
      if (isForeign) await this.#discardSequences(native);
      return isScript
        ? (await reservation.run<Answer<RawRow>>(call)).rows
        : await reservation.run<RawRow>(call);
    } finally {
      // Send a deferred BEGIN if no statement follows in this turn of the event loop. A longer delay would shift
      // `now()`, which returns the time at which the server received the BEGIN.
      if (mayDefer) setImmediate(() => void reservation.flushBegin());
      if (processId !== undefined && running.get(processId) === call) running.delete(processId);
      this.#noteReplacement(wasInTransaction && !needs.isPlainRead && intent !== "transaction");
      if (!reservation.isLost) this.isInTransaction = reservation.transactionState !== "idle";
      if (this.#hasChangedSchema) await this.#reportSchemaChange(plan);
    }
  }

  /** Updates the cached catalog if the statement may have committed the change. Never rejects. */
  async #reportSchemaChange({ control, text }: Plan): Promise<void> {
    const { isInTransaction, reservation } = this;
    // `commit and chain` and `commit; begin` leave a transaction open.
    if (isInTransaction && !(control?.movesBoundary === true && COMMITS.test(text))) return;
    const definesState = this.#hasDefinedSharedState;
    if (!isInTransaction) this.#hasChangedSchema = this.#hasDefinedSharedState = false;
    this.#group.catalog.noteChange();
    if (!definesState || reservation.isLost) return;
    // The pool may have no other connection. But in a transaction the query would take the application's snapshot.
    await this.#group.catalog.refreshNow(
      isInTransaction ? undefined : async (query) => {
        const script = `set local jit = off; ${query}`;
        return (await this.#query<CatalogRow>(script, { protocol: "simple" })).rows;
      },
    );
  }

  /** Whether `checkResources` could find that the connection is no longer needed. */
  get mayHaveFreedResources(): boolean {
    return this.state.mayHaveFreedResources && !this.isInTransaction;
  }

  /** Queries whether the server session still holds resources, such as advisory locks. Never rejects. */
  async checkResources(): Promise<void> {
    const { state } = this;
    const { acquisitions } = state;
    state.mayHaveFreedResources = false;
    const result = await this.#query(STILL_HOLDS).catch(() => undefined);
    if (result?.rows[0]?.[0] === "f" && state.acquisitions === acquisitions) state.holds = false;
    this.#count();
  }

  /** Resets the connection and releases it, or closes it immediately if `destroys` is set. Never rejects. */
  release(destroys: boolean): Promise<void> {
    const { reservation, state } = this;
    reservation.needsReset ||= state.isPresent;
    state.sets = state.holds = false;
    this.#count();
    reservation.connection?.setRef?.(true);
    return reservation.release(destroys);
  }

  /**
   * Forgets the client's sequence values if the reservation has replaced its connection. `hasSequences` is true if a
   * statement that may advance a sequence was retried on the new connection, along with its BEGIN.
   */
  #noteReplacement(hasSequences = false): void {
    const { connection = this.#connection } = this.reservation;
    if (connection === this.#connection) return;
    this.#connection = connection;
    this.state.hasSequences = hasSequences;
  }

  /** In a failed transaction its error stands for that of the client's statement, so it is sent in the same way. */
  async #discardSequences(native: NativeOptions["native"]): Promise<void> {
    try {
      await this.#query("discard sequences", native);
    } catch (error) {
      // The other client's values are still there.
      this.state.hasSequences = false;
      throw error;
    }
  }

  #query<R = RawRow>(
    text: string,
    native: NativeOptions["native"] = { protocol: "unnamed" },
  ): Promise<Result<R>> {
    return this.reservation.run({ text, params: [], native });
  }

  #count(): void {
    if (this.#isCountedAsStateful === this.state.isPresent) return;
    this.#isCountedAsStateful = !this.#isCountedAsStateful;
    this.#group.count("statefulClients", this.#isCountedAsStateful ? 1 : -1);
  }
}
