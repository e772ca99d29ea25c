/**
 * A reserved connection (`db.reserve()`): one session of the database, for any statements, until the caller releases it.
 *
 * Reserving sends no statement. Until the first statement is answered the session has no state, so a connection that turns out
 * to be dead, or not to the primary, is replaced by another one.
 *
 * @module
 */

import { declaredId } from "../model/endpoint.ts";
import { countReserved } from "../pool/rules/permits.ts";
import { ClosedError, type HoldfastError, isHoldfastError, UsageError } from "../errors.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Failure } from "../model/failure.ts";
import type { Executed } from "../model/outcome.ts";
import type { Row } from "../model/result.ts";
import type { ExclusiveUse } from "../model/transfer.ts";
import type { Connection, Notice, Notification, TransactionState } from "../ports/connector.ts";
import { tellQuietly } from "../observability/event-bus.ts";
import { findPrimaryAgain, isReplacedPrimary, type PinnedResult } from "./pinned-statement.ts";
import type { Lease } from "../pool/lease.ts";
import { SessionChanges } from "./restore-session.ts";
import { planFor } from "../statement/statement-cache.ts";
import type { Pool } from "../pool/pool.ts";
import { reportGivenUp } from "../health/record-attempt.ts";
import { isBegunOnReadOnly } from "./begin.ts";
import { ReserveLimits } from "./reserve-limits.ts";
import {
  cannotHold,
  diedIdle,
  type Loss,
  lostEarlier,
  noLongerPrimary,
  RELEASED,
  wroteAfterAll,
} from "./reserve-loss.ts";
import { type ReserveTerms, takeConnection } from "../call/take-connection.ts";
import { type ReservedCall, ReservedRun } from "./reserved-statement.ts";
import { statementOf, traced } from "../observability/trace.ts";
import type { PinnedConnection } from "../call/state.ts";
import { wait } from "../async/wait.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import { isBehind } from "../sessions/wait-for-position.ts";
import { FROM_PRIMARY } from "../topology/replication-positions.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { asksToWrite, mayHaveToMove, MovableTransaction } from "./movable-transaction.ts";
import { loneReplica } from "../routing/rules/lone-replica.ts";
import { refuseAfterCrashes } from "../call/retry/crashes.ts";

/** How often the first statement may get another connection (our choice). */
const MAX_EXCHANGES = 3;

/** Reserves a connection. Rejects as a call does that gets no connection. */
export async function reserve(scope: SessionScope, terms: ReserveTerms): Promise<Reservation> {
  const { client } = scope;
  const endpoints = [...client.endpoints.values()];
  if (endpoints.length > 0 && !endpoints.some(({ connector }) => connector.transactions)) {
    throw new UsageError(cannotHold(endpoints[0]?.connector.name));
  }
  const reservation = new Reservation(scope, terms);
  try {
    await reservation.open(terms.timeoutMs);
    return reservation;
  } catch (error) {
    reportGivenUp(client, isHoldfastError(error) ? error.attempts : 0, error);
    throw error;
  }
}

/** One reserved connection. Runs one statement after the other. */
export class Reservation {
  readonly client: SessionClient;
  /** Resolves when the connection is gone: to the reason, or to `undefined` after a release. */
  readonly closed: Promise<HoldfastError | undefined>;
  /** Called with each notification (`LISTEN`). */
  readonly listeners: Set<(notification: Notification) => void> = new Set();
  /** Called with each notice of the server. */
  readonly noticeListeners: Set<(notice: Notice) => void> = new Set();
  /** How often another connection has taken the place of its own. */
  replacements = 0;
  /** Why its connection was lost while nothing ran on it, as the connector reported it. */
  idleFailure: Failure | undefined;
  exclusiveUse: ExclusiveUse | undefined;
  /** For the application's own reservation: the error of a statement whose caller has other settings. */
  otherSettings: (() => UsageError | undefined) | undefined;
  /** The statements that a connection has to run before it replaces the present one. */
  setUp: (() => readonly ReservedCall[]) | undefined;
  readonly #scope: SessionScope;
  readonly #terms: ReserveTerms;
  readonly #pinned: PinnedConnection;
  readonly #statements: ReservedRun;
  readonly #limits: ReserveLimits;
  #changes: SessionChanges = new SessionChanges();
  /** The pool that counts it as reserved. */
  #pool: Pool | undefined;
  #resolveClosed: (why: HoldfastError | undefined) => void = noop;
  #isReleased = false;
  /** Ended by `release(true)`: the statement that was running is not tried on another connection. */
  #isDestroyed = false;
  /** Why the connection was lost. */
  #loss: Loss | undefined;
  #isLossReported = false;
  /** No statement was answered yet: the connection may still be replaced. */
  #isUnused = true;
  #isRunning = false;
  #isSendingBegin = false;
  #isDispensable = false;
  #movable: MovableTransaction | undefined;
  #lastStatement: Promise<unknown> = Promise.resolve();

