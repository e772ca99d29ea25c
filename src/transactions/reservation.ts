/**
 * A reserved connection (`db.reserve()`): one session of the database, for any statements, until the caller releases it.
 *
 * Reserving sends no statement. Until the first statement is answered the session has no state, so a connection that turns out
 * to be dead, or not to the primary, is replaced by another one.
 *
 * @module
 */

import { boundOf, wait } from "../async/wait.ts";
import { beginCall, endCall, type RunningCall } from "../call/in-flight.ts";
import { ClosedError, type HoldfastError, isHoldfastError, UsageError } from "../errors.ts";
import { reportGivenUp } from "../health/record-attempt.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Failure } from "../model/failure.ts";
import type { Executed } from "../model/outcome.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { Result, Row } from "../model/result.ts";
import { callAndLog } from "../async/callback-errors.ts";
import type { Lease } from "../pool/lease.ts";
import { countReserved, type Permits } from "../pool/rules/permits.ts";
import type { PoolerTest, ResetOutcome } from "../pool/session-reset/with-commit.ts";
import type { Notice, Notification, TransactionState } from "../ports/connector.ts";
import type { SessionScope } from "../sessions/state.ts";
import { isBehind } from "../sessions/wait-for-position.ts";
import { runsCode } from "../statement/classify.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { FROM_PRIMARY } from "../topology/replication-positions.ts";
import { isBegunOnReadOnly, mayBeOnReadOnly, mayDeferBegin, plainBeginCommand } from "./begin.ts";
import { ConnectionHolder } from "./connection-holder.ts";
import { asksToWrite, mayHaveToMove, MovableTransaction } from "./movable-transaction.ts";
import { findPrimaryAgain, isReplacedPrimary } from "./pinned-statement.ts";
import { endStatement } from "./queued-statement.ts";
import {
  commitsFailed,
  isRolledBackCommit,
  notCommitted,
  rollBackInstead,
} from "./refused-statement.ts";
import { refuseWithoutSessions, watchLimits } from "./reserve-limits.ts";
import {
  cannotHold,
  diedIdle,
  idleTooLong,
  IN_FUNCTION,
  interrupted,
  type Loss,
  lostEarlier,
  noLongerPrimary,
  RELEASED,
  settingsNotKept,
} from "./reserve-loss.ts";
import {
  leavesForGood,
  mayHaveWritten,
  poolerTestOf,
  refuseLoss,
  removeListeners,
  type ReservedCall,
  reservedError,
  reservedStatement,
  type ReserveTerms,
  stateOf,
  undoesConnectQuery,
} from "./reserved-statement.ts";
import { loseIfUnusable, MAX_EXCHANGES, prepareRetry, type ReservedRun } from "./reserved-run.ts";
import { isStep, judgeOne, runOne, runsSteps, sendSteps } from "./steps.ts";

/** The default idle timeout: a reserved connection without statements for this long was forgotten (our choice). */
const IDLE_MS = 300_000;

/** Reserves a connection. Rejects as a call does that gets no connection. */
export async function reserve(scope: SessionScope, terms: ReserveTerms): Promise<Reservation> {
  refuseWithoutSessions(scope.client);
  const reservation = new Reservation(scope, terms);
  try {
    await reservation.open(terms.timeoutMs);
    return reservation;
  } catch (error) {
    reportGivenUp(scope.client, error);
    throw error;
  }
}

