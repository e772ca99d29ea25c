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

import type { PinnedConnection } from "../call/operation.ts";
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
import type { Bookmark } from "../model/place.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Safety } from "../model/statement.ts";
import type { Trace } from "../model/trace.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import { beginTrace, inTrace, statementOf } from "../observability/trace.ts";
import type { Connection } from "../ports.ts";
import type { SessionScope } from "../sessions/state.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { beginTexts, isBegunOnReadOnly } from "./begin.ts";
import { isReplacedPrimary, type PinnedCall, transactionLost } from "./pinned-statement.ts";
import { endStatement, type QueuedStatement } from "./queued-statement.ts";
import {
  isStep,
  type JudgedSteps,
  judgeSteps,
  MAX_STEPS,
  mayDeferBegin,
  runsSteps,
  sendAhead,
  sendSteps,
  type SentAhead,
} from "./steps.ts";

/** The options of a transaction, after they were checked. */
export interface TransactionCall extends TransactionTerms {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly preference: ReadPreference | undefined;
  /** The position that a replica has to have replayed for a read-only transaction. */
  readonly bookmark: Bookmark | undefined;
  /** The role and the settings of its session. */
  readonly settings: SessionSettings | undefined;
  /** How often the caller's function may run. */
  readonly attempts: number;
  /** It carries an idempotency key: whether it was committed can be found out later. */
  readonly hasIdempotencyKey?: boolean;
  /** How safe it is to commit it twice. @default {"write"} */
  readonly safety?: Safety;
  /** It is taken for a read, and may have been committed before: the database has to refuse it if it writes. */
  readonly isSecondCopy?: boolean;
  readonly trace?: Trace | undefined;
}

/** One for each run of a transaction. */
export class TransactionConnection {
  readonly pinned: PinnedConnection;
  state: "open" | "over" | "lost" = "open";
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
  /** The BEGIN that was not sent yet. */
  #begin: QueuedStatement | undefined;

  constructor(scope: SessionScope, call: TransactionCall, deadlineAt: number) {
    this.#scope = scope;
    this.#call = call;
    this.#deadlineAt = deadlineAt;
    const needsPrimary = !call.readOnly;
    this.pinned = { endpoint: undefined, lease: undefined, tainted: false, needsPrimary };
  }

  /** Whether the server knows of the transaction. */
  get isBegun(): boolean {
    return this.#begin === undefined;
  }

