/**
 * The holder of a pinned connection: of a transaction, and of a reservation, on which streams and `holdfast/pg` run. It
 * takes the connection by the path of a call, and sends every statement that runs on it. A statement has one attempt:
 * another connection would not have what was done before.
 *
 * A BEGIN may be deferred, and is then sent with the next statements. If it fails, or finds a read-only server, the
 * transaction or reservation does what it does for a BEGIN that went alone, and sends the statements again before their
 * callers have heard of them.
 *
 * @module
 */

import type { Call, InsideCall } from "../call/prepare-operation.ts";
import { query } from "../call/query.ts";
import type { Break } from "../call/retry/crashes.ts";
import type { Operation, PinnedConnection } from "../call/state.ts";
import { UsageError } from "../errors.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { declaredId } from "../model/endpoint.ts";
import type { Result } from "../model/result.ts";
import type { ExclusiveUse } from "../model/transfer.ts";
import { beginTrace, statementOf } from "../observability/trace.ts";
import { LeaseHolder } from "../pool/lease-holder.ts";
import type { Pool } from "../pool/pool.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import { isBehind } from "../sessions/wait-for-position.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { isBegunOnReadOnly } from "./begin.ts";
import { isReplacedPrimary } from "./pinned-statement.ts";
import { endStatement, type QueuedStatement } from "./queued-statement.ts";
import { type JudgedSteps, type SentAhead, Steps } from "./steps.ts";

/** What applies to all statements on the connection. */
type HolderTerms = Pick<
  Call,
  "preference" | "bookmark" | "signal" | "settings" | "isolate" | "hasIdempotencyKey" | "trace"
>;

