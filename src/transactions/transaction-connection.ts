/**
 * The connection of a transaction, from BEGIN until it is released.
 *
 * Where the connector can run steps, the connection is taken before the caller's function runs, and BEGIN is deferred. A
 * BEGIN that fails is retried by itself, as a read is.
 *
 * A request's new connection counts as taken once the last message of its login is out, and the first statements follow
 * that message. Their answers only count if the connection is then given to the transaction like any other.
 *
 * @module
 */

import { boundOf } from "../async/wait.ts";
import { retryQuery } from "../call/query.ts";
import {
  ClosedError,
  DeadlineError,
  type ErrorFacts,
  isHoldfastError,
  UnavailableError,
} from "../errors.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { isLocalError } from "../model/error.ts";
import type { Result } from "../model/result.ts";
import { isBehind } from "../sessions/wait-for-position.ts";
import { inTrace } from "../observability/trace.ts";
import type { Lease } from "../pool/lease.ts";
import { canReset } from "../pool/session-reset/with-commit.ts";
import type { Connection } from "../ports/connector.ts";
import type { SessionScope } from "../sessions/state.ts";
import { runsCode } from "../statement/classify.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { beginTexts, isBegunOnReadOnly, mayBeOnReadOnly, mayDeferBegin } from "./begin.ts";
import { ConnectionHolder } from "./connection-holder.ts";
import { transactionLost } from "./pinned-statement.ts";
import type { Reservation } from "./reservation.ts";
import { OVER } from "./running-transaction.ts";
import { lostEarlier } from "./reserve-loss.ts";
import {
  afterFailure,
  afterSending,
  JUST_BEGUN,
  partlyCommitted,
  type Progress,
} from "./rules/partial-commit.ts";
import {
  controlStatement,
  endStatement,
  type QueuedStatement,
  type TransactionCall,
} from "./queued-statement.ts";
import {
  isStep,
  type JudgedSteps,
  judgeSteps,
  MAX_STEPS,
  runOne,
  runsSteps,
  sendAhead,
  sendSteps,
  type SentAhead,
} from "./steps.ts";
import { mayHaveToMove, MovableTransaction } from "./movable-transaction.ts";

/** One for each run of a transaction. */
export class TransactionConnection extends ConnectionHolder<TransactionCall> {
  state: "open" | "over" | "lost" = "open";
  #lostBy: Error | undefined;
  /** Why the BEGIN failed that was sent with the first statement. It is the error of the whole transaction. */
  beginFailure: { readonly error: unknown } | undefined;
  /** Set while the caller's function runs and the connection is still logging in. Never rejects. */
  opening: Promise<void> | undefined;
  /** That connection until the first statements come, and what was sent on it. */
  #loggingIn: Connection | undefined;
  #ahead: SentAhead | undefined;
  readonly #deadlineAt: number;
  #movable: MovableTransaction | undefined;
  #isBeginSent = false;
  /** The functions that it has called. */
  #called: Set<string> | undefined;
  #progress = JUST_BEGUN;

  constructor(scope: SessionScope, call: TransactionCall, deadlineAt: number) {
    super(scope, call, !call.readOnly, false);
    this.#deadlineAt = deadlineAt;
    this.writes = call.writes ?? call.hasIdempotencyKey;
    this.breaks = call.breaks;
  }

  protected get isCommittable(): boolean {
    return !this.refused && this.connection?.transactionState !== "failed";
  }

  protected get readsSession(): boolean {
    return this.connection?.mayHaveConnectQuery === true;
  }

  /** Whether MySQL may have committed a write before the transaction's COMMIT. */
  get mayHaveCommitted(): boolean {
    return this.#progress.mayHaveEnded && this.#progress.mayHaveWritten;
  }

  /** The same, unless an idempotency key can tell: it is committed with the first part. */
  get isPartlyCommitted(): boolean {
    return this.mayHaveCommitted && this.terms.hasIdempotencyKey !== true;
  }

