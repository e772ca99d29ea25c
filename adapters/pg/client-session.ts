/**
 * Chooses the connection for each statement of a `pg` client. A plain read (a read that leaves no session state) runs
 * on any connection, as with `db.query`. Any other statement pins the client to one connection, called its "own
 * connection" below. The client keeps that connection until the client is released, or longer if session state may
 * remain.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import { isHoldfastError } from "../../src/errors.ts";
import type { Failure } from "../../src/model/failure.ts";
import type { RawRow, Result } from "../../src/model/result.ts";
import type { TransactionState } from "../../src/ports/connector.ts";
import type { Plan } from "../../src/statement/statement-cache.ts";
import { ClientCancel } from "./client-cancel.ts";
import type { ClientGroup } from "./client-group.ts";
import type { IdleHolder } from "./idle-holders.ts";
import type { RawStatementResult } from "./messages.ts";
import {
  inSession,
  type NativeSession,
  type Reservation,
  type StatementListener,
} from "../../src/entries/native-session.ts";
import { OwnConnection } from "./own-connection.ts";
import { checkPrisma } from "./prisma-sessions.ts";
import { type ReleaseAction, type SessionListener, SessionLoss } from "./session-loss.ts";
import type { SessionNeeds } from "./state/needs.ts";
import { hasEffects } from "./state/keywords.ts";
import { type BoundStatement, StatementOptions } from "./statement-options.ts";
import { withinLimits } from "./waiting/caller-limits.ts";
import { isTimeout, toFatalError, toPgError, toQueryTimeout } from "./to-pg-error.ts";

/** The result of a single statement, or one result for each statement of a script. */
export type RunResult = Result<RawRow> | readonly RawStatementResult[];

/**
 * The longest wait for a connection that is reserved only in case the application reads `client.processID`, the
 * backend's process ID (our choice). After this time the client continues without a connection.
 */
const CONNECT_MS = 1_000;

/** Runs the statements of one `pg` client, and reserves and releases its own connection. */
export class ClientSession implements IdleHolder, StatementListener {
  readonly #group: ClientGroup;
  readonly #listener: SessionListener;
  #cancel: ClientCancel;
  #options: StatementOptions;
  /** The holdfast session that issued the latest statement. */
  #caller: NativeSession;
  #own: OwnConnection | undefined;
  /** Whether `#own` is a spare: held only in case the application next reads `processID` or calls `currval()`. */
  #isSpare = false;
  /**
   * Describes the statement that is running on an unreserved connection: whether the client keeps that connection
   * afterwards, whether it does so permanently, and the backend's process ID.
   */
  #unreserved: { keeps: boolean; permanently: boolean; processId: number | undefined } | undefined;
  /** The failures of all attempts of the current statement, unredacted. */
  #failures: Failure[] = [];
  /** True until the client's first checkout. */
  #isNew = true;
  /** Whether `requireTenant` accepted the caller that began the open transaction. */
  #beganWithTenant = false;
  #isRunning = false;
  #isReleased = false;
  /** Set when the client's server session was lost or could not be opened. */
  #loss: SessionLoss | undefined;
  #lastProcessId: number | undefined;

  constructor(group: ClientGroup, listener: SessionListener) {
    this.#group = group;
    this.#listener = listener;
    this.#caller = group.session;
    this.#cancel = new ClientCancel(group.session.signal);
    this.#options = new StatementOptions(group, this, this.#signal);
  }