  /** Takes a connection, and begins the transaction unless BEGIN can go with the first statement. */
  async open(): Promise<void> {
    const { pinned } = this;
    if (!runsSteps(this.#scope)) {
      await this.#beginAnew();
      if (await this.#isOnReadOnly()) await this.#beginElsewhere();
      return;
    }
    const begin = this.#begin = this.#beginStatement();
    pinned.isOpening = true;
    if (this.#scope.connectionBudget === undefined) return await this.#take(begin);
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
    await this.#route(begin).finally(() => {
      pinned.isOpening = false;
      pinned.onLogin = this.#loggingIn = undefined;
    });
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
      const calls = group.map((statement) => this.#callOf(statement));
      this.#ahead = sendAhead(this.#scope, connection, [this.#beginCall(begin), ...calls]);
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
      for (const statement of group) this.#trace(statement);
      let judged: JudgedSteps | undefined;
      try {
        judged = this.#begin === undefined
          ? await this.#send(group)
          : await this.#sendBegin(this.#begin, group);
      } catch (thrown) {
        const toError = this.beginFailure === undefined ? queue[0]?.toError : undefined;
        const error = toError === undefined ? thrown : toError(thrown);
        endStatement(queue[0], { error });
        throw error;
      }
      if (judged === undefined) continue;
      const { results, failed } = judged;
      const answered = queue.splice(0, results.length);
      for (const statement of answered) endStatement(statement);
      const error = failed && this.#errorOf(group[failed.at], failed.error, failed.isKnown);
      if (failed !== undefined) endStatement(queue[0], { error });
      for (const [at, result] of results.entries()) answered[at]?.onResult?.(result);
      if (failed !== undefined) throw error;
    }
  }

  /** As `run`, but the statements after one that fails are dropped. */
  async runAll(queue: QueuedStatement[]): Promise<void> {
    try {
      await this.run(queue);
    } catch (error) {
      for (const statement of queue) endStatement(statement, { error });
      throw error;
    }
  }

  /** Throws a `ClosedError` if the connection is lost. */
  refuseIfLost(): void {
    if (this.state === "lost") {
      throw new ClosedError(
        "The transaction's connection was lost; nothing of it is kept and nothing more can run in it",
      );
    }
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
      throw new UnavailableError(
        `Endpoint "${endpoint.id}" is no longer the primary. The transaction on it was given up: nothing of ` +
          "it is kept",
        { attempts: 1, endpoint: endpoint.id, kind: "unavailable" },
      );
    }
    if (this.#remainingMs <= 0) {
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

  get #remainingMs(): number {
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
  #nextGroup(queue: readonly QueuedStatement[]): QueuedStatement[] {
    const { endpoint, lease } = this.pinned;
    // In a failed transaction the server would skip all but the first. Before BEGIN has its result, a failure is that of
    // the statements that were sent with the login, and they have to stay one group.
    const hasFailed = this.#begin === undefined && lease?.connection.transactionState === "failed";
    const isAble = endpoint?.connector.runsSteps === true &&
      lease?.connection.runSteps !== undefined && !hasFailed;
    const group = isAble && queue.length > 1 ? this.#stepsOf(queue) : [];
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

  #trace(statement: QueuedStatement): void {
    const { client } = this.#scope;
    const describe = () => statementOf(client, statement.call.text);
    statement.trace ??= beginTrace(client, describe, this.#call.trace);
  }

  async #send(group: readonly QueuedStatement[]): Promise<JudgedSteps | undefined> {
    const endpoint = this.#endpointOrThrow();
    const [first, ...others] = group.map((statement) => this.#callOf(statement));
    if (first === undefined) return undefined;
    return judgeSteps(this.#scope, await sendSteps(this.#scope, endpoint, [first, ...others]));
  }

  #callOf({ call, isCommit = false, trace }: QueuedStatement): PinnedCall {
    const { readOnly, safety = "write", signal, hasIdempotencyKey = false } = this.#call;
    const keepsNothing = readOnly && safety === "read";
    const remainingMs = this.#remainingMs;
    return {
      ...call,
      trace,
      settings: this.#call.settings,
      pinnedConnection: this.pinned,
      intent: !isCommit ? undefined : keepsNothing ? "read" : readOnly ? undefined : "write",
      idempotent: !isCommit || safety !== "write",
      mayCommit: isCommit && !keepsNothing,
      hasIdempotencyKey,
      timeoutMs: Math.min(call.timeoutMs ?? remainingMs, remainingMs),
      signal: call.signal ?? signal,
      readOnly,
      because: "it belongs to a transaction",
    };
  }

  #errorOf(statement: QueuedStatement | undefined, error: unknown, isKnown: boolean): unknown {
    const { endpoint, lease } = this.pinned;
    if (statement === undefined || endpoint === undefined) return error;
    // A statement that failed may have taken a lock or prepared a statement: those outlast the rollback.
    this.pinned.tainted ||= this.#planOf(statement).classification.leavesState;
    let told = error;
    if (lease === undefined && isHoldfastError(error)) {
      this.state = "lost";
      if (this.#callOf(statement).mayCommit === true) return error;
      told = error instanceof DeadlineError
        ? tooLate(this.#call.timeoutMs, { attempts: 1, endpoint: endpoint.id })
        : transactionLost(endpoint, error);
    }
    return isKnown && statement.toError !== undefined ? statement.toError(told) : told;
  }

  get #beginTexts(): readonly [string, ...string[]] {
    const call = this.#call;
    const readOnly = call.readOnly || call.isSecondCopy === true;
    return beginTexts(this.#scope.client.dialect, { ...call, readOnly });
  }

  #beginStatement(): QueuedStatement {
    const statement = { call: { text: this.#beginTexts[0], params: [], isControl: true } };
    this.#trace(statement);
    return statement;
  }

  /** BEGIN itself can be repeated. Its intent selects the endpoint for all statements that follow. */
  #beginCall(begin: QueuedStatement): PinnedCall {
    const { readOnly, preference, bookmark } = this.#call;
    return { ...this.#callOf(begin), intent: readOnly ? "read" : "write", preference, bookmark };
  }

  /** Selects an endpoint and a connection for a BEGIN, with all retries. */
  async #route(
    begin: QueuedStatement,
    run = (): Promise<unknown> => query(this.#scope, this.#beginCall(begin)),
  ): Promise<void> {
    try {
      await (begin.trace === undefined ? run() : inTrace(begin.trace, run));
    } catch (error) {
      endStatement(begin, { error });
      throw error;
    }
  }

  /** Sends BEGIN by itself, on any suitable connection. */
  async #beginAnew(): Promise<void> {
    const begin = this.#beginStatement();
    await this.#route(begin);
    endStatement(begin);
    for (const text of this.#beginTexts.slice(1)) {
      // MySQL: the first statement may have set the isolation level for the whole session, which is not used again.
      this.pinned.tainted = true;
      try {
        await this.run([{ call: { text, params: [], isControl: true } }]);
      } catch (error) {
        this.release();
        throw error;
      }
    }
  }

  #isOnReadOnly(): Promise<boolean> {
    return isBegunOnReadOnly(this.#scope, this.#call, this.pinned, this.#remainingMs);
  }

  /** Leaves a transaction that was begun on a read-only session, and begins another one. */
  async #beginElsewhere(): Promise<void> {
    const { endpoint, lease } = this.pinned;
    if (this.state !== "open") return;
    if (endpoint !== undefined && lease !== undefined) {
      const rollback = { call: { text: "rollback", params: [], isControl: true } };
      this.#trace(rollback);
      const failure = await sendSteps(this.#scope, endpoint, [this.#callOf(rollback)])
        .then((sent) => judgeSteps(this.#scope, sent).failed, (error: unknown) => ({ error }));
      endStatement(rollback, failure);
      this.pinned.tainted ||= failure !== undefined;
    }
    this.#giveBack("release");
    await this.#beginAnew();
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
    let judged: JudgedSteps | undefined;
    try {
      const steps = group.every((statement) => this.#isStep(statement)) ? group : [];
      judged = await this.#beginWith(endpoint, begin, steps);
    } catch (error) {
      endStatement(begin, { error });
      this.beginFailure = { error };
      this.destroy();
      throw error;
    }
    // The transaction was given up while it waited for another connection.
    if (this.state === "lost") this.destroy();
    return judged;
  }

  async #beginWith(
    endpoint: HealthEndpoint,
    begin: QueuedStatement,
    group: readonly QueuedStatement[],
  ): Promise<JudgedSteps | undefined> {
    if (this.#isReplaced(endpoint)) {
      this.#giveBack("destroy");
      await this.#route(begin);
    } else {
      const calls = group.map((statement) => this.#callOf(statement));
      const all = [this.#beginCall(begin), ...calls] as const;
      const sent = await sendSteps(this.#scope, endpoint, all, this.#ahead);
      const { failed, steps: [first] } = sent;
      if (failed?.at === 0 && first !== undefined && this.state === "open") {
        this.#giveBack(isBehind(failed.thrown) ? "release" : "destroy");
        await this.#route(begin, () => retryQuery(first.operation, endpoint, failed.thrown));
      } else {
        const isOver = group[(failed?.at ?? sent.steps.length - 1) - 1]?.isCommit === true;
        const isOnReadOnly = !isOver && await this.#isOnReadOnly();
        const judged = isOnReadOnly ? undefined : judgeSteps(this.#scope, sent);
        if (judged?.failed?.at === 0) throw judged.failed.error;
        endStatement(begin);
        if (isOnReadOnly) await this.#beginElsewhere();
        return judged && withoutFirst(judged);
      }
    }
    endStatement(begin);
    if (await this.#isOnReadOnly()) await this.#beginElsewhere();
    return undefined;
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

function withoutFirst({ results, failed }: JudgedSteps): JudgedSteps {
  return { results: results.slice(1), ...(failed && { failed: { ...failed, at: failed.at - 1 } }) };
}