  /** The end of a message about the transaction's failure. Empty where `withOutcome` adds another. */
  get undone(): string {
    return this.isPartlyCommitted ? "" : NOTHING_COMMITTED;
  }

  /** Corrects an error that says that the transaction can safely run again, if it cannot. */
  withOutcome(error: unknown): unknown {
    const isWrong = this.isPartlyCommitted && isLocalError(error) && error.executed === "no";
    return isWrong ? partlyCommitted(error) : error;
  }

  mayStartAgain(): boolean {
    return this.begin !== undefined || this.terms.attempts > 1;
  }

  whyNoRetry(): string {
    return "it belongs to a transaction";
  }

  noteState({ classification, calls }: Plan): void {
    this.isTainted ||= classification.leavesState;
    if (!runsCode(classification) || this.client.dialect !== "postgres") return;
    const names = classification.queryType === "procedure" ? undefined : calls;
    for (const name of names ?? []) (this.#called ??= new Set()).add(name);
    this.runsCode ||= !names?.length ||
      this.endpoint?.pool.functions.areHarmless(names, this.clock.now()) !== true;
  }

  /** Takes a connection, and begins the transaction unless BEGIN can go with the first statement. */
  open(): Promise<void> {
    const begin = this.#beginStatement();
    this.begin = begin;
    if (!runsSteps(this.scope)) return this.#beginAfresh(begin);
    return this.scope.isRequest ? this.#takeAtLogin(begin) : this.#take(begin);
  }

  async #takeAtLogin(begin: QueuedStatement): Promise<void> {
    const login = new Promise<void>((resolve) => {
      this.onLogin = (endpoint, connection) => {
        this.endpoint = endpoint;
        this.#loggingIn = connection;
        resolve();
      };
    });
    const taken = this.#take(begin);
    await Promise.race([taken, login]);
    if (!this.#loggingIn) return await taken;
    this.opening = taken.catch((error: unknown) => {
      this.beginFailure = { error };
      this.lose();
    }).finally(() => this.opening = undefined);
  }

  async #take(begin: QueuedStatement): Promise<void> {
    this.isOpening = true;
    try {
      await this.#inTraceOf(begin, () => this.take(begin, this.#remainingMs()));
    } finally {
      this.isOpening = false;
      this.onLogin = undefined;
      this.#loggingIn = undefined;
    }
    if (this.state === "lost") return this.lose();
    if (!this.lease || this.#ahead?.connection === this.connection) return;
    this.#ahead = undefined;
    if (!mayDeferBegin(this)) await this.#sendWithBegin(begin, []);
  }

  /** Sends the first statements with the login, unless they commit. Then waits for it. */
  async #awaitLogin(queue: readonly QueuedStatement[]): Promise<void> {
    const connection = this.#loggingIn;
    this.#loggingIn = undefined;
    const group = this.#stepsOf(queue);
    if (connection && this.begin && this.state === "open" && !group.some((one) => one.isCommit)) {
      this.#ahead = sendAhead(this, group, this.#remainingMs(), connection);
    }
    await this.opening;
    if (this.beginFailure) throw this.beginFailure.error;
  }