  get #signal(): AbortSignal {
    return this.#cancel.signal;
  }

  get transactionState(): TransactionState {
    return this.#own?.reservation.transactionState ?? "idle";
  }

  get isOver(): boolean {
    return this.#loss?.isFinal === true;
  }

  /** Implements `client.connect()`. Rejects if the database is unreachable. */
  async connect(): Promise<void> {
    // The database has been reached then. The first statement waits instead, within its caller's limits.
    if (this.#group.session.isPrimaryBusy) return;
    await this.#group.checkReachable();
    if (!this.#group.connectsEagerly) return;
    // The `processID` getter is synchronous, so it can only take a connection that is already open. Grow the pool to
    // one connection per client, as in `pg`.
    await this.#takeSpare(this.#group.session.growTowards(this.#group.usage.clients));
  }

  /**
   * Reserves a connection at checkout if `processID` may need one. Returns `undefined` if there is nothing to wait for.
   * Never rejects.
   */
  ensureConnection(): Promise<void> | undefined {
    const isNew = this.#isNew;
    this.#isNew = false;
    if (isNew || this.#own !== undefined || this.#isRunning || this.#loss !== undefined) {
      return undefined;
    }
    const { session, facts } = this.#group;
    const availability = session.primaryConnection;
    // Reserve nothing if the checkout would have to queue for a connection. Also reserve nothing if a connection is
    // idle, unless the application is known to read `processID`: another client could take the idle connection first.
    if (availability === "queue" || availability === "idle" && !facts.readsProcessIds) {
      return undefined;
    }
    return this.#group.connectsEagerly ? this.#takeSpare() : undefined;
  }

  async #takeSpare(opened?: Promise<void>): Promise<void> {
    const { session, options: { connectionTimeoutMillis } } = this.#group;
    const timeoutMs = Math.min(CONNECT_MS, Math.ceil((connectionTimeoutMillis || Infinity) / 4));
    // Load the catalog (the list of database objects that may leave session state) before reserving. Otherwise the
    // first statement might have to release the reserved connection so that the catalog query can run.
    const loaded = this.#group.catalog.load();
    if (loaded !== undefined || opened !== undefined) {
      await Promise.race([
        Promise.all([loaded, opened]),
        sleep(timeoutMs, undefined, { ref: false }),
      ]);
    }
    const reservation = (session.isIdleInDoubt ? undefined : session.reserveIdle(this)) ??
      await session.reserve({ timeoutMs }, this).catch(() => undefined);
    if (reservation === undefined) return;
    const isLate = this.#signal.aborted || this.#own !== undefined || this.#isRunning;
    if (isLate) return void reservation.release(false);
    this.#take(reservation);
    this.#isSpare = true;
    this.#markIdle();
  }

  /**
   * Pins the client to a connection and returns the backend's process ID, or `undefined` if no connection is available
   * immediately.
   */
  claimProcess(): number | undefined {
    if (this.#signal.aborted || this.#loss !== undefined) return this.#lastProcessId;
    this.#group.facts.readsProcessIds = true;
    if (this.#unreserved?.processId !== undefined) {
      this.#unreserved.permanently = true;
      return this.#unreserved.processId;
    }
    const idle = this.#own === undefined ? this.#group.session.reserveIdle(this) : undefined;
    const own = idle === undefined ? this.#own : this.#take(idle);
    this.#lastProcessId = own?.reservation.processId;
    if (this.#lastProcessId !== undefined) {
      this.#isSpare = false;
      own?.keepPermanently();
    }
    if (!this.#isRunning) this.#markIdle();
    return this.#lastProcessId;
  }

  /** Runs a statement in the current session. Rejects with the error that `pg` would throw. */
  run(bound: BoundStatement): Promise<RunResult> {
    const rollback = this.#loss?.emulateRollback(bound.text);
    if (rollback !== undefined) return Promise.resolve([rollback]);
    const { session, catalog } = this.#group;
    const plan = session.planOf(bound.text);
    this.#caller = this.#group.caller();
    const refusal = this.#tenantRefusal(plan) ?? checkPrisma(this.#group, this.#caller, bound.text);
    if (refusal !== undefined) return Promise.reject(toPgError(refusal, [], false));
    const limiting = this.#limitingSession(plan);
    if (this.#own?.reservation.isLost === true && !this.#own.isNeeded) this.#releaseOwn();
    if (catalog.needsOf(plan).readsSequence) this.#isSpare = false;
    // Release a spare that was kept for `currval()` or `lastval()`, since this statement calls neither. Otherwise a
    // busy client would keep the connection forever.
    if (this.#isSpare && this.#own?.state.hasSequences === true) this.#releaseOwn();
    // A pinned client must not wait for the catalog query, which may itself be waiting for the client's connection.
    const updated = this.#own === undefined || this.#isSpare ? catalog.update(plan) : undefined;
    if (updated !== undefined && this.#group.usesAllConnections) this.#releaseOwn();
    this.#isRunning = true;
    if (this.#failures.length > 0 && this.#loss === undefined) this.#failures = [];
    if (limiting !== session) this.#cancel.follow(limiting.signal);
    const ready = updated && withinLimits(this.#group, limiting, updated);
    const outcome = ready?.then(() => this.#send(plan, bound), (error: Error) => {
      if (this.#isPrerequisite(plan)) this.#loseWith(plan, error);
      throw error;
    }) ?? this.#send(plan, bound);
    return outcome.then(this.#onResult, this.#onError);
  }

  /**
   * Applies `requireTenant`. A transaction has the tenant that began it (`OwnConnection.settingsFor`). BEGIN, COMMIT and
   * ROLLBACK pass, because they touch no row, and Drizzle 0.45 never releases a client whose `begin` has failed.
   */
  #tenantRefusal({ control, classification, text }: Plan): Error | undefined {
    const refusal = this.#caller.tenantRefusal();
    if (this.#own?.isInTransaction !== true) this.#beganWithTenant = refusal === undefined;
    else if (this.#beganWithTenant && !this.#own.wasReleased) return undefined;
    if (refusal === undefined) return undefined;
    const isBoundary = control?.movesBoundary === true && classification.statements === 1;
    return isBoundary && !/\bprepare/i.test(text) ? undefined : refusal;
  }

  /** Called when the client is checked out of the pool. */
  acquire(): void {
    this.#isReleased = false;
    if (this.#own !== undefined) this.#own.wasReleased = true;
    if (!this.#isRunning) this.#markIdle();
  }

  /**
   * Called when the client is released. If it is still busy, a later call of `idle()` decides whether it stays in the
   * pool.
   */
  release(isBusy: boolean): ReleaseAction {
    this.#isReleased = true;
    return isBusy && this.#loss?.isCancel !== true ? "keep" : this.idle();
  }

  /**
   * Called when the client has no statement left to run. A released client keeps its connection while a transaction is
   * open or session state remains, so that `begin`, a write and `rollback` sent in separate `pool.query` calls run in
   * one transaction.
   */
  idle(): ReleaseAction {
    const own = this.#own;
    if (!this.#isReleased) {
      this.#markIdle();
      return "keep";
    }
    if (this.#loss !== undefined) return this.#loss.isCancel ? "remove" : "lost";
    if (own === undefined) return "keep";
    own.wasReleased = true;
    const { state, isInTransaction } = own;
    if (own.mayHaveFreedResources) {
      void own.checkResources().then(() => this.#releaseOwnIfUnused(own));
    }
    if (!state.holds && !isInTransaction) {
      if (state.sets && this.#group.lacksConnections) return "remove";
      if (!state.sets && !state.hasSequences) this.#releaseOwn();
      else if (!state.sets && !this.#isSpare) this.#keepAsSpare(own);
    }
    this.#markIdle();
    return "keep";
  }

  releaseIfAwaited(): void {
    if (this.#own?.isNeeded === false && this.#own.reservation.isAwaited) this.#releaseOwn();
  }

  /** Sets whether the client's own connection, if any, keeps the process alive. */
  setRef(keepsAlive: boolean): void {
    this.#own?.reservation.setRef(keepsAlive);
  }

  /** Ends the client. Resolves when its own connection has been reset or closed. */
  end(): Promise<void> | undefined {
    const own = this.#detach();
    // Release before aborting. An abort drops the connection, whose locks then remain until the server notices.
    if (own !== undefined && !this.#isRunning) return own.release(false).then(() => this.end());
    this.#cancel.destroy();
    return own?.release(true);
  }

  failed(failure: Failure): void {
    this.#failures.push(failure);
  }

  sent(processId: number | undefined): void {
    if (this.#unreserved !== undefined) this.#unreserved.processId = processId;
  }

  wantsConnection(): boolean {
    return this.#own === undefined &&
      (this.#unreserved?.keeps === true || this.#unreserved?.permanently === true);
  }

  keep(reservation: Reservation): void {
    const own = this.#take(reservation);
    own.state.hasSequences = this.#unreserved?.keeps === true;
    if (this.#unreserved?.permanently === true) own.keepPermanently();
  }

  written(isDoubtful: boolean): void {
    this.#caller.noteWrite(isDoubtful);
  }

  #send(plan: Plan, bound: BoundStatement): Promise<RunResult> {
    const group = this.#group;
    const caller = this.#caller;
    const needs = group.catalog.needsOf(plan);
    if (this.#isSpare && !this.#needsOwn(needs)) this.#releaseOwn();
    if (this.#own !== undefined) group.idleHolders.delete(this);
    this.#isSpare = false;
    if (needs.cancels) group.repeatCancel(bound.text, bound.values);
    if (this.#own !== undefined || this.#loss !== undefined || this.#needsOwn(needs)) {
      return this.#runOnOwn(plan, bound, needs);
    }
    this.#unreserved = { keeps: !needs.isPlainRead, permanently: false, processId: undefined };
    const usual = this.#options.of(bound, plan, caller);
    if (needs.isPlainRead || plan.classification.intent !== "read") {
      return caller.query(bound.text, bound.values, usual);
    }
    const options = { ...usual, readPreference: group.statefulReadPreference(caller) };
    return caller.query(bound.text, bound.values, options).then((result) => {
      if (this.#own !== undefined) caller.noteWrite(false);
      return result;
    });
  }

  /** Whether the connection has to be reserved before the statement is sent. */
  #needsOwn({ connection, isPlainRead, effects, readsSequence }: SessionNeeds): boolean {
    if (connection || isPlainRead) return connection;
    // Notices arrive only on a reserved connection. Plain reads forgo notices so that they can still use replicas.
    return (hasEffects(effects) || readsSequence || this.#listener.wantsNotices()) &&
      this.#group.session.hasSessions;
  }

  /** Runs a statement on the client's own connection, reserving a connection first if necessary. */
  async #runOnOwn(plan: Plan, bound: BoundStatement, needs: SessionNeeds): Promise<RunResult> {
    const loss = this.#loss;
    if (loss !== undefined && (this.#own === undefined || loss.rethrowsFor(bound.text))) {
      throw loss.error;
    }
    let own = this.#own;
    try {
      own ??= await this.#reserve(plan);
      const limiting = this.#limitingSession(plan);
      const ready = plan.classification.intent === "transaction" ? undefined : limiting.ready();
      if (ready !== undefined) await ready;
      const options = this.#options.of(bound, plan, limiting);
      const settings = own.settingsFor(plan, this.#caller.settings);
      const outcome = await own.run(plan, bound, needs, { ...options, settings });
      if (own.mayHaveFreedResources && this.#group.lacksConnections) await own.checkResources();
      return outcome;
    } catch (error) {
      // An aborted caller cannot roll back or unlock. Close the connection so that the next caller inherits nothing.
      const { isAborted } = this.#cancel;
      if (isAborted) void own?.reservation.release(true);
      const isLost = isAborted ||
        (own?.reservation.isLost ?? !(isHoldfastError(error) && error.code === "USAGE"));
      if (isLost && this.#loss === undefined) {
        if (this.#isPrerequisite(plan) || own?.isNeeded) this.#loseWith(plan, error as Error);
        else this.#releaseOwn();
      }
      throw error;
    }
  }

  /** If a `begin` or `set` is lost, the statements queued behind it must not run. */
  #isPrerequisite(plan: Plan): boolean {
    return plan.control?.movesBoundary || hasEffects(this.#group.catalog.needsOf(plan).effects);
  }

  #loseWith({ control }: Plan, error: Error): void {
    const wasOpen = this.#own?.isInTransaction === true;
    if (this.#isSpare) this.#releaseOwn();
    this.#lose(error, wasOpen || control?.movesBoundary === true);
    if (!wasOpen && control?.leavesOpen === true) this.#listener.beginFailed();
  }

  /** Returns the session whose signal and timeout apply. The caller's must not fail a `commit` or a `rollback`. */
  #limitingSession({ classification: { intent }, control }: Plan): NativeSession {
    return intent === "transaction" && !control?.leavesOpen ? this.#group.session : this.#caller;
  }

  async #reserve(plan: Plan): Promise<OwnConnection> {
    const { intent } = plan.classification;
    const { session, options, timeoutMs, request } = this.#group;
    request?.join(this);
    const limiting = this.#limitingSession(plan);
    const limitMs = options.query_timeout ? timeoutMs : limiting.timeoutMs;
    const reservation = await (intent === "transaction" ? session : limiting).reserve({
      signal: this.#signal,
      ...(limitMs === undefined ? {} : { timeoutMs: limitMs }),
      ...(intent === "read" && session.hasOnlyReplicas ? { readPreference: "nearest" } : {}),
    }, this);
    if (this.#own === undefined && !this.#signal.aborted) return this.#take(reservation);
    void reservation.release(false);
    this.#signal.throwIfAborted();
    // The application read `processID` during the wait, which reserved another connection.
    return this.#own as OwnConnection;
  }

  readonly #onResult = (outcome: RunResult): RunResult => {
    this.#afterStatement();
    return outcome;
  };

  readonly #onError = (error: unknown): never => {
    this.#afterStatement();
    const { query_timeout: limitMs, redactErrors } = this.#group.options;
    if (limitMs && isTimeout(error)) throw toQueryTimeout(error);
    throw toPgError(error, this.#failures, redactErrors === true);
  };

  /**
   * Cleans up after a statement. After an abort, the client stays usable unless it had session state or a transaction.
   */
  #afterStatement(): void {
    this.#isRunning = false;
    this.#unreserved = undefined;
    this.#cancel.unfollow();
    if (!this.#cancel.isAborted || this.#loss !== undefined) return;
    const own = this.#own;
    if (own?.isNeeded === true) {
      void own.reservation.release(true);
      return this.#lose(new Error("The caller aborted"), own.isInTransaction);
    }
    this.#releaseOwn();
    this.#cancel = new ClientCancel(this.#group.session.signal);
    this.#options = new StatementOptions(this.#group, this, this.#signal);
  }

  #take(reservation: Reservation): OwnConnection {
    // In Workers, a request's connection limit grows with the number of objects that have called `join()`. Each client
    // joins, so that each client can have a connection.
    this.#group.request?.join(this);
    const own = this.#own = new OwnConnection(this.#group, reservation);
    const { client } = reservation;
    reservation.listeners.add(
      inSession(client, (notification) => this.#listener.notified(notification)),
    );
    reservation.noticeListeners.add(inSession(client, (notice) => this.#listener.noticed(notice)));
    void reservation.closed.then((error) => {
      // A running statement reports the loss itself.
      if (error === undefined || this.#own !== own || this.#isRunning) return;
      if (own.isNeeded) this.#lose(error, false, toFatalError(reservation.idleFailure, error));
      else this.#releaseOwn();
    });
    return own;
  }

  /** Marks the own connection as idle, so that it can be reclaimed if the client does not need it. */
  #markIdle(): void {
    const own = this.#own;
    if (own === undefined) return;
    own.reservation.setDispensable(this.#isReleased || !own.isNeeded);
    if (!own.isNeeded) this.#group.idleHolders.add(this);
  }

  /** Keeps the connection for this turn of the event loop, in case a `pool.query` calls `lastval()` after an insert. */
  #keepAsSpare(own: OwnConnection): void {
    this.#isSpare = true;
    setImmediate(() => {
      if (this.#own === own && this.#isSpare) this.#releaseOwn();
    });
  }

  #releaseOwnIfUnused(own: OwnConnection): void {
    if (this.#own === own && this.#isReleased && !this.#isRunning && !own.isNeeded) {
      this.#releaseOwn();
    }
  }

  #releaseOwn(): void {
    void this.#detach()?.release(false);
  }

  #detach(): OwnConnection | undefined {
    const own = this.#own;
    this.#own = undefined;
    this.#isSpare = false;
    this.#group.idleHolders.delete(this);
    return own;
  }

  #lose(error: Error, endsTransaction: boolean, fatal?: Error): void {
    const report = (): void => this.#listener.lost(fatal);
    this.#loss = new SessionLoss(error, endsTransaction, this.#cancel.isAborted, report);
  }
}
