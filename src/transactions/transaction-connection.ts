/**
 * The connection of a transaction, from BEGIN until it is released.
 *
 * Where the connector can run steps, the connection is taken before the caller's function runs, and BEGIN is sent with the
 * first statements. If that BEGIN fails, or finds a read-only server, it is retried by itself as any BEGIN is, and the
 * statements are sent again before their callers have heard of them.
 *
 * A request's new connection counts as taken once the last message of its login is out, and the first statements follow
 * that message. Their answers only count if the connection is then given to the transaction like any other.
 *
 * @module
 */

import type { PinnedConnection } from "../call/state.ts";
import { query, retryQuery } from "../call/query.ts";
import {
  ClosedError,
  DeadlineError,
  type ErrorFacts,
  isHoldfastError,
  UnavailableError,
} from "../errors.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { isBehind } from "../sessions/wait-for-position.ts";
import { beginTrace, inTrace, statementOf } from "../observability/trace.ts";
import type { Connection } from "../ports/connector.ts";
import type { SessionScope } from "../sessions/state.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { beginTexts, isBegunOnReadOnly, mayBeOnReadOnly } from "./begin.ts";
import { isReplacedPrimary, type PinnedCall, transactionLost } from "./pinned-statement.ts";
import { lostEarlier, TRANSACTION_LOST } from "./reserve-loss.ts";
import {
  callOf,
  controlCall,
  endStatement,
  mayCommit,
  type QueuedStatement,
  type TransactionCall,
} from "./queued-statement.ts";
import {
  isStep,
  type JudgedSteps,
  MAX_STEPS,
  mayDeferBegin,
  runsSteps,
  sendAhead,
  type SentAhead,
  Steps,
} from "./steps.ts";
import { mayHaveToMove, MovableTransaction } from "./movable-transaction.ts";

/** One for each run of a transaction. */
export class TransactionConnection {
  readonly pinned: PinnedConnection;
  state: "open" | "over" | "lost" = "open";
  #lostBy: Error | undefined;
  /** Why the BEGIN failed that was sent with the first statement. It is the error of the whole transaction. */
  beginFailure: { readonly error: unknown } | undefined;
  /** Set while the caller's function runs and the connection is still logging in. Never rejects. */
  opening: Promise<void> | undefined;
  /** That connection until the first statements come, and what was sent on it. */
  #loggingIn: Connection | undefined;
  #ahead: SentAhead | undefined;
  readonly #scope: SessionScope;
  readonly #call: TransactionCall;
  readonly #deadlineAt: number;
  readonly #isTraced: boolean;
  /** The BEGIN that was not sent yet. */
  #begin: QueuedStatement | undefined;
  #movable: MovableTransaction | undefined;
  /** It was sent, and has no answer yet. */
  #isBeginning = false;

  constructor(scope: SessionScope, call: TransactionCall, deadlineAt: number) {
    this.#scope = scope;
    this.#call = call;
    this.#deadlineAt = deadlineAt;
    this.#isTraced = scope.client.settings.tracer !== undefined;
    this.pinned = {
      endpoint: undefined,
      lease: undefined,
      tainted: false,
      needsPrimary: !call.readOnly,
      writes: call.writes ?? call.hasIdempotencyKey,
      isOpening: false,
      onLogin: undefined,
      breaks: call.breaks,
      routedAs: undefined,
      mayStartAgain: () => this.#isBeginning || call.attempts > 1,
    };
  }

  /** Whether the server knows of the transaction. */
  get isBegun(): boolean {
    return this.#begin === undefined;
  }

