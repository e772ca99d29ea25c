/**
 * Chooses the connection for each statement of a `pg` client. A single read or write runs like a `db.query`, with
 * retries. It uses the client's own connection (`own-connection.ts`), or any connection if it is a read that is known to
 * leave no session state. For transactions and session state the own connection is reserved. A SET needs no reservation
 * if its value can be carried, which means applied again on other connections (`settings/`).
 *
 * @module
 */

import type {
  NativeOptions,
  NativeSession,
  Reservation,
} from "../../../src/entries/native-session.ts";
import { isHoldfastError } from "../../../src/errors.ts";
import type { Failure } from "../../../src/model/failure.ts";
import type { RawRow, Result } from "../../../src/model/result.ts";
import type { Connection, TransactionState } from "../../../src/ports/connector.ts";
import { hasEffects } from "../../../src/statement/session/code.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import { withHoldfastError } from "../../shared/query-builders/driver-error.ts";
import {
  ClientCancel,
  type ReleaseAction,
  type SessionListener,
  SessionLoss,
} from "./session-loss.ts";
import type { ClientGroup } from "./client-group.ts";
import { LostLocks } from "./locks/lost-locks.ts";
import { type PendingLock, PooledLocks } from "./locks/pooled-locks.ts";
import type { BoundStatement, RawStatementResult, RunResult } from "./messages.ts";
import { type HoldingClient, OwnConnection } from "./own-connection.ts";
import { nextTick } from "./platform.ts";
import { ReservedStatements, type Statement } from "./reserved-statements.ts";
import {
  CarriedSettings,
  discardsAll,
  type Evaluate,
  type ExtendedScript,
  isAboutSetting,
  isRejection,
  type SettingCommand,
  withCallers,
} from "./settings/carried-settings.ts";
import { checkedNeeds, needsOf, type SessionNeeds } from "./state/needs.ts";
import { fromFailure, isTimeout, isUsageError, LOST, toPgError } from "./to-pg-error.ts";
import { withinLimits } from "./waiting/caller.ts";

type Settle = (outcome: RunResult | undefined, error?: Error) => void;

/** Runs the statements of one `pg` client. */
export class ClientSession implements HoldingClient {
  readonly own: OwnConnection;
  readonly #group: ClientGroup;
  readonly #listener: SessionListener;
  readonly #carried = new CarriedSettings();
  readonly #reserved: ReservedStatements;
  readonly #locks: PooledLocks;
  #cancel: ClientCancel;
  /** The holdfast session that issued the latest statement. */
  #caller: NativeSession;
  /** The session whose signal and timeout apply to that statement. */
  #limiting: NativeSession;
  /** The failures of all attempts of the current statement, unredacted. */
  #failures: Failure[] = [];
  /** Whether `requireTenant` accepted the caller that began the open transaction. */
  #beganWithTenant = false;
  #running: Statement | undefined;
  #settle: Settle | undefined;
  /** Whether the client is released to its pool. `undefined` for a client outside a `Pool`, whose release is unknown. */
  #isReleased: boolean | undefined;
  /** Set when the client's server session was lost or could not be opened. */
  #loss: SessionLoss | undefined;
  /** Whether state may have been lost before the current statement. */
  #followsLoss = false;
  readonly #lost = new LostLocks();