  /**
   * Runs the statements in their order, in as few round trips as is safe, and takes each out of the queue when it has its
   * result. Rejects with the error of the first one that fails, which is then the first of the queue.
   */
  async run(queue: QueuedStatement[]): Promise<void> {
    if (this.opening) await this.#awaitLogin(queue);
    for (let next = queue[0]; next !== undefined; next = queue[0]) {
      const group = this.#nextGroup(queue);
      for (const statement of group) this.trace(statement);
      const before = this.#progress;
      if (this.client.dialect === "mysql") this.#noteSending(group);
      let judged: JudgedSteps | undefined;
      try {
        if (this.#movable?.canMove) judged = await this.#runMovable(this.#movable, next);
        else if (this.begin) judged = await this.#sendWithBegin(this.begin, this.#stepsOf(group));
        else judged = judgeSteps(await sendSteps(this, group, this.#timeoutOrThrow()));
      } catch (thrown) {
        // The statements were not sent, or were refused.
        this.#setProgress(before);
        const reported = this.withOutcome(thrown);
        const error = !this.beginFailure && next.toError ? next.toError(reported) : reported;
        endStatement(next, { error });
        throw error;
      }
      if (judged?.failed && group.length === 1) this.#noteFailure(before, judged.failed.error);
      if (judged) this.#deliver(queue, judged);
    }
  }

  #noteSending(group: readonly QueuedStatement[]): void {
    for (const statement of group) {
      if (statement.isControl) continue;
      this.#setProgress(afterSending(this.#progress, this.planOf(statement.call)));
      statement.mayCommit = this.commits;
    }
  }

  #noteFailure(before: Progress, error: unknown): void {
    if (!isHoldfastError(error)) return;
    const state = this.connection?.transactionState;
    this.#setProgress(afterFailure(before, this.#progress, error, state));
  }

  #setProgress(progress: Progress): void {
    this.#progress = progress;
    this.commits = progress.mayHaveEnded && this.terms.hasIdempotencyKey !== true;
  }

  /** Sends a statement by itself. */
  #runMovable(movable: MovableTransaction, statement: QueuedStatement): Promise<JudgedSteps> {
    const send = async () => judgeSteps(await sendSteps(this, [statement], this.#timeoutOrThrow()));
    return movable.run(
      statement.call,
      () => this.#remainingMs(),
      send,
      ({ failed }) => failed?.error,
    );
  }

  /** After BEGIN. Returns whether the transaction may have to move. */
  #noteBegun(): boolean {
    if (!mayHaveToMove(this)) return false;
    this.#movable ??= new MovableTransaction(this, this.terms.breaks !== undefined);
    return true;
  }

  /** As `run`, but the statements after one that fails are dropped. */
  runAll(queue: QueuedStatement[]): Promise<void> {
    return this.#endingOnError(queue, this.run(queue));
  }