/** For the fields without a comment see `PinnedConnection`. */
export abstract class ConnectionHolder<Terms extends HolderTerms = HolderTerms> extends LeaseHolder
  implements PinnedConnection {
  declare readonly scope: SessionScope;
  declare readonly client: SessionClient;
  declare readonly terms: Terms;
  declare readonly needsPrimary: boolean;
  endpoint: HealthEndpoint | undefined;
  writes: boolean | undefined;
  isOpening = false;
  commits = false;
  onLogin: PinnedConnection["onLogin"];
  breaks: Break[] | undefined;
  routedAs: Operation | undefined;
  exclusiveUse: ExclusiveUse | undefined;
  /** The error of a statement whose caller has other settings. */
  otherSettings: (() => UsageError | undefined) | undefined;
  /** The end of the last turn that was asked for. Never rejects. */
  lastTurn: Promise<unknown> = Promise.resolve();
  protected openTurns = 0;
  readonly #endTurn = (): number => this.openTurns--;
  /** A BEGIN that its caller takes for done, until the server has answered it. */
  begin: QueuedStatement | undefined;

  constructor(scope: SessionScope, terms: Terms, needsPrimary: boolean) {
    super(scope.client.runtime.clock);
    this.scope = scope;
    this.client = scope.client;
    this.terms = terms;
    this.needsPrimary = needsPrimary;
  }

  abstract mayStartAgain(): boolean;

  /** Puts another connection in the place of the pinned one. */
  abstract replaceConnection(leftMs: () => number): Promise<void>;

  /** Closes the connection after an error: no statement may run any more. */
  abstract lose(error: unknown): void;

  /** Why a statement has no further attempt, for its error's message. */
  protected abstract whyNoRetry(isTransfer: boolean): string;

  /** Records what a statement that is being sent leaves in the session. Locks and prepared statements outlast its failure. */
  protected abstract noteState(plan: Plan): void;

  protected get pool(): Pool {
    return this.scope.poolOf(this.endpoint as HealthEndpoint);
  }

  get endpointId(): string | undefined {
    return this.endpoint && declaredId(this.endpoint.id);
  }

  planOf({ text }: InsideCall): Plan {
    return planFor(this.client.plans, text, this.client.dialect);
  }

  /** Why the caller may not add a statement now. */
  refusal(): UsageError | undefined {
    return this.exclusiveUse ? new UsageError(this.exclusiveUse.refusal) : this.otherSettings?.();
  }

  /** Runs `task` after all that was asked for before, also if that fails. The caller of `wrap` goes on before the next task. */
  inTurn<T>(task: () => T | Promise<T>, wrap?: (turn: Promise<T>) => Promise<T>): Promise<T> {
    const turn = this.lastTurn.then(task);
    const result = wrap?.(turn) ?? turn;
    this.openTurns++;
    this.lastTurn = turn.then(this.#endTurn, this.#endTurn);
    return result;
  }

  /** A statement that can be repeated, and selects the endpoint for all that follow. */
  protected first(call: InsideCall, preference?: Call["preference"]): QueuedStatement {
    preference ??= this.terms.preference;
    const intent = this.needsPrimary ? "write" : "read";
    return { call, isControl: true, intent, preference, bookmark: this.terms.bookmark };
  }

  /** Takes a connection for such a statement, and sends nothing. Rejects as a call does that gets no connection. */
  protected async take(first: QueuedStatement, timeoutMs: number): Promise<void> {
    this.isOpening = true;
    try {
      await query(this.scope, this.callOf(first, timeoutMs));
    } finally {
      this.isOpening = false;
    }
  }

  /** Where there is a doubt about the endpoint or the session, BEGIN goes first and settles it. */
  protected get mayDeferBegin(): boolean {
    const { endpoint, connection } = this;
    return connection?.runSteps !== undefined && connection.usable &&
      connection.onlyReads !== true && endpoint?.circuit.phase === "closed" &&
      endpoint.refusesWritesSince === undefined;
  }

  /**
   * Whether a statement may be sent together with others. Session state is checked, and cleared, for one statement at a
   * time, and a simple query takes a round trip of its own.
   */
  protected isStep(call: InsideCall): boolean {
    if (call.isScript || call.native?.protocol === "simple") return false;
    if ((call.transfer?.kind ?? "open") !== "open") return false;
    const { classification, control } = this.planOf(call);
    const { statements, leavesState, intent, queryType } = classification;
    return statements === 1 && !leavesState && intent !== "unknown" && queryType !== "procedure" &&
      queryType !== "copy" && control?.movesBoundary !== true;
  }

  /** Sends statements in one round trip, behind the deferred BEGIN. Throws if the first is refused unsent; never rejects. */
  protected send(
    group: readonly QueuedStatement[],
    timeoutMs: number,
    ahead?: SentAhead,
  ): Promise<Steps> {
    const calls = this.callsOf(group, timeoutMs);
    const steps = new Steps(this.scope, this.endpoint as HealthEndpoint, calls, ahead);
    for (const { plan } of steps.operations) this.noteState(plan);
    return steps.send();
  }

  /** Reports what `send` has sent, and makes the results of its statements. Throws if the deferred BEGIN has failed. */
  protected judge(steps: Steps): JudgedSteps {
    const because = this.whyNoRetry(steps.operations.at(-1)?.transfer !== undefined);
    const judged = steps.judge(this.begin === undefined ? 0 : 1, because);
    if (judged.failed?.at === -1) throw judged.failed.error;
    endStatement(this.begin);
    this.begin = undefined;
    return judged;
  }

  /** Sends and judges one statement. If it rejects because the connection is lost, `lease` is `undefined`. */
  async runOne(statement: QueuedStatement, timeoutMs: number): Promise<Result> {
    const steps = await this.send([statement], timeoutMs);
    if (isBehind(steps.failed?.thrown)) throw steps.failed.thrown;
    const { results, failed } = this.judge(steps);
    if (failed !== undefined) throw failed.error;
    // Without a result only the BEGIN was sent: the statement was refused, which now throws.
    return results[0] ?? await this.runOne(statement, timeoutMs);
  }

  protected callsOf(group: readonly QueuedStatement[], timeoutMs: number): Call[] {
    const calls = this.begin ? [this.callOf(this.begin, timeoutMs, group[0]?.call)] : [];
    for (const statement of group) calls.push(this.callOf(statement, timeoutMs));
    return calls;
  }

  /**
   * Every field is named, so that all calls have one shape: with more than four, V8 looks each field up in a table.
   *
   * @param next the statement that a deferred BEGIN is sent with, whose caller decides for both
   */
  protected callOf(
    statement: QueuedStatement,
    timeoutMs: number,
    next?: InsideCall,
  ): Call & Record<keyof InsideCall, unknown> {
    const { terms } = this, { call } = statement;
    const { signal, settings, native, isSecondCopy } = next ?? call;
    return {
      text: call.text,
      params: call.params,
      options: call.options,
      transfer: call.transfer,
      isScript: call.isScript === true,
      native: next && native ? { ...native, protocol: "unnamed" } : native,
      isSecondCopy,
      settings: settings ?? terms.settings,
      signal: signal ?? terms.signal,
      timeoutMs,
      isControl: statement.isControl,
      intent: statement.intent,
      preference: statement.preference,
      bookmark: statement.bookmark,
      idempotent: statement.idempotent !== false,
      mayCommit: statement.mayCommit === true,
      trace: statement.trace,
      isolate: terms.isolate,
      hasIdempotencyKey: terms.hasIdempotencyKey === true,
      pinnedConnection: this,
      batch: undefined,
    };
  }

  /** Begins the statement's trace, unless it has one. `endStatement` has to follow. */
  protected trace(statement: QueuedStatement | undefined): void {
    const { client, terms } = this;
    if (statement === undefined || client.settings.tracer === undefined) return;
    statement.trace ??= beginTrace(client, () => statementOf(client, statement.call), terms.trace);
  }

  /** Whether what it commits now would be lost in a failover. */
  protected isReplaced(endpoint: HealthEndpoint): boolean {
    return this.needsPrimary && isReplacedPrimary(this.client, endpoint);
  }

  protected isBegunOnReadOnly(leftMs: number): Promise<boolean> {
    return isBegunOnReadOnly(this.scope, this, this.terms.signal, leftMs);
  }
}