  /** Takes a connection, and begins the transaction unless BEGIN can go with the first statement. */
  open(): Promise<void> {
    if (!runsSteps(this.#scope)) return this.#beginAnew().then(() => this.#leaveIfReadOnly());
    const begin = this.#begin = this.#beginStatement();
    return this.#scope.connectionBudget === undefined
      ? this.#take(begin)
      : this.#takeAtLogin(begin);
  }

  async #takeAtLogin(begin: QueuedStatement): Promise<void> {
    const { pinned } = this;
    const login = new Promise<void>((resolve) => {
      pinned.onLogin = (endpoint, connection) => {
        pinned.endpoint = endpoint;
        this.#loggingIn = connection;
        resolve();
      };
    });
    const taken = this.#take(begin);
    await Promise.race([taken, login]);
    if (this.#loggingIn === undefined) return await taken;
    this.opening = taken.catch((error: unknown) => {
      this.beginFailure = { error };
      this.destroy();
    }).finally(() => this.opening = undefined);
  }

  async #take(begin: QueuedStatement): Promise<void> {
    const { pinned } = this;
    pinned.isOpening = true;
    try {
      await this.#route(begin);
    } finally {
      pinned.isOpening = false;
      pinned.onLogin = this.#loggingIn = undefined;
    }
    if (this.state === "lost") return this.destroy();
    const { endpoint, lease } = pinned;
    if (endpoint === undefined || lease === undefined) return;
    if (this.#ahead?.connection === lease.connection) return;
    this.#ahead = undefined;
    if (!mayDeferBegin(endpoint, lease.connection)) await this.#sendBegin(begin, []);
  }

  /** Sends the first statements with the login, unless they commit, or can be cancelled by themselves. Then waits for it. */
  async #awaitLogin(queue: readonly QueuedStatement[]): Promise<void> {
    const [connection, begin] = [this.#loggingIn, this.#begin];
    this.#loggingIn = undefined;
    const group = this.#stepsOf(queue);
    const isPlain = group.every(({ call, isCommit }) =>
      isCommit !== true && call.signal === undefined && call.timeoutMs === undefined
    );
    if (connection !== undefined && begin !== undefined && this.state === "open" && isPlain) {
      this.#ahead = sendAhead(this.#scope, connection, this.#callsOf(group, begin));
    }
    await this.opening;
    if (this.beginFailure !== undefined) throw this.beginFailure.error;
  }

  /**
   * Runs the statements in their order, in as few round trips as is safe, and takes each out of the queue when it has its
   * result. Rejects with the error of the first one that fails, which is then the first of the queue.
   */
  async run(queue: QueuedStatement[]): Promise<void> {
    if (this.opening !== undefined) await this.#awaitLogin(queue);
    while (queue.length > 0) {
      const group = this.#nextGroup(queue);
      if (this.#isTraced) this.#trace(group);
      let judged: JudgedSteps | undefined;
      try {
        if (this.#movable?.canMove && group[0]) {
          judged = await this.#runMovable(this.#movable, group[0]);
        } else if (this.#begin === undefined) {
          const steps = new Steps(this.#scope, this.#endpointOrThrow(), this.#callsOf(group));
          await steps.send();
          judged = steps.judge();
        } else judged = await this.#sendBegin(this.#begin, group);
      } catch (thrown) {
        const toError = this.beginFailure === undefined ? queue[0]?.toError : undefined;
        const error = toError === undefined ? thrown : toError(thrown);
        endStatement(queue[0], { error });
        throw error;
      }
      if (judged !== undefined) this.#deliver(queue, judged);
    }
  }

  /** Sends a statement by itself. */
  #runMovable(movable: MovableTransaction, statement: QueuedStatement): Promise<JudgedSteps> {
    return movable.run(statement.call, () => this.#remainingMs(), async () => {
      const steps = new Steps(this.#scope, this.#endpointOrThrow(), this.#callsOf([statement]));
      await steps.send();
      return steps.judge();
    }, ({ failed }) => failed?.error);
  }

  /** After BEGIN. Returns whether the transaction may have to move. */
  #noteBegun(): boolean {
    if (!mayHaveToMove(this.#scope, this.pinned)) return false;
    this.#movable ??= new MovableTransaction(this.#scope, this.pinned, {
      terms: this.#call,
      exchange: () => this.#beginElsewhere().then(() => this.refuseIfLost()),
      lose: () => this.destroy(),
    });
    return true;
  }

  /** As `run`, but the statements after one that fails are dropped. */
  runAll(queue: QueuedStatement[]): Promise<void> {
    return this.#endingOnError(queue, this.run(queue));
  }

  #deliver(queue: QueuedStatement[], { results, failed }: JudgedSteps): void {
    const culprit = failed && queue[failed.at];
    const answered = queue.splice(0, results.length);
    if (this.#isTraced) { for (const statement of answered) endStatement(statement); }
    const error = failed && this.#errorOf(culprit, failed.error, failed.isKnown);
    if (failed !== undefined) endStatement(queue[0], { error });
    results.forEach((result, at) => answered[at]?.onResult?.(result));
    if (failed !== undefined) throw error;
  }

  /** Throws a `ClosedError` if the connection is lost. */
  refuseIfLost(): void {
    if (this.state === "lost") throw lostEarlier(this.#lostBy, TRANSACTION_LOST);
  }

  /** Throws if no statement may be sent any more; the connection is closed then. */
  #endpointOrThrow(): HealthEndpoint {
    this.refuseIfLost();
    const { endpoint, lease } = this.pinned;
    if (this.state === "over" || endpoint === undefined || lease === undefined) {
      throw new ClosedError("The transaction is over: its handle must not be used after its end");
    }
    if (this.isBegun && this.#isReplaced(endpoint)) {
      this.destroy();
      throw this.#lostBy = new UnavailableError(
        `Endpoint "${endpoint.id}" is no longer the primary. The transaction on it was given up: nothing of ` +
          "it is kept",
        { attempts: 1, endpoint: endpoint.id, kind: "unavailable" },
      );
    }
    if (this.#remainingMs() <= 0) {
      this.destroy();
      throw tooLate(this.#call.timeoutMs, { attempts: 1, endpoint: endpoint.id });
    }
    return endpoint;
  }

  /** Closes the connection: nothing of the transaction is kept. */
  destroy(): void {
    this.state = "lost";
    endStatement(this.#begin);
    this.#giveBack("destroy");
  }

  /** Returns the connection to the pool, after the transaction's end. */
  release(): void {
    if (this.state === "open") this.state = "over";
    endStatement(this.#begin);
    this.#giveBack("release");
  }

  #remainingMs(): number {
    return Math.max(0, this.#deadlineAt - this.#scope.client.runtime.clock.now());
  }

  #giveBack(how: "release" | "destroy"): void {
    const { endpoint, lease, tainted } = this.pinned;
    this.pinned.lease = undefined;
    if (endpoint === undefined || lease === undefined) return;
    const pool = this.#scope.poolOf(endpoint);
    if (how === "destroy") pool.destroy(lease, "transaction lost");
    else pool.release(lease, !tainted, this.#scope.client.runtime.clock.now());
  }

  #isReplaced(endpoint: HealthEndpoint): boolean {
    return !this.#call.readOnly && isReplacedPrimary(this.#scope.client, endpoint);
  }

  #planOf({ call }: QueuedStatement): Plan {
    const { plans, dialect } = this.#scope.client;
    return planFor(plans, call.text, dialect);
  }

  #isStep(statement: QueuedStatement): boolean {
    if ((statement.call.transfer?.kind ?? "open") !== "open") return false;
    return statement.isCommit === true || isStep(this.#planOf(statement));
  }

  /** The first statements of the queue that can be sent together. */
  #nextGroup(queue: readonly QueuedStatement[]): readonly QueuedStatement[] {
    if (queue.length === 1) return queue;
    const { endpoint, lease } = this.pinned;
    // In a failed transaction the server would skip all but the first. Before BEGIN has its result, a failure is that of
    // the statements that were sent with the login, and they have to stay one group.
    const hasFailed = this.#begin === undefined && lease?.connection.transactionState === "failed";
    const isAble = endpoint?.connector.runsSteps === true &&
      lease?.connection.runSteps !== undefined && !hasFailed;
    const group = isAble ? this.#stepsOf(queue) : [];
    return group.length > 0 ? group : queue.slice(0, 1);
  }

  #stepsOf(queue: readonly QueuedStatement[]): QueuedStatement[] {
    const group: QueuedStatement[] = [];
    for (const statement of queue) {
      if (!this.#isStep(statement)) break;
      if (group.push(statement) === MAX_STEPS - 1 || statement.isAwaited === true) break;
    }
    return group;
  }

  #trace(statements: readonly QueuedStatement[]): void {
    const { client } = this.#scope;
    for (const statement of statements) {
      const describe = () => statementOf(client, statement.call);
      statement.trace ??= beginTrace(client, describe, this.#call.trace);
    }
  }

  /** Ends the statements' traces if `work` fails. */
  #endingOnError<T>(statements: readonly QueuedStatement[], work: Promise<T>): Promise<T> {
    if (!this.#isTraced) return work;
    return work.catch((error: unknown) => {
      for (const statement of statements) endStatement(statement, { error });
      throw error;
    });
  }

  #callsOf(group: readonly QueuedStatement[], begin?: QueuedStatement): PinnedCall[] {
    const remainingMs = this.#remainingMs();
    const calls: PinnedCall[] = [];
    if (begin !== undefined) calls.push(callOf(begin, this.#call, this.pinned, remainingMs));
    for (const statement of group) {
      calls.push(callOf(statement, this.#call, this.pinned, remainingMs));
    }
    return calls;
  }

  #errorOf(statement: QueuedStatement | undefined, error: unknown, isKnown: boolean): unknown {
    const { endpoint, lease } = this.pinned;
    if (statement === undefined || endpoint === undefined) return error;
    // A statement that failed may have taken a lock or prepared a statement: those outlast the rollback.
    this.pinned.tainted ||= this.#planOf(statement).classification.leavesState;
    let told = error;
    if (lease === undefined && isHoldfastError(error)) {
      this.state = "lost";
      this.#lostBy ??= error;
      if (mayCommit(statement, this.#call)) return error;
      told = error instanceof DeadlineError
        ? tooLate(this.#call.timeoutMs, { attempts: 1, endpoint: endpoint.id })
        : transactionLost(endpoint, error);
    }
    return isKnown && statement.toError !== undefined ? statement.toError(told) : told;
  }

  #beginTexts(): readonly [string, ...string[]] {
    const call = this.#call;
    const terms = call.isSecondCopy === true ? { ...call, readOnly: true } : call;
    return beginTexts(this.#scope.client.dialect, terms);
  }

  #beginStatement(): QueuedStatement {
    const statement = { call: controlCall(this.#beginTexts()[0]), isBegin: true };
    if (this.#isTraced) this.#trace([statement]);
    return statement;
  }

  /** Selects an endpoint and a connection for a BEGIN, with all retries. */
  #route(
    begin: QueuedStatement,
    run = (): Promise<unknown> =>
      query(this.#scope, callOf(begin, this.#call, this.pinned, this.#remainingMs())),
  ): Promise<unknown> {
    return begin.trace === undefined
      ? run()
      : this.#endingOnError([begin], inTrace(begin.trace, run));
  }

  /** Sends BEGIN by itself, on any suitable connection. */
  async #beginAnew(): Promise<void> {
    const begin = this.#beginStatement();
    await this.#route(begin);
    endStatement(begin);
    for (const text of this.#beginTexts().slice(1)) {
      // MySQL: the first statement may have set the isolation level for the whole session, which is not used again.
      this.pinned.tainted = true;
      try {
        await this.run([{ call: controlCall(text) }]);
      } catch (error) {
        this.release();
        throw error;
      }
    }
  }

  #isOnReadOnly(): Promise<boolean> {
    return isBegunOnReadOnly(this.#scope, this.#call, this.pinned, this.#remainingMs());
  }

  async #leaveIfReadOnly(): Promise<void> {
    if (await this.#isOnReadOnly()) await this.#beginElsewhere();
    else this.#noteBegun();
  }

  /** Leaves a transaction that was begun on a read-only session, and begins another one. */
  async #beginElsewhere(): Promise<void> {
    const { endpoint, lease } = this.pinned;
    if (this.state !== "open") return;
    if (endpoint !== undefined && lease !== undefined) {
      const rollback = { call: controlCall("rollback") };
      this.#trace([rollback]);
      let failure: { readonly error: unknown } | undefined;
      try {
        const steps = new Steps(this.#scope, endpoint, this.#callsOf([rollback]));
        await steps.send();
        failure = steps.judge().failed;
      } catch (error) {
        failure = { error };
      }
      endStatement(rollback, failure);
      this.pinned.tainted ||= failure !== undefined;
    }
    this.#giveBack("release");
    await this.#beginAnew();
    this.#noteBegun();
  }

  /**
   * Sends the BEGIN that has waited, and the statements with it if they may go along. `undefined`: the transaction is
   * begun, and the statements are still to be sent.
   */
  async #sendBegin(
    begin: QueuedStatement,
    group: readonly QueuedStatement[],
  ): Promise<JudgedSteps | undefined> {
    const endpoint = this.#endpointOrThrow();
    this.#begin = undefined;
    try {
      if (this.#isReplaced(endpoint)) return await this.#beginAgain(begin, "destroy");
      const along = group[0] !== undefined && this.#isStep(group[0]) ? group : [];
      const steps = new Steps(this.#scope, endpoint, this.#callsOf(along, begin), this.#ahead);
      this.#isBeginning = true;
      await steps.send();
      this.#isBeginning = false;
      const { failed, operations } = steps;
      if (failed?.at === 0 && this.state === "open") {
        if (this.#isReplaced(endpoint)) return await this.#beginAgain(begin, "destroy");
        const retry = () => retryQuery(operations[0], endpoint, failed.thrown);
        return await this.#beginAgain(
          begin,
          isBehind(failed.thrown) ? "release" : "destroy",
          retry,
        );
      }
      const isOver = along[(failed?.at ?? operations.length - 1) - 1]?.isCommit === true;
      const leaves = !isOver && mayBeOnReadOnly(this.#call, this.pinned.lease) &&
        await this.#isOnReadOnly();
      // A movable transaction has to see each of its statements.
      if (leaves || (!isOver && this.#noteBegun() && along.length > 0)) {
        endStatement(begin);
        await this.#beginElsewhere();
        return undefined;
      }
      const judged = steps.judge(1);
      if (judged.failed?.at === -1) throw judged.failed.error;
      endStatement(begin);
      return judged;
    } catch (error) {
      endStatement(begin, { error });
      this.beginFailure = { error };
      this.state = "lost";
      throw error;
    } finally {
      // Also if the transaction was given up while it waited for another connection.
      if (this.state === "lost") this.destroy();
    }
  }

  /** Sends a BEGIN by itself, on another connection. */
  async #beginAgain(
    begin: QueuedStatement,
    how: "release" | "destroy",
    run?: () => Promise<unknown>,
  ): Promise<undefined> {
    this.#giveBack(how);
    await this.#route(begin, run);
    endStatement(begin);
    await this.#leaveIfReadOnly();
  }
}

/** The error of a transaction whose deadline has passed. */
export function tooLate(timeoutMs: number, facts: ErrorFacts): DeadlineError {
  return new DeadlineError(
    `The transaction did not end within ${timeoutMs} ms; nothing of it is kept`,
    timeoutMs,
    facts,
  );
}