/** One reserved connection. Runs one statement after the other. */
export class Reservation extends ConnectionHolder<ReserveTerms> {
  /** Resolves when the connection is gone: to the reason, or to `undefined` after a release. */
  readonly closed: Promise<HoldfastError | undefined>;
  /** Called with each notification (`LISTEN`). */
  readonly listeners: Set<(notification: Notification) => void> = new Set();
  /** Called with each notice of the server. */
  readonly noticeListeners: Set<(notice: Notice) => void> = new Set();
  /** Why its connection was lost while nothing ran on it, as the connector reported it. */
  idleFailure: Failure | undefined;
  /** The statements that a connection has to run before it replaces the present one. */
  setUp: (() => readonly ReservedCall[]) | undefined;
  /** Set by `sendTogether` of `reserved-steps.ts`. Where it returns `undefined`, the statement goes alone. */
  gather: ((call: ReservedCall) => Promise<Result> | undefined) | undefined;
  /** Whether the COMMIT of a failed transaction rejects. A drop-in passes on the server's ROLLBACK, as its driver does. */
  rejectsFailedCommit: boolean;
  /** Set by a holder that releases it after one transaction. */
  isForOneTransaction = false;
  /** Set by a holder that releases it after one read with `isWholeRead`, and repeats that itself. */
  isForOneRead = false;
  /** Whether a transaction's function has it. Its rollback would undo the statements of other code. */
  runsFunction = false;
  #stopWatching: (() => void) | undefined;
  #openTurns = 0;
  readonly #endTurn = (): number => this.#openTurns--;
  /** Whether a statement runs. */
  #isBusy = false;
  /** Ends the reservation as soon as its running statement has ended. */
  #dueLoss: Loss | undefined;
  /** `false`: it is not counted as running. */
  #presence: RunningCall | undefined | false = false;
  /** Of the pool that counts it as reserved. */
  #permits: Permits | undefined;
  #resolveClosed: ((why: HoldfastError | undefined) => void) | undefined;
  #released: Promise<void> | undefined;
  /** Ended by `release(true)`: the statement that was running is not tried on another connection. */
  #isDestroyed = false;
  /** Why the connection was lost. */
  #loss: Loss | undefined;
  #reportedLoss: HoldfastError | undefined;
  /** No statement was answered yet: the connection may still be replaced. */
  #isUnused = true;
  #isSendingBegin = false;
  #isDispensable = false;
  #likelySets = false;
  #listens = false;
  #locks = false;
  /** Whether the open transaction has written. */
  #hasWritten = false;
  #mayHaveCommitted = false;
  #movable: MovableTransaction | undefined;

  constructor(scope: SessionScope, terms: ReserveTerms) {
    super(scope, terms, terms.onPrimary, terms.native === undefined);
    this.writes = terms.writes;
    // The connector for MySQL rejects it by itself.
    this.rejectsFailedCommit = terms.native === undefined && scope.client.dialect === "postgres";
    this.closed = new Promise((resolve) => this.#resolveClosed = resolve);
  }

  get transactionState(): TransactionState {
    return this.#isSendingBegin ? "open" : stateOf(this);
  }

  get isLost(): boolean {
    return this.#loss !== undefined;
  }

  /** Whether nothing was done on the connection, and the reservation has not ended. */
  get isReplaceable(): boolean {
    return this.#isUnused && !this.#isDestroyed && !this.isLost && !this.isForOneRead;
  }

  protected get isCommittable(): boolean {
    return stateOf(this) === "open";
  }

  protected get readsSession(): boolean {
    return this.clearsAll && !this.isForOneRead && this.lease?.isViaPooler === true;
  }

  mayStartAgain(): boolean {
    return this.terms.mayStartAgain?.() ?? this.#mayBegin;
  }

  /** Whether nothing was done on the connection, and no transaction is open on the server. */
  get #mayBegin(): boolean {
    return this.#isUnused && (this.begin !== undefined || stateOf(this) === "idle");
  }

  whyNoRetry(isTransfer: boolean): string {
    return isTransfer ? "its stream or COPY had begun" : "it belongs to a reserved connection";
  }

  noteState(plan: Plan): void {
    const { leavesState } = plan.classification;
    plan.session?.forEach(({ leaves }) => {
      this.#listens ||= leaves === "listen";
      this.#locks ||= leaves === "lock";
    });
    this.mayHaveSet ||= leavesState;
    const maySet = runsCode(plan.classification) ||
      this.clearsAll && undoesConnectQuery(this.connection, plan);
    this.needsReset ||= leavesState || maySet;
    if (maySet && this.clearsAll) this.noteUnseenSettings();
    this.isTainted ||= leavesForGood(plan);
  }

  /**
   * A statement may set a role or settings, which a pooler in transaction mode would give to its next client.
   *
   * @param isLikely whether the code of its function is known to do that
   */
  noteUnseenSettings(isLikely = false): void {
    const { connection } = this;
    this.#likelySets ||= isLikely;
    if (connection?.isPooled !== true || this.keepsSession) return;
    // Without a baseline, nothing shows whether a test of the pooler is due.
    this.runsCode ||= connection.mayHaveConnectQuery === true || !this.poolerTest;
  }

  protected override get endsWithTransaction(): boolean {
    return this.isForOneTransaction;
  }