  constructor(group: ClientGroup, listener: SessionListener) {
    this.#group = group;
    this.#listener = listener;
    this.#caller = this.#limiting = group.session;
    this.#cancel = new ClientCancel(group.session.signal);
    this.own = new OwnConnection(group, this, listener, this.#carried);
    this.#reserved = new ReservedStatements(group, this.own, this.#optionsOf.bind(this));
    this.#locks = new PooledLocks(group, (error) => this.#lostLocks(error));
  }

  get transactionState(): TransactionState {
    return this.own.reservation?.transactionState ?? "idle";
  }

  /** Whether a transaction may be open after the running statement, also if that fails. */
  get mayStayOpen(): boolean {
    const control = this.#running?.plan.control;
    if (!control?.movesBoundary) return this.transactionState !== "idle";
    return control.leavesOpen || control.commands.length > 1;
  }

  get signal(): AbortSignal {
    return this.#cancel.signal;
  }

  get isOver(): boolean {
    return this.#loss?.isFinal === true;
  }

  /** Like `start`, but returns a promise. Cursors and COPY streams use it to run several statements. */
  run(bound: BoundStatement): Promise<RunResult> {
    return new Promise((resolve, reject) =>
      this.start(bound, (outcome, error) => outcome ? resolve(outcome) : reject(error))
    );
  }

  /** Runs a statement in the current session. A failure has the error that `pg` would throw. */
  start(bound: BoundStatement, settle: Settle): void {
    this.#settle = settle;
    const rollback = this.#loss?.emulateRollback(bound.text);
    if (rollback !== undefined) return nextTick(settle, [rollback]);
    const group = this.#group, caller = this.#caller = group.caller();
    const plan = group.session.planOf(bound.text), needs = needsOf(plan);
    const refusal = this.#tenantRefusal(plan);
    if (refusal !== undefined) return nextTick(settle, undefined, toPgError(refusal, group.driver));
    // The caller's limits must not fail a `commit` or a `rollback`.
    this.#limiting = needs.isControl && !plan.control?.leavesOpen ? group.session : caller;
    this.#followsLoss = this.#loss !== undefined || this.own.possibleLoss !== undefined;
    this.#lost.predatesStatement = this.mayHaveLocks;
    // A signal that has already aborted closes the connection here. That loss belongs to this statement.
    if (this.#limiting !== group.session) this.#cancel.follow(caller.signal);
    if (this.#failures.length > 0 && this.#loss === undefined) this.#failures = [];
    const statement = this.#running = { plan, bound, needs };
    if (needs.runsCode && !this.#reserved.hasChangedSchema) this.own.calledNames = needs.names;
    // The catalog is not asked now if the client keeps its connection anyway, or if its transaction has changed the
    // schema. Settings that are sent with each statement do need the lookup: they would hide a value that a function has
    // set.
    const isDeferred = group.keepsConnections && !this.#sendsSettings ||
      this.#reserved.hasChangedSchema;
    (isDeferred ? this.#send(statement) : this.#checkAndSend(statement))
      .then(this.#onResult, this.#onError);
  }

  /** Whether the client may have an advisory lock or a LISTEN. */
  get mayHaveLocks(): boolean {
    const { state } = this.own;
    return state.locks || state.hasUncheckedCalls || this.#locks.held.isHeld;
  }

  get #sendsSettings(): boolean {
    const { own } = this;
    return this.#carried.current !== undefined && !own.applied.isOnSession &&
      own.lending !== "lent";
  }

  /**
   * Sends the statement, after asking the catalog about its hidden session state if the choice of connection depends on
   * it.
   */
  #checkAndSend({ plan, bound, needs }: Statement): Promise<RunResult> {
    const { own } = this, { catalog } = this.#group;
    const send = (hidden = catalog.effectsOf(needs.names)): Promise<RunResult> => {
      this.#running = { plan, bound, needs: checkedNeeds(needs, hidden) };
      return this.#send(this.#running);
    };
    if (own.reservation || needs.connection || needs.readsSequence) return send();
    if (this.#sticksToPrimary && !this.#sendsSettings) return send();
    const known = catalog.effectsOf(needs.names), asks = !known && !catalog.isPaused;
    if (!asks && own.state.unchecked.size === 0) return send(known);
    const asked = own.check(false).then(() => asks ? catalog.lookUp(needs.names) : known);
    return withinLimits(this.#group, this.#limiting, asked).then(send);
  }

  get #sticksToPrimary(): boolean {
    const { isSticky, lease, endpoint } = this.own;
    return isSticky && lease !== undefined && endpoint?.member.role !== "replica" &&
      (this.#isReleased !== undefined || this.#listener.wantsNotices());
  }

  /**
   * Applies `requireTenant`. A transaction has the tenant that began it (`reserved-statements.ts`). BEGIN, COMMIT and
   * ROLLBACK pass, because they touch no row, and Drizzle 0.45 never releases a client whose `begin` has failed.
   */
  #tenantRefusal({ control, classification, text }: Plan): Error | undefined {
    const refusal = this.#caller.tenantRefusal() ?? this.#group.options.lostTenant?.();
    if (!this.own.state.isInTransaction) this.#beganWithTenant = refusal === undefined;
    else if (this.#beganWithTenant && !this.#reserved.wasReleased) return undefined;
    if (refusal === undefined) return undefined;
    const isBoundary = control?.movesBoundary === true && classification.statements === 1;
    return isBoundary && !/\bprepare/i.test(text) ? undefined : refusal;
  }

  /** Called when the client is checked out of the pool. */
  acquire(): void {
    this.#isReleased = false;
    this.#lost.predatesCheckout = this.mayHaveLocks;
    this.#reserved.wasReleased = true;
    this.own.reservation?.setDispensable(false);
  }

  /** Called when the client is released. If it is still busy, a later `idle()` decides whether it stays in the pool. */
  release(isBusy: boolean): ReleaseAction {
    this.#isReleased = true;
    return isBusy && this.#loss?.isCancel !== true ? "keep" : this.idle();
  }

  /** Called when the client has no statement left to run. */
  idle(): ReleaseAction {
    if (!this.#isReleased) return "keep";
    if (this.#loss !== undefined) return this.#loss.isCancel ? "remove" : "lost";
    const { own, own: { state } } = this, group = this.#group;
    this.#reserved.wasReleased = true;
    own.settle(true);
    if (this.#locks.held.isHeld) return "keep";
    // As in `pg`, the pool replaces a client that has lost its connection, and runs its connect hooks again. The client
    // is kept only if it carries settings and there is no hook that would restore them.
    const isReplaced = own.possibleLoss && (!this.#carried.current || group.hasConnectHook());
    const onlySets = state.sets && !state.holds && !state.isInTransaction;
    return isReplaced || onlySets && group.lacksConnections ? "remove" : "keep";
  }

  reconsider(): void {
    if (this.own.possibleLoss && !this.#running && !this.#isReleased) this.#listener.mayHaveLost();
    if (this.#running || this.#loss || this.#cancel.signal.aborted) return;
    this.own.settle(false);
    if (this.idle() === "remove") this.#listener.leavePool();
  }

  /** Ends the client. Resolves when its own connection has been reset or closed. */
  end(): Promise<void> | undefined {
    // Reset before aborting. An abort drops the connection, whose locks then remain until the server notices.
    if (this.#running) this.#cancel.destroy();
    const reset = this.own.end(), unlocked = this.#locks.held.end();
    const cleared = unlocked ? Promise.all([reset, unlocked]) : reset;
    if (cleared === undefined) this.#cancel.destroy();
    return cleared?.then(() => this.#cancel.destroy());
  }

  #send(statement: Statement): Promise<RunResult> {
    const { own } = this, { commands, readsSequence, isPlainRead, names } = statement.needs;
    // Without a connection of its own a read can be pipelined.
    const shares = isPlainRead && names.length === 0 && !this.#group.keepsConnections;
    own.begin(!readsSequence, shares);
    const mayCarry = commands?.every((one) => one !== undefined) && this.#loss === undefined &&
      !own.state.isInTransaction && this.#group.session.appliesSettings;
    return mayCarry ? this.#carry(statement, commands) : this.#route(statement);
  }

  /**
   * Runs SQL that only changes settings. If they cannot be carried, the SQL runs unchanged and pins the client's
   * connection.
   */
  async #carry(statement: Statement, commands: readonly SettingCommand[]): Promise<RunResult> {
    const { own } = this, { plan, bound } = statement, { settings } = this.#caller;
    let rejection: unknown;
    try {
      const isKept = own.state.isPresent || own.state.unchecked.size > 0 ||
        own.applied.isOnSession || this.#group.keepsConnections;
      const reservation = own.reservation ?? (isKept ? await this.#reserve("read") : undefined);
      // If the server session may have settings that are not carried, only that session has them all, so the SET runs
      // there.
      const isPinned = reservation && own.state.sets && await own.applied.keepsSession(reservation);
      const onSession = reservation !== undefined && own.lending === "kept";
      const evaluate: Evaluate = async (sent, given) => {
        const evaluation = { settings: onSession ? settings : given, onSession };
        const of = this.#group.session.planOf(sent.text);
        const result = await this.#route({
          plan: of,
          bound: { ...sent, evaluation, receiver: undefined },
          needs: needsOf(this.#group.session.planOf("select")),
        });
        return ("rows" in result ? result : result.at(-1)) as Result<RawRow>;
      };
      const result = isPinned
        ? undefined
        : await this.#carried.change(commands, bound, { callers: settings, onSession }, evaluate);
      if (result && onSession) {
        await own.applied.noteSet(reservation, this.#optionsOf(bound, plan));
      }
      if (result) return result;
    } catch (error) {
      if (!isRejection(error)) {
        this.#loseWith(plan, error as Error);
        throw error;
      }
      if (isAboutSetting(error)) throw error;
      rejection = error;
    }
    return await this.#route(statement).catch((error: unknown) => {
      throw isUsageError(error) ? rejection ?? error : error;
    });
  }

  #route(statement: Statement): Promise<RunResult> {
    const { plan, bound, needs } = statement, { own } = this;
    const group = this.#group, caller = this.#caller, carried = this.#carried.current;
    if (needs.cancels) group.repeatCancel(bound.text, bound.values);
    const wantsSettings = carried !== undefined && this.#wantsSettings(plan);
    const isReserved = own.reservation || this.#loss || wantsSettings || this.#needsReserved(needs);
    const wasSticky = !isReserved && this.#sticksToPrimary;
    own.running = own.state.isInTransaction ? undefined : needs;
    own.isSticky ||= !needs.isPlainRead;
    if (isReserved) return this.#runReserved(statement, wantsSettings);
    const isUnchecked = own.expect(needs);
    const options = this.#optionsOf(bound, plan);
    const isRead = plan.classification.intent === "read";
    if (bound.evaluation !== undefined) {
      options.settings = bound.evaluation.settings;
      options.isEvaluation = true;
    } else if (carried !== undefined) {
      options.settings = withCallers(carried, caller.settings);
      options.native = { ...options.native, settingsOn: this.#settingsOn };
    }
    // A hedged read would run in a second server session, but the statement may need or leave state in the first.
    if (isUnchecked) options.hedge = false;
    if (wasSticky && isRead) options.readPreference = "primary";
    // The evaluation of a SET also prefers the primary, because a replica may lack a role that was just created.
    else if (
      bound.evaluation || isRead && (!needs.isPlainRead || isUnchecked && !group.keepsConnections)
    ) {
      options.readPreference = group.statefulReadPreference(caller);
    }
    return caller.query(plan, bound.values, options);
  }

  readonly #settingsOn = (connection: Connection) => {
    const hasThem = this.own.applied.isOnSession && connection === this.own.lease?.connection;
    const missing = hasThem ? undefined : this.#carried.toSendOn(connection);
    return withCallers(missing, this.#caller.settings);
  };

  /**
   * Whether to set the carried settings for the session, which is faster than sending them each time. Not if the
   * statement may run on a replica, or if connections are scarce.
   */
  #wantsSettings({ classification: { intent, queryType } }: Plan): boolean {
    const { session, options, request } = this.#group;
    // VACUUM and the like cannot share a transaction with their settings.
    if (intent === "write" && queryType === "other") return session.hasSessions;
    return !this.own.applied.isOnSession && this.#carried.wereSent && !request &&
      !session.isPrimaryBusy && !this.#group.lacksConnections &&
      this.#caller.modeOf(options.readPreference) === "primary";
  }

  #needsReserved(needs: SessionNeeds): boolean {
    const { session } = this.#group;
    if (needs.connection || this.own.state.isPresent) return true;
    if (needs.lockHint && this.#usesLocks(needs)) return true;
    // Notices arrive only on a reserved connection. Plain reads forgo notices so that they can still use replicas.
    const wantsNotices = (!needs.isPlainRead || this.own.isSticky) && this.#listener.wantsNotices();
    // Over HTTP the server session ends with the statement, so unchecked functions need a reservation beforehand.
    const mayLeaveState = hasEffects(needs.effects) || this.own.state.hasDefinedState ||
      needs.runsCode && needs.names.length > 0 && session.hasHttp;
    return (mayLeaveState || needs.readsSequence || wantsNotices) && session.hasSessions;
  }

  /** A transaction's lock, or an unlock within a write, matters only beside a lock on the second connection. */
  #usesLocks({ lockHint }: SessionNeeds): boolean {
    return lockHint === "session" || this.#locks.held.isHeld;
  }

  #optionsOf(bound: BoundStatement, { classification }: Plan): NativeOptions {
    const { protocol, receiver } = bound;
    const { options: { readPreference, prepare }, timeoutMs } = this.#group;
    const isPrepared = (protocol === "named" || prepare) && classification.statements === 1;
    const unprepared = protocol === "simple" ? protocol : "unnamed";
    return {
      native: this.own.native(isPrepared ? undefined : unprepared, receiver),
      timeoutMs: bound.timeoutMs ?? this.#group.timeoutOf(this.#limiting) ?? timeoutMs,
      signal: this.#cancel.signal,
      readPreference,
      settings: undefined,
      isEvaluation: false,
      hedge: receiver && false,
    };
  }

  readonly failed = (failure: Failure): void => void this.#failures.push(failure);

  readonly written = (isDoubtful: boolean): void => this.#caller.noteWrite(isDoubtful);

  /** Reserves the client's connection first if necessary. */
  #runReserved(statement: Statement, wantsSettings: boolean): Promise<RunResult> {
    const { plan, bound, needs } = statement, { reservation, state } = this.own, loss = this.#loss;
    if (loss && (!reservation || loss.rethrowsFor(bound.text))) return Promise.reject(loss.error);
    const forSession = state.isNeeded || needs.connection || hasEffects(needs.effects) ||
      wantsSettings || needs.names.length > 0 || bound.evaluation?.onSession === true;
    const run = (on: Reservation) =>
      needs.lockHint && this.#usesLocks(needs)
        ? this.#runLock(on, statement, forSession)
        : this.#reserved.run(on, statement, this.#caller, forSession);
    if (!reservation) return this.#reserve(plan.classification.intent).then(run);
    const ready = needs.isControl ? undefined : this.#limiting.ready();
    return ready?.then(() => run(reservation)) ?? run(reservation);
  }

  async #runLock(
    reserved: Reservation,
    statement: Statement,
    forSession: boolean,
  ): Promise<RunResult> {
    await this.#locks.testPooler(reserved);
    const isReplaced = reserved.isLost && !this.own.state.isNeeded && !this.#loss;
    if (isReplaced) this.own.unreserve();
    const on = isReplaced ? await this.#reserve("write") : reserved;
    const send = (one: Statement) => this.#reserved.run(on, one, this.#caller, forSession);
    return await this.#locks.run(on, statement, send);
  }

  #reserve(intent: Plan["classification"]["intent"]): Promise<Reservation> {
    const { session, options, timeoutMs } = this.#group;
    return this.own.reserve(intent === "transaction" ? session : this.#limiting, {
      signal: this.#cancel.signal,
      timeoutMs: options.query_timeout
        ? this.#running?.bound.timeoutMs ?? timeoutMs
        : this.#limiting.timeoutMs,
      readPreference: intent === "read" && session.hasOnlyReplicas ? "nearest" : undefined,
    });
  }

  readonly #onResult = (outcome: RunResult): void => {
    const { own } = this, { plan, bound, needs } = this.#running as Statement;
    const mayHaveWritten = needs.runsCode && plan.classification.intent === "read";
    this.#afterStatement(needs, true);
    if (mayHaveWritten && (own.lease || own.possibleLoss)) this.written(false);
    const { pending, held } = this.#locks;
    if (pending) void this.#finishLock(pending, bound);
    else if (plan.effects && held.isHeld && discardsAll(plan)) {
      void held.releaseAll().then(() => this.#settle?.(outcome));
    } else this.#settle?.(outcome);
  };

  /** The part of a lock statement that runs on the second connection. */
  async #finishLock(pending: PendingLock, bound: BoundStatement): Promise<void> {
    const group = this.#group, { own } = this, { signal } = this.#limiting;
    const timeoutMs = bound.timeoutMs ?? group.timeoutOf(this.#limiting) ?? group.timeoutMs;
    const { isInTransaction } = own.state;
    this.#locks.pending = undefined;
    let result: RawStatementResult;
    try {
      if (this.#loss) throw this.#loss.error;
      result = await this.#locks.finish(pending, { timeoutMs, signal, isInTransaction });
    } catch (thrown) {
      const error = fromFailure(thrown as Error, group.driver);
      // As after an error of the server, the open transaction has failed.
      own.reservation?.noteRefused(error);
      if (signal?.aborted && (own.state.isNeeded || this.#locks.held.isHeld)) {
        this.#noteCancel(error);
        void own.reservation?.release(true);
        this.lostState(error, undefined, isInTransaction, true);
      }
      return this.#fail(error);
    }
    this.#settle?.([result]);
  }

  /** Closes the client's own connection too, so that no statement commits without the lock. */
  #lostLocks(error: Error): void {
    const fatal = fromFailure(error, this.#group.driver);
    this.lostState(fatal, fatal);
    void this.own.reservation?.release(true);
  }

  readonly #onError = (error: Error): void => {
    const { script } = this.#carried, statement = this.#running as Statement;
    this.#noteFailure(statement, error);
    if (isTimeout(error) || this.#cancel.isAborted) this.#noteCancel(error);
    this.#afterStatement(statement.needs, false);
    this.#fail(error, script);
  };

  #fail(error: Error, script?: ExtendedScript): void {
    const lost = this.#lost, thrown = this.#toThrown(error, script);
    if (!lost.predatesStatement || !lost.isToldByStatement(error)) {
      return this.#settle?.(undefined, thrown);
    }
    lost.explain(thrown, this.own.judgement(), (explained) => {
      this.#settle?.(undefined, explained);
      if (!lost.hasLost || !lost.predatesCheckout) return;
      lost.predatesCheckout = false;
      nextTick(() => this.#listener.tellPool(explained));
    });
  }

  #toThrown(error: Error, script?: ExtendedScript): Error {
    const { query_timeout: limitMs, redactErrors } = this.#group.options;
    if (limitMs && isTimeout(error)) {
      // The exact message of `pg`.
      return withHoldfastError(new Error("Query read timeout"), error);
    }
    const thrown: Error & { position?: string } = toPgError(
      error,
      this.#group.driver,
      this.#failures,
      redactErrors,
    );
    if (script && thrown.position) thrown.position = `${script.originalPosition(+thrown.position)}`;
    return thrown;
  }

  #noteCancel(error: Error): void {
    if (!this.#followsLoss) this.#lost.noteCancel(error, this.own.possibleLoss?.error);
  }

  /** If a `begin`, a `set` or the session is lost, the statements queued behind must not run. */
  #noteFailure({ plan, needs }: Statement, error: Error): void {
    const { own, own: { reservation, state, applied } } = this;
    state.mayHaveFreedResources ||= needs.effects.holds;
    // An aborted caller cannot roll back or unlock. Close the connection so that the next caller inherits nothing.
    const isUnusable = this.#cancel.isAborted || applied.hasFailed;
    if (isUnusable) void reservation?.release(true);
    const isLost = isUnusable || (reservation?.isLost ?? !isRejection(error));
    if (!isLost || applied.local?.hasClosed) return;
    if (isPrerequisite(plan, needs) || state.isNeeded && reservation) {
      return this.#loseWith(plan, error);
    }
    own.unreserve();
    const isAnswered = own.lease && isHoldfastError(error) && error.sqlState !== undefined;
    if (!isAnswered && needs.names.length > 0) own.mayHaveLost(needs.names, error);
  }

  /** After an abort, the client stays usable unless it had session state or a transaction. */
  #afterStatement(needs: SessionNeeds, hasSucceeded: boolean): void {
    const { own, own: { state } } = this;
    this.#running = this.#carried.script = undefined;
    this.#cancel.unfollow();
    own.finish(needs, hasSucceeded);
    if (this.#loss !== undefined) return;
    if (this.#cancel.isAborted) {
      if (state.isNeeded || this.#locks.held.isHeld) {
        void own.reservation?.release(true);
        const error = new Error("The caller aborted");
        if (!hasSucceeded) this.#noteCancel(error);
        return this.lostState(error, undefined, state.isInTransaction);
      }
      own.unreserve();
      this.#cancel = new ClientCancel(this.#group.session.signal);
    }
    own.settle(false);
  }

  #loseWith({ control }: Plan, error: Error): void {
    const { own } = this, wasOpen = own.state.isInTransaction;
    if (this.#loss !== undefined) return;
    if (!own.state.isNeeded && !own.reservation?.isLost) own.unreserve();
    this.lostState(error, undefined, wasOpen || control?.movesBoundary === true);
    if (!wasOpen && control?.leavesOpen === true) this.#listener.beginFailed();
  }

  lostState(
    error: Error,
    fatal: Error | undefined,
    endsTransaction = false,
    isAbort: boolean = this.#cancel.isAborted,
  ): void {
    const hadLocks = (this.own.state.locks || this.#locks.held.isHeld) &&
      !this.#group.session.client.closed;
    // Report an error now. Otherwise the pool and the lock's holder would learn of the loss only from the `end` event,
    // which may wait for a catalog lookup.
    if ((this.#isReleased || hadLocks) && !this.#running) fatal ??= new Error(LOST);
    this.#lost.hasLost ||= hadLocks;
    // The application must learn that its LISTENs have ended, or that another process may have its lock: from the error of
    // the statement that it has cancelled, or else from an `error` event that it has to handle.
    const report = (): void => {
      if (this.#lost.waiting) return void this.#lost.waiting.then(report);
      this.#listener.lost(fatal, hadLocks && !this.#lost.isToldByStatement(error));
    };
    // The catalog may show the lock only after the loss of other state was reported.
    if (this.#loss && hadLocks && !this.#lost.waiting) nextTick(report);
    this.#loss ??= new SessionLoss(error, endsTransaction, isAbort, report);
  }
}

/** Whether later statements may rely on this one: it begins or ends a transaction, or leaves session state. */
function isPrerequisite({ control }: Plan, { commands, effects }: SessionNeeds): boolean {
  return control?.movesBoundary || commands?.some(Boolean) || hasEffects(effects);
}