  constructor(scope: SessionScope, terms: ReserveTerms) {
    this.client = scope.client;
    this.#scope = scope;
    this.#terms = terms;
    const { onPrimary: needsPrimary, writes } = terms;
    const mayStartAgain = terms.mayStartAgain ??
      (() =>
        this.#isUnused &&
        (this.#statements.begin !== undefined || this.transactionState === "idle"));
    this.#pinned = {
      endpoint: undefined,
      lease: undefined,
      tainted: false,
      needsPrimary,
      writes,
      mayStartAgain,
    };
    this.closed = new Promise((resolve) => this.#resolveClosed = resolve);
    this.#statements = new ReservedRun(scope, terms, this.#pinned);
    this.#limits = new ReserveLimits(scope, terms, (loss) => this.#lose(loss, "abandoned"));
  }

  get endpoint(): string | undefined {
    return this.#pinned.endpoint && declaredId(this.#pinned.endpoint.id);
  }

  get connection(): Connection | undefined {
    return this.#pinned.lease?.connection;
  }

  get processId(): number | undefined {
    return this.connection?.processId;
  }

  get transactionState(): TransactionState {
    return this.#isSendingBegin ? "open" : this.#statements.state;
  }

  setRef(keepsAlive: boolean): void {
    this.#pinned.lease?.connection.setRef?.(keepsAlive);
  }

  keepsSession(): Promise<boolean> {
    return this.#statements.keepsSession();
  }

  get isLost(): boolean {
    return this.#loss !== undefined;
  }

  /** Whether calls wait for a connection to its endpoint, and no further one may be opened. */
  get isAwaited(): boolean {
    const permits = this.#pool?.permits;
    return permits !== undefined && permits.waiting > 0 && permits.inUse >= permits.most;
  }

  /** Whether `close()` may end it at once while it is idle outside a transaction. */
  setDispensable(isDispensable: boolean): void {
    if (this.#isDispensable === isDispensable) return;
    this.#isDispensable = isDispensable;
    if (!this.#isRunning) this.#setIdle();
  }

  /** A function, view or trigger may have left state: the session is cleared before another caller gets it. */
  noteHiddenState(): void {
    this.#changes.noteHidden();
  }

  /** Takes a connection. */
  async open(timeoutMs: number, terms: ReserveTerms = this.#terms): Promise<void> {
    const pinned = this.#pinned;
    await takeConnection(this.#scope, terms, pinned, timeoutMs);
    const { endpoint, lease } = pinned;
    if (endpoint === undefined || lease === undefined) return;
    if (!endpoint.connector.transactions) {
      pinned.lease = undefined;
      this.#scope.poolOf(endpoint).release(lease, true, this.client.runtime.clock.now());
      throw new UsageError(cannotHold(endpoint.connector.name), { endpoint: endpoint.id });
    }
    this.adopt(endpoint, lease);
  }

  /** Takes a connection that is in use already. */
  adopt(endpoint: HealthEndpoint, lease: Lease): void {
    this.#pinned.endpoint = endpoint;
    this.#pinned.lease = lease;
    this.#pool = this.#scope.poolOf(endpoint);
    countReserved(this.#pool.permits, 1);
    lease.connection.onNotification = (notification) => {
      for (const listener of this.listeners) tellQuietly(listener, notification);
    };
    lease.connection.onNotice = (notice) => {
      for (const listener of this.noticeListeners) tellQuietly(listener, notice);
    };
    this.#limits.start(endpoint);
    this.#setIdle();
  }

  /** Runs one statement, after those already asked for. */
  run<R = Row>(
    call: ReservedCall,
    wrap?: <T>(turn: Promise<T>) => Promise<T>,
  ): Promise<PinnedResult<R>> {
    if (this.#isReleased) return Promise.reject(new ClosedError(RELEASED));
    if (this.exclusiveUse) return Promise.reject(new UsageError(this.exclusiveUse.refusal));
    const refusal = this.otherSettings?.();
    if (refusal !== undefined) return Promise.reject(refusal);
    const turn = this.#lastStatement.then(() =>
      this.#deferBegin<R>(call) ?? this.#runInTurn<R>(call)
    );
    const result = wrap?.(turn) ?? turn; // first: its caller goes on before the next statement
    this.#lastStatement = turn.then(noop, noop);
    return result;
  }

  /** Sends a BEGIN that still waits for a statement. Never rejects: if it fails, the connection is lost. */
  flushBegin(): Promise<unknown> {
    if (!this.#isReleased && this.#statements.begin !== undefined) {
      this.#lastStatement = this.#lastStatement.then(() => this.#sendBegin({})).catch(noop);
    }
    return this.#lastStatement;
  }

  /** Releases the connection after the statements already asked for, or closes it at once. Never rejects. */
  release(destroys: boolean): Promise<void> {
    if (!this.#isReleased) {
      this.#isReleased = true;
      this.#isDestroyed = destroys;
      this.exclusiveUse?.stop();
      if (destroys) this.#destroyConnection("abandoned");
      this.#lastStatement = this.#lastStatement.then(() => this.#giveBack());
      this.#scope.keep(this.#lastStatement);
    }
    return this.#lastStatement.then(noop);
  }

  #deferBegin<R>(call: ReservedCall): PinnedResult<R> | undefined {
    const result = this.#statements.deferBegin<R>(call, call.mayMove ?? this.#isUnused);
    if (result !== undefined) this.#setIdle();
    return result;
  }

  /** Sends the BEGIN that has waited, by itself. */
  async #sendBegin(limits: Pick<ReservedCall, "timeoutMs" | "signal">): Promise<void> {
    const { begin } = this.#statements;
    if (begin === undefined) return;
    this.#statements.begin = undefined;
    this.#isSendingBegin = true;
    try {
      await this.#runInTurn({ ...begin, ...limits });
    } catch (error) {
      // Its caller takes the transaction for open: no statement may run outside it.
      this.#loseBy(error);
      throw error;
    } finally {
      this.#isSendingBegin = false;
    }
  }

  async #runInTurn<R>(given: ReservedCall): Promise<PinnedResult<R>> {
    const { timeoutMs, signal } = given;
    // Nothing is sent for a statement whose signal has fired, so the BEGIN goes on waiting.
    const takesBegin = signal?.aborted !== true;
    if (takesBegin && this.#statements.begin !== undefined && !this.#statements.isStep(given)) {
      await this.#sendBegin({ timeoutMs, signal });
    }
    const begin = takesBegin ? this.#statements.begin : undefined;
    let call = given;
    let lost: HoldfastError | undefined;
    this.#isRunning = true;
    this.#isUnused = (begin ?? call).mayMove ?? this.#isUnused;
    const { clock } = this.client.runtime;
    const deadlineAt = clock.now() + (call.timeoutMs ?? this.#terms.timeoutMs);
    const left = (): number => Math.max(0, deadlineAt - clock.now());
    this.#limits.setBusy(deadlineAt);
    const breaks = this.#pinned.breaks = this.#terms.breaks ?? [];
    // If the connection is lost during a statement, the statement's own error reports it.
    if (this.#pinned.lease !== undefined) this.#pinned.lease.connection.onLost = undefined;
    try {
      const send = () => this.#runOnce<R>({ ...call, timeoutMs: left() });
      if (this.#movable?.canMove) return await this.#movable.run(call, left, send);
      const mayBegin = this.#isUnused && (begin !== undefined || this.transactionState === "idle");
      if (mayBegin) this.#pinned.writes = this.#terms.writes ?? asksToWrite((begin ?? call).text);
      for (let exchanges = 0;; exchanges++) {
        try {
          if (mayBegin && this.client.dialect === "mysql") {
            return await this.#newMovable().run(call, left, send);
          }
          const result = await send();
          if (!this.#isUnused || !(await this.#isBegunOnReadOnly(left()))) {
            const isMovable = mayBegin && mayHaveToMove(this.#scope, this.#pinned);
            if (isMovable) await this.#makeMovable(begin ? [begin, call] : [call], left);
            return result;
          }
          await this.#runOnce({ text: "rollback", params: [], timeoutMs: left() });
        } catch (error) {
          if (isBehind(error) && exchanges < MAX_EXCHANGES) {
            await this.#replaceConnection(left, true);
            continue;
          }
          if (!isHoldfastError(error)) throw error;
          if (lost !== undefined && error.kind === "readOnly") throw wroteAfterAll(lost);
          if (exchanges === MAX_EXCHANGES) throw error;
          this.#pinned.writes ||= error.kind === "readOnly";
          // After its BEGIN was answered, a statement moves only for a reason that BEGIN would have found.
          const mayReplace = begin !== undefined && this.#statements.begin === undefined
            ? await this.#isBegunOnReadOnly(left())
            : this.#mayReplaceConnection(error);
          if (!mayReplace) throw error;
          await refuseAfterCrashes(this.#scope, { ...call, breaks, deadlineAt }, () => error);
          if (error.executed !== "no") {
            lost = error;
            call = { ...call, isSecondCopy: true };
          }
        }
        if (begin !== undefined) this.#statements.begin = begin;
        await this.#replaceConnection(left);
      }
    } catch (error) {
      const hasBeginFailed = begin !== undefined && this.#statements.begin !== undefined;
      if (this.#pinned.lease === undefined || hasBeginFailed) this.#loseBy(error);
      throw error;
    } finally {
      this.#isUnused = false;
      this.#isRunning = false;
      if (this.connection === undefined) this.#limits.setReleased();
      else this.#setIdle();
    }
  }

  async #makeMovable(calls: readonly ReservedCall[], left: () => number): Promise<void> {
    if (this.transactionState !== "open") return;
    const movable = this.#newMovable();
    for (const call of calls) if (movable.canMove) await movable.note(call, left);
  }

  #newMovable(): MovableTransaction {
    return this.#movable = new MovableTransaction(this.#scope, this.#pinned, {
      terms: this.#terms,
      exchange: (leftMs) => this.#replaceConnection(leftMs),
      lose: (error) => this.#loseBy(error),
    });
  }

  /** The connection is lost, and a statement's own error has said so. */
  #loseBy(error: unknown): void {
    if (this.#loss !== undefined || this.#isDestroyed) return;
    this.#isLossReported = true;
    this.#lose(() => error as HoldfastError, "broken");
  }

  async #runOnce<R>(call: ReservedCall): Promise<PinnedResult<R>> {
    const { client } = this;
    const { endpoint, lease } = this.#pinned;
    if (endpoint !== undefined && this.#terms.onPrimary && isReplacedPrimary(client, endpoint)) {
      this.#lose(noLongerPrimary(endpoint), "transaction lost");
    }
    const isOver = this.#loss !== undefined || this.#isDestroyed;
    if (endpoint === undefined || lease === undefined || isOver) throw this.#lostError();
    const plan = planFor(client.plans, call.text, client.dialect);
    if (plan.loss) await this.#statements.refuseLoss(endpoint, lease, plan, call);
    this.#changes.note(plan);
    // A view or trigger may leave state. Callers with `native` ask the catalog; a lone transaction is as `db.transaction`.
    const isOutside = this.transactionState === "idle" &&
      plan.classification.intent !== "transaction";
    if (isOutside && call.native === undefined && client.dialect === "postgres") {
      this.noteHiddenState();
    }
    const tell = () => statementOf(client, call);
    try {
      return await traced(client, tell, undefined, (trace) => {
        return this.#statements.run<R>(endpoint, { ...call, trace });
      });
    } catch (error) {
      // Closed during the statement: the reason for that says more than "connection broken".
      if (this.#loss !== undefined && isHoldfastError(error)) throw this.#lostError(error.executed);
      throw error;
    }
  }

  /** The error of a statement on a lost connection. The first one gets the reason, later ones a `ClosedError`. */
  #lostError(executed: Executed = "no"): HoldfastError {
    const loss = this.#loss;
    if (loss === undefined || this.#isLossReported) return lostEarlier(loss?.("no"));
    this.#isLossReported = true;
    return loss(executed);
  }

  /** Whether the statement may run on another connection instead: nothing was done on this one, or it is a read. */
  #mayReplaceConnection(error: HoldfastError): boolean {
    if (!this.#isUnused || this.#isDestroyed || this.#loss !== undefined) return false;
    const { topology } = this.client;
    // A write that may have run is an `AmbiguousWriteError`.
    return error.kind === "readOnly"
      ? this.#terms.onPrimary && error.executed === "no" &&
        (!loneReplica(topology) || topology.lastPrimary !== undefined)
      : error.code === "UNAVAILABLE" && this.#pinned.lease === undefined;
  }

  /** As for a transaction: a read-only server accepts the BEGIN and refuses the writes after it. */
  async #isBegunOnReadOnly(leftMs: number): Promise<boolean> {
    if (!this.#terms.onPrimary || this.transactionState === "idle") return false;
    const { signal } = this.#terms;
    return await isBegunOnReadOnly(this.#scope, { readOnly: false, signal }, this.#pinned, leftMs);
  }

  /** `isLate`: a pooler has lent it a replica without the session's writes. So it has no session of its own to lose. */
  async #replaceConnection(left: () => number, isLate = false): Promise<void> {
    const { endpoint, lease } = this.#pinned;
    let terms = this.#terms;
    this.#limits.stop();
    this.#changes = new SessionChanges();
    this.replacements++;
    this.#detach();
    if (endpoint !== undefined && lease !== undefined) {
      this.#scope.poolOf(endpoint).release(lease, isLate, this.client.runtime.clock.now());
      if (isLate) terms = { ...terms, preference: FROM_PRIMARY };
      else await wait(this.#scope, terms.signal, left(), findPrimaryAgain(this.#scope, endpoint));
    }
    await this.open(left(), terms);
    const { begin } = this.#statements;
    this.#statements.begin = undefined;
    try {
      for (const call of this.setUp?.() ?? []) await this.#runOnce({ ...call, timeoutMs: left() });
    } catch (error) {
      this.#loseBy(error);
      throw error;
    }
    this.#statements.begin = begin;
  }

  #setIdle(): void {
    const { endpoint } = this.#pinned, { connection } = this;
    if (endpoint === undefined || connection === undefined) return;
    connection.onLost = () => {
      this.idleFailure = connection.endedBy;
      this.#lose(diedIdle(endpoint, connection.endedBy), "broken");
    };
    const { listens, locks } = this.#changes;
    const isDispensable = this.#isDispensable || listens && !locks;
    this.#limits.setIdle(listens || locks, isDispensable && this.transactionState === "idle");
  }

  async #giveBack(): Promise<void> {
    const { endpoint, lease } = this.#pinned;
    this.#statements.begin = undefined;
    const isOpen = this.transactionState !== "idle";
    this.#limits.stop();
    this.#detach();
    if (endpoint !== undefined && lease !== undefined) {
      await this.#changes.giveBack(this.#scope, endpoint, lease, isOpen);
    }
    this.#limits.setReleased();
    this.#resolveClosed(undefined);
  }

  #lose(loss: Loss, because: CloseReason): void {
    if (this.#loss !== undefined) return;
    this.#loss = loss;
    this.#destroyConnection(because);
    this.#limits.setReleased();
    this.#resolveClosed(loss("no"));
  }

  #destroyConnection(because: CloseReason): void {
    const { endpoint, lease } = this.#pinned;
    this.#limits.stop();
    this.#detach();
    if (endpoint !== undefined && lease !== undefined) {
      this.#scope.poolOf(endpoint).destroy(lease, because);
    }
  }

  #detach(): void {
    const { lease } = this.#pinned;
    this.#pinned.lease = undefined;
    if (this.#pool !== undefined) countReserved(this.#pool.permits, -1);
    this.#pool = undefined;
    if (lease === undefined) return;
    lease.connection.onLost = undefined;
    lease.connection.onNotification = undefined;
    lease.connection.onNotice = undefined;
  }
}

function noop(): void {}