  protected override get poolerTest(): PoolerTest | undefined {
    return this.endsWithTransaction ? undefined : poolerTestOf(this, this.#likelySets);
  }

  protected override noteReset(outcome: ResetOutcome["reset"]): void {
    if (this.endsWithTransaction) return super.noteReset(outcome);
    // As with `pg`, a client of `holdfast/pg` goes on without them.
    if (outcome === "done" || !this.clearsAll) return;
    this.#dueLoss = settingsNotKept(this.endpoint as HealthEndpoint);
  }

  /** Whether `close()` may end it at once while it is idle outside a transaction. */
  setDispensable(isDispensable: boolean): void {
    if (this.#isDispensable === isDispensable) return;
    this.#isDispensable = isDispensable;
    this.#watchIdle();
  }

  /** Takes a connection. */
  async open(timeoutMs: number, preference?: ReadPreference): Promise<void> {
    const call = { text: "", params: [], native: this.terms.native };
    this.isOpening = true;
    try {
      await this.take(this.first(call, preference), timeoutMs);
    } finally {
      this.isOpening = false;
    }
    const { endpoint, lease } = this;
    if (!endpoint || !lease) return;
    if (endpoint.connector.transactions) return this.#adopt(endpoint, lease);
    this.giveBack();
    throw new UsageError(cannotHold(endpoint.connector.name), { endpoint: endpoint.id });
  }

  /** Takes the connection of an open transaction, which may have written. */
  continueOn(endpoint: HealthEndpoint, lease: Lease): void {
    this.#isUnused = false;
    this.#hasWritten = true;
    this.#adopt(endpoint, lease);
  }

  #adopt(endpoint: HealthEndpoint, lease: Lease): void {
    this.endpoint = endpoint;
    this.lease = lease;
    this.#permits = this.pool.permits;
    countReserved(this.#permits, 1);
    const { warn } = this.client.runtime;
    lease.connection.onNotification = (event) => {
      for (const one of this.listeners) callAndLog(warn, "a notification listener", one, event);
    };
    lease.connection.onNotice = (notice) => {
      for (const one of this.noticeListeners) callAndLog(warn, "a notice listener", one, notice);
    };
    this.#stopWatching = watchLimits(this.scope, this.terms, endpoint, (loss, mayWait) => {
      if (mayWait && this.#isBusy) this.#dueLoss = loss;
      else this.#end(loss);
    });
    this.#watchIdle();
  }

  /** Runs one statement, after those already asked for. The caller of `wrap` goes on before the next one. */
  run<R = Row>(call: ReservedCall, wrap?: <T>(turn: Promise<T>) => Promise<T>): Promise<Result<R>> {
    const refusal = this.#released ? new ClosedError(RELEASED) : this.refusal();
    if (refusal || this.runsFunction) return Promise.reject(refusal ?? new UsageError(IN_FUNCTION));
    const gathered = this.gather?.(call) as Promise<Result<R>> | undefined;
    if (gathered) return wrap?.(gathered) ?? gathered;
    return this.#addTurn(this.#run(call, this.lastTurn), wrap) as Promise<Result<R>>;
  }

  /** As `run`, for a statement that `refusal()` has admitted when its caller made it. */
  runAdmitted(call: ReservedCall): Promise<Result> {
    if (this.#released) return Promise.reject(new ClosedError(RELEASED));
    return this.#addTurn(this.#run(call, this.lastTurn));
  }

  /** Counts a turn that `gather` has made the last one. */
  countTurn(ended: Promise<void>): void {
    this.#openTurns++;
    void ended.then(this.#endTurn);
  }

  /** Runs a statement in such a turn. */
  runInTurn(call: ReservedCall): Promise<Result> {
    return this.#run(call);
  }

  /** Whether its open transaction may still go to another connection. */
  get mayMove(): boolean {
    return this.#movable?.canMove === true || this.isReplaced(this.endpoint as HealthEndpoint);
  }

  /** Runs several statements of an open transaction, which begin with `first`, in such a turn. */
  async runGroup(
    first: ReservedCall,
    writes: boolean,
    send: (timeoutMs: number) => Promise<void>,
  ): Promise<void> {
    const run = this.#startRun(first, false);
    this.#hasWritten ||= writes;
    try {
      await send(run.leftMs());
    } catch (thrown) {
      const error = this.#withLoss(reservedError(this, thrown));
      loseIfUnusable(this, run, error);
      throw error;
    } finally {
      this.#endRun();
    }
  }

  /** What is asked for later waits for `turn`, also if that fails. */
  #addTurn<T>(turn: Promise<T>, wrap?: (turn: Promise<T>) => Promise<T>): Promise<T> {
    const result = wrap?.(turn) ?? turn;
    this.#openTurns++;
    this.lastTurn = turn.then(this.#endTurn, this.#endTurn);
    return result;
  }

  /** Sends a BEGIN that still waits for a statement. Never rejects: if it fails, the connection is lost. */
  flushBegin(): Promise<unknown> {
    if (!this.#released && this.begin) {
      void this.#addTurn(this.lastTurn.then(() => this.#sendBegin({})));
    }
    return this.lastTurn;
  }

  /** Releases the connection after the statements already asked for, or closes it at once. Never rejects. */
  release(destroys: boolean): Promise<void> {
    if (this.#released) return this.#released;
    // With nothing to wait for or to send, the caller's next call finds the connection in the pool.
    const isDone = this.#openTurns === 0 && !this.needsReset && this.transactionState === "idle";
    this.#released = isDone && !destroys
      ? this.#releaseNow()
      : this.#addTurn(this.lastTurn.then(() => this.#releaseNow()));
    this.#isDestroyed = destroys;
    this.exclusiveUse?.stop();
    if (destroys) this.destroy("abandoned");
    this.scope.keep(this.#released);
    return this.#released;
  }

  /** Takes the connection from a function that still runs. The error's `executed` speaks of all its statements. */
  async interrupt(): Promise<HoldfastError> {
    await this.release(true);
    return interrupted(this.#loss, this.#mayHaveCommitted ? "unknown" : "no");
  }

  /** Answers a BEGIN without sending it, if it can go with the next statement. */
  #deferBegin(call: ReservedCall): Result | undefined {
    const endpoint = this.endpoint as HealthEndpoint;
    const onPrimary = this.needsPrimary && endpoint.member.role !== "replica";
    const command = plainBeginCommand(this.planOf(call), onPrimary);
    const mayDefer = command !== undefined && (call.mayMove ?? this.#isUnused) &&
      call.params.length === 0 && stateOf(this) === "idle" && call.signal?.aborted !== true &&
      runsSteps(this.scope) && mayDeferBegin(this) && !isReplacedPrimary(this.client, endpoint);
    if (!mayDefer) return undefined;
    this.begin = this.first(call);
    this.#watchIdle();
    return {
      kind: "command",
      rows: [],
      fields: [],
      rowsAffected: 0,
      command,
      servedBy: this.endpointId as string,
      attempts: 1,
      elapsedMs: 0,
    };
  }

  /** Sends the BEGIN that has waited, by itself. */
  async #sendBegin(limits: Pick<ReservedCall, "timeoutMs" | "signal">): Promise<void> {
    const { begin } = this;
    if (!begin) return;
    this.begin = undefined;
    this.#isSendingBegin = true;
    try {
      await this.#run({ ...begin.call, ...limits, mayMove: true });
    } catch (error) {
      // Its caller takes the transaction for open: no statement may run outside it.
      this.lose(error);
      throw error;
    } finally {
      this.#isSendingBegin = false;
    }
  }

  /** @param before the turn to wait for; without it, the statement is part of the running turn */
  async #run(call: ReservedCall, before?: Promise<unknown>): Promise<Result> {
    if (before) {
      await before;
      const deferred = call.mayDefer ? this.#deferBegin(call) : undefined;
      if (deferred) return deferred;
    }
    const { timeoutMs, signal } = call;
    // Nothing is sent for a statement whose signal has fired, so the BEGIN goes on waiting.
    const takesBegin = this.begin !== undefined && signal?.aborted !== true;
    if (takesBegin && !isStep(this, call)) await this.#sendBegin({ timeoutMs, signal });
    const run = this.#startRun(call, takesBegin);
    const { mayBegin, leftMs } = run;
    try {
      if (this.#movable?.canMove) return await this.#runMovable(run, this.#movable);
      for (;; run.exchanges++) {
        let isLate = false;
        try {
          if (mayBegin && this.client.dialect === "mysql") {
            this.#movable = new MovableTransaction(this);
            return await this.#runMovable(run, this.#movable);
          }
          const result = await this.#runOnce(run.call, leftMs());
          if (!this.#isUnused || this.transactionState === "idle") return result;
          if (!(mayBeOnReadOnly(this) && await isBegunOnReadOnly(this, leftMs()))) {
            const resent = mayBegin && mayHaveToMove(this) ? this.#makeMovable(run) : undefined;
            return resent ? await resent : result;
          }
          await this.#runOnce({ text: "rollback", params: [] }, leftMs());
        } catch (error) {
          isLate = isBehind(error) && run.exchanges < MAX_EXCHANGES;
          if (!isLate) await prepareRetry(this, run, error);
        }
        this.begin = undefined;
        await this.replaceConnection(leftMs, isLate);
        this.begin = run.begin;
      }
    } catch (error) {
      loseIfUnusable(this, run, error);
      throw error;
    } finally {
      this.#endRun();
    }
  }

  #startRun(call: ReservedCall, takesBegin: boolean): ReservedRun {
    const begin = takesBegin ? this.begin : undefined;
    this.#isUnused = begin !== undefined || (call.mayMove ?? this.#isUnused);
    const deadlineAt = this.clock.now() + (call.timeoutMs ?? this.terms.timeoutMs);
    const leftMs = (): number => Math.max(0, deadlineAt - this.clock.now());
    const breaks = this.terms.breaks ?? [];
    this.breaks = breaks;
    this.#isBusy = true;
    this.#countUntil(deadlineAt);
    this.setBusy();
    const mayBegin = !this.#movable?.canMove && this.#mayBegin;
    if (mayBegin) {
      this.writes = this.terms.writes ??
        asksToWrite((begin?.call ?? call).text, this.client.dialect);
    }
    return { call, begin, mayBegin, breaks, deadlineAt, leftMs, exchanges: 0, lost: undefined };
  }

  #endRun(): void {
    this.#isUnused = false;
    this.#isBusy = false;
    if (this.#dueLoss) this.#end(this.#dueLoss);
    if (!this.lease) this.#countUntil(undefined);
    this.#watchIdle();
  }

  /** Lets the new transaction follow the primary. Returns the statement's new result, if it is sent again. */
  #makeMovable(run: ReservedRun): Promise<Result> | undefined {
    if (this.transactionState !== "open") return undefined;
    const movable = new MovableTransaction(this);
    this.#movable = movable;
    // A statement that went with the BEGIN is sent again, as it may hold a snapshot or a lock.
    const isBeginAlone = movable.noteSetup(run.begin?.call ?? run.call) && !run.begin;
    return movable.canMove && !isBeginAlone ? this.#runMovable(run, movable) : undefined;
  }

  #runMovable({ call, leftMs }: ReservedRun, movable: MovableTransaction): Promise<Result> {
    return movable.run(call, leftMs, () => this.#runOnce(call, leftMs()));
  }

  async #runOnce(call: ReservedCall, timeoutMs: number): Promise<Result> {
    const endpoint = this.endpoint as HealthEndpoint;
    if (this.isReplaced(endpoint)) this.#end(noLongerPrimary(endpoint), "transaction lost");
    const isFailed = this.rejectsFailedCommit && this.connection?.transactionState === "failed";
    if (commitsFailed(this, call, isFailed)) {
      return await rollBackInstead(this, call, (rollback) => this.#runOnce(rollback, timeoutMs));
    }
    const plan = this.planOf(call);
    if (plan.loss) await refuseLoss(this, plan, call);
    if (!this.lease || this.#loss || this.#isDestroyed) throw this.#lostError();
    const statement = reservedStatement(this, plan, call);
    this.trace(this.begin);
    this.trace(statement);
    try {
      const result = judgeOne(await sendSteps(this, [statement], timeoutMs)) ??
        await runOne(this, statement, timeoutMs);
      this.#hasWritten ||= mayHaveWritten(this, plan);
      const isIdle = stateOf(this) === "idle";
      // A script, and COMMIT AND CHAIN, may commit and leave a transaction open.
      const mayEnd = isIdle || plan.control?.movesBoundary === true;
      const isUndone = result.command === "ROLLBACK" && plan.classification.statements === 1;
      this.#mayHaveCommitted ||= this.#hasWritten && mayEnd && !isUndone;
      // After a commit the session's later reads have to see the writes.
      if (this.#hasWritten && isIdle) {
        this.#hasWritten = false;
        if (result.command !== "ROLLBACK") this.terms.written(false);
      }
      if (this.rejectsFailedCommit && isRolledBackCommit(plan, result)) throw notCommitted(this);
      endStatement(statement);
      return result;
    } catch (thrown) {
      const error = reservedError(this, thrown);
      this.#mayHaveCommitted ||= isHoldfastError(error) && error.executed !== "no";
      endStatement(this.begin, { error: thrown });
      endStatement(statement, { error });
      throw this.#withLoss(error);
    }
  }

  /** If the connection was closed during a statement, the reason for that says more than "connection broken". */
  #withLoss(error: unknown): unknown {
    return this.#loss && isHoldfastError(error) ? this.#lostError(error.executed) : error;
  }

  /** The error of a statement on a lost connection. The first one gets the reason, later ones a `ClosedError`. */
  #lostError(executed: Executed = "no"): HoldfastError {
    const loss = this.#loss;
    if (!loss || this.#reportedLoss) return lostEarlier(this.#reportedLoss);
    const error = loss(executed);
    // Later errors have this one as their cause, which may say that a COMMIT was sent.
    this.#reportedLoss = error;
    return error;
  }

  /** `isLate`: a pooler has lent it a replica without the session's writes. So it has no session of its own to lose. */
  async replaceConnection(left: () => number, isLate = false): Promise<void> {
    const { scope, endpoint, lease } = this;
    this.isTainted = !isLate;
    this.giveBack();
    if (endpoint && lease && !isLate) {
      await wait(scope, this.terms.signal, left(), findPrimaryAgain(scope, endpoint));
    }
    await this.open(left(), isLate && lease ? FROM_PRIMARY : undefined);
    try {
      for (const call of this.setUp?.() ?? []) await this.#runOnce(call, left());
    } catch (error) {
      this.lose(error);
      throw error;
    }
  }

  /** To be idle is the purpose of a connection that listens or holds a lock: no default idle timeout applies to it. */
  #watchIdle(): void {
    const { endpoint } = this, connection = this.lease?.connection;
    if (this.#isBusy || !endpoint || !connection) return;
    const limitMs = this.terms.idleTimeoutMs ?? (this.#listens || this.#locks ? Infinity : IDLE_MS);
    const until = limitMs === Infinity ? limitMs : this.clock.now() + limitMs;
    const isDispensable = this.#isDispensable || this.#listens && !this.#locks;
    this.#countUntil(isDispensable && this.transactionState === "idle" ? undefined : until);
    this.setIdle(until, (isTimeout) => {
      if (isTimeout) return this.#end(idleTooLong(endpoint, limitMs));
      // It may have ended before it was reserved. The first statement replaces it.
      if (this.#isUnused && connection.wasLostWhileIdle) return;
      this.idleFailure = connection.endedBy;
      this.#end(diedIdle(endpoint, connection.endedBy), "broken");
    });
  }

  /** Counts it as running; `undefined`: `close()` need not wait. In Workers, where requests can be cut off, each part needs an end. */
  #countUntil(until: number | undefined): void {
    const presence = this.#presence;
    if (presence === undefined && until !== undefined) return;
    // The new entry first: otherwise `close()` could see a count of 0 in between.
    this.#presence = until === undefined ? false : beginCall(this.scope, until);
    if (presence !== false) endCall(this.client, presence);
  }

  async #releaseNow(): Promise<void> {
    const { connection, client: { dialect, settings } } = this;
    this.begin = undefined;
    // A connector that does not report the transaction state may have left one open.
    const isKnown = (connection?.transactionState ?? connection?.inTransaction) !== undefined;
    this.isTainted ||= !isKnown && !this.needsReset;
    const bound = boundOf(this.scope, settings.probe.timeoutMs);
    await this.reset(dialect, bound, this.transactionState !== "idle");
    this.#countUntil(undefined);
    this.#resolveClosed?.(undefined);
  }

  /** The connection is lost, and a statement's own error has said so. */
  lose(error: unknown): void {
    if (this.isLost || this.#isDestroyed) return;
    this.#reportedLoss = error as HoldfastError;
    this.#end(() => error as HoldfastError, "broken");
  }

  #end(loss: Loss, because: CloseReason = "abandoned"): void {
    if (this.isLost) return;
    this.#loss = loss;
    this.destroy(because);
    this.#countUntil(undefined);
    this.#resolveClosed?.(loss("no"));
  }

  protected override detach(): Lease | undefined {
    if (this.connection) removeListeners(this.connection);
    if (this.#permits) countReserved(this.#permits, -1);
    this.#stopWatching?.();
    this.#permits = undefined;
    this.#stopWatching = undefined;
    this.#dueLoss = undefined;
    this.#listens = false;
    this.#locks = false;
    return super.detach();
  }
}