  #deliver(queue: QueuedStatement[], { results, failed }: JudgedSteps): void {
    const culprit = failed ? queue[failed.at] : undefined;
    const answered = queue.splice(0, results.length);
    for (const statement of answered) endStatement(statement);
    const error = failed ? this.#errorOf(culprit, failed.error, failed.isKnown) : undefined;
    if (failed) endStatement(queue[0], { error });
    results.forEach((result, at) => answered[at]?.onResult?.(result));
    if (failed) throw error;
  }

  /** Throws a `ClosedError` if the connection is lost. */
  refuseIfLost(): void {
    if (this.state !== "lost") return;
    const message =
      `The transaction's connection was lost, and nothing more can run in it${this.undone}`;
    throw lostEarlier(this.#lostBy, message);
  }

  /** The time for the next statements. Throws if none may be sent any more; the connection is closed then. */
  #timeoutOrThrow(): number {
    this.refuseIfLost();
    const { endpoint, lease } = this;
    if (this.state === "over" || !endpoint || !lease) {
      throw new ClosedError(OVER);
    }
    if (!this.begin && this.isReplaced(endpoint)) {
      this.lose();
      this.#lostBy = new UnavailableError(
        `Endpoint "${endpoint.id}" is no longer the primary. The transaction on it was given up${this.undone}`,
        { attempts: 1, endpoint: endpoint.id, kind: "unavailable" },
      );
      throw this.#lostBy;
    }
    const remainingMs = this.#remainingMs();
    if (remainingMs > 0) return remainingMs;
    this.lose();
    throw tooLate(this.terms.timeoutMs, { attempts: 1, endpoint: endpoint.id }, this.undone);
  }

  /** Closes the connection: nothing of the transaction is kept. */
  lose(): void {
    this.state = "lost";
    if (!this.#isBeginSent) endStatement(this.begin);
    this.destroy("transaction lost");
  }

  /** Gives the connection, with its begun transaction, to a holder on which statements may end that. */
  handOver(to: Reservation): void {
    this.#timeoutOrThrow();
    this.state = "over";
    to.refused = this.refused;
    to.continueOn(this.endpoint as HealthEndpoint, this.passTo(to) as Lease); // or it has thrown
  }

  /** Returns the connection to the pool, after the transaction's end. */
  release(): void {
    if (this.state === "open") this.state = "over";
    endStatement(this.begin);
    if (this.#called) this.#giveBackAfterLookup(this.#called);
    else this.giveBack();
  }

  /** The caller does not wait for the code of its functions. */
  #giveBackAfterLookup(called: ReadonlySet<string>): void {
    const { endpoint, connection, scope } = this;
    if (!endpoint || !connection?.usable || this.isTainted) return this.giveBack();
    const { functions, readings } = endpoint.pool;
    const isOfUse = !this.terms.isolate && canReset(connection, readings);
    const names = isOfUse ? functions.noteCalls(called, this.clock.now()) : [];
    if (names.length === 0) return this.giveBack();
    const bound = boundOf(scope, this.client.settings.probe.timeoutMs);
    scope.keep(this.giveBackAfter((own) => functions.lookUp(own, names), bound));
  }

  #remainingMs(): number {
    return Math.max(0, this.#deadlineAt - this.clock.now());
  }

  /** The first statements of the queue that can be sent together. */
  #nextGroup(queue: readonly QueuedStatement[]): readonly QueuedStatement[] {
    if (queue.length === 1) return queue;
    const { endpoint, connection } = this;
    // In a failed transaction the server would skip all but the first. Before BEGIN has its result, a failure is that of
    // the statements that were sent with the login, and they have to stay one group.
    const hasFailed = !this.begin && connection?.transactionState === "failed";
    const isAble = endpoint?.connector.runsSteps === true && connection?.runSteps !== undefined;
    const group = isAble && !hasFailed ? this.#stepsOf(queue) : [];
    return group.length > 0 ? group : queue.slice(0, 1);
  }

  #stepsOf(queue: readonly QueuedStatement[]): QueuedStatement[] {
    const group: QueuedStatement[] = [];
    for (const statement of queue) {
      if (!statement.isCommit && !isStep(this, statement.call)) break;
      if (group.push(statement) === MAX_STEPS - 1 || statement.isAwaited) break;
    }
    return group;
  }

  /** Ends the statements' traces if `work` fails. */
  #endingOnError<T>(statements: readonly QueuedStatement[], work: Promise<T>): Promise<T> {
    if (this.client.settings.tracer === undefined) return work;
    return work.catch((error: unknown) => {
      for (const statement of statements) endStatement(statement, { error });
      throw error;
    });
  }

  #inTraceOf(begin: QueuedStatement, work: () => Promise<unknown>): Promise<unknown> {
    return begin.trace ? this.#endingOnError([begin], inTrace(begin.trace, work)) : work();
  }

  #errorOf(statement: QueuedStatement | undefined, error: unknown, isKnown: boolean): unknown {
    const { endpoint, lease } = this;
    if (!statement || !endpoint) return error;
    let reported = error;
    if (!lease && isHoldfastError(error)) {
      this.state = "lost";
      this.#lostBy ??= error;
    }
    if (this.isPartlyCommitted && isHoldfastError(error)) reported = partlyCommitted(error);
    else if (!lease && isHoldfastError(error)) {
      if (statement.isCommit && statement.mayCommit) return error;
      reported = error instanceof DeadlineError
        ? tooLate(this.terms.timeoutMs, { attempts: 1, endpoint: endpoint.id })
        : transactionLost(endpoint, error);
    }
    return isKnown && statement.toError ? statement.toError(reported) : reported;
  }

  #beginTexts(): readonly [string, ...string[]] {
    const { terms, client } = this;
    return beginTexts(client.dialect, terms.isSecondCopy ? { ...terms, readOnly: true } : terms);
  }

  #beginStatement(): QueuedStatement {
    const begin = this.first({ text: this.#beginTexts()[0], params: [] });
    this.trace(begin);
    return begin;
  }

  /** Sends BEGIN by itself, on any suitable connection, with all retries. */
  async #beginAlone(
    begin: QueuedStatement,
    route = () => this.take(begin, this.#remainingMs()),
  ): Promise<void> {
    this.begin = undefined;
    await this.#inTraceOf(begin, route);
    endStatement(begin);
    for (const text of this.#beginTexts().slice(1)) {
      // MySQL: the first statement may have set the isolation level for the whole session, which is not used again.
      this.isTainted = true;
      try {
        await this.run([controlStatement(text)]);
      } catch (error) {
        this.release();
        throw error;
      }
    }
  }

  async replaceConnection(leftMs: () => number): Promise<void> {
    await this.#beginElsewhere(leftMs);
    this.refuseIfLost();
  }

  /** Leaves a transaction that was begun on a read-only session, and begins another one. */
  async #beginElsewhere(leftMs = () => this.#remainingMs()): Promise<void> {
    endStatement(this.begin);
    this.begin = undefined;
    if (this.state !== "open") return;
    if (this.lease) {
      const rollback = controlStatement("rollback");
      this.trace(rollback);
      await this.#endingOnError([rollback], runOne(this, rollback, this.#remainingMs()))
        .then(() => endStatement(rollback), () => this.noteFailedEnd());
    }
    this.giveBack();
    const begin = this.#beginStatement();
    await this.#beginAlone(begin, () => this.take(begin, leftMs()));
    this.#noteBegun();
  }

  /** `undefined`: the transaction is begun on another connection, and the statements are still to be sent. */
  async #sendWithBegin(
    begin: QueuedStatement,
    group: readonly QueuedStatement[],
  ): Promise<JudgedSteps | undefined> {
    const timeoutMs = this.#timeoutOrThrow();
    const endpoint = this.endpoint as HealthEndpoint;
    this.#isBeginSent = true;
    try {
      if (this.isReplaced(endpoint)) return await this.#beginAfresh(begin);
      const steps = await sendSteps(this, group, timeoutMs, this.#ahead);
      const { failed, operations } = steps;
      if (failed?.at === 0 && this.state === "open") {
        if (this.isReplaced(endpoint)) return await this.#beginAfresh(begin);
        if (isBehind(failed.error)) this.giveBack();
        const retry = () => retryQuery(operations[0], endpoint, failed.error);
        return await this.#beginAfresh(begin, retry);
      }
      if (group[(failed?.at ?? operations.length - 1) - 1]?.isCommit) return judgeSteps(steps);
      const leaves = mayBeOnReadOnly(this) && await isBegunOnReadOnly(this, this.#remainingMs());
      // A movable transaction has to see each of its statements.
      if (!leaves && !(this.#noteBegun() && group.length > 0)) return judgeSteps(steps);
      await this.#beginElsewhere();
      return undefined;
    } catch (error) {
      endStatement(begin, { error });
      this.beginFailure = { error };
      this.state = "lost";
      throw error;
    } finally {
      // Also if the transaction was given up while it waited for another connection.
      if (this.state === "lost") this.lose();
    }
  }

  /** Sends a BEGIN by itself, on a connection that is taken for it. */
  async #beginAfresh(begin: QueuedStatement, retry?: () => Promise<Result>): Promise<undefined> {
    this.destroy("transaction lost");
    await this.#beginAlone(begin, retry);
    if (await isBegunOnReadOnly(this, this.#remainingMs())) await this.#beginElsewhere();
    else this.#noteBegun();
  }
}

const NOTHING_COMMITTED = "; nothing was committed";

/** The error of a transaction whose deadline has passed. `rest` ends the message. */
export function tooLate(
  timeoutMs: number,
  facts: ErrorFacts,
  rest: string = NOTHING_COMMITTED,
): DeadlineError {
  const message = `The transaction did not end within ${timeoutMs} ms${rest}`;
  return new DeadlineError(message, timeoutMs, facts);
}
