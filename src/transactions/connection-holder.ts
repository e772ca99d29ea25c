/**
 * The holder of a pinned connection: of a transaction, and of a reservation, on which streams and `holdfast/pg` run. It
 * takes the connection by the path of a call, and `steps.ts` sends what runs on it. A statement has one attempt:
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
import type { Isolate, Operation, PinnedConnection } from "../call/state.ts";
import { UsageError } from "../errors.ts";
import { knownLending } from "../health/detect-pooler.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { declaredId } from "../model/endpoint.ts";
import type { Result } from "../model/result.ts";
import type { ExclusiveUse } from "../model/transfer.ts";
import { beginTrace, statementOf } from "../observability/trace.ts";
import { LeaseHolder } from "../pool/lease-holder.ts";
import type { Pool } from "../pool/pool.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { isReplacedPrimary } from "./pinned-statement.ts";
import type { QueuedStatement } from "./queued-statement.ts";

/** What applies to all statements on the connection. */
type HolderTerms = Pick<
  Call,
  | "preference"
  | "bookmark"
  | "signal"
  | "settings"
  | "comment"
  | "isolate"
  | "hasIdempotencyKey"
  | "trace"
>;

/** For the fields without a comment see `PinnedConnection`. */
export abstract class ConnectionHolder<Terms extends HolderTerms = HolderTerms> extends LeaseHolder
  implements PinnedConnection {
  readonly scope: SessionScope;
  readonly client: SessionClient;
  readonly terms: Terms;
  readonly needsPrimary: boolean;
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
  /** A BEGIN that its caller takes for done, until the server has answered it. */
  begin: QueuedStatement | undefined;
  /** Why the open transaction has failed without the server's knowledge (`refused-statement.ts`). */
  refused: { readonly error: unknown } | undefined;

  constructor(scope: SessionScope, terms: Terms, needsPrimary: boolean, clearsAll: boolean) {
    super(scope.client.runtime.clock, clearsAll);
    this.scope = scope;
    this.client = scope.client;
    this.terms = terms;
    this.needsPrimary = needsPrimary;
  }

  /** Whether a transaction is open, and has not failed. */
  protected abstract get isCommittable(): boolean;

  /** Whether a pooler's server session may have to be read before the first request. */
  protected abstract get readsSession(): boolean;

  abstract mayStartAgain(): boolean;

  /** Puts another connection in the place of the pinned one. */
  abstract replaceConnection(leftMs: () => number): Promise<void>;

  /** Closes the connection after an error: no statement may run any more. */
  abstract lose(error: unknown): void;

  /** Why a statement has no further attempt, for its error's message. */
  abstract whyNoRetry(isTransfer: boolean): string;

  /** Records what a statement that is being sent leaves in the session. Locks and prepared statements outlast its failure. */
  abstract noteState(plan: Plan): void;

  protected get pool(): Pool {
    return this.scope.poolOf(this.endpoint as HealthEndpoint);
  }

  protected override get keepsSession(): boolean {
    const { endpoint, connection } = this;
    return !!endpoint && !!connection && knownLending(endpoint, connection) === "kept";
  }

  get endpointId(): string | undefined {
    return this.endpoint ? declaredId(this.endpoint.id) : undefined;
  }

  planOf(call: InsideCall): Plan {
    return call.plan ??= planFor(this.client.plans, call.text, this.client.dialect);
  }

  /** Why the caller may not add a statement now. */
  refusal(): UsageError | undefined {
    return this.exclusiveUse ? new UsageError(this.exclusiveUse.refusal) : this.otherSettings?.();
  }

  /** Records a statement that was not sent because of its values. MySQL continues after a failed statement. */
  noteRefused(error: unknown): void {
    if (this.client.dialect === "postgres" && this.isCommittable) this.refused = { error };
  }

  /** The same for a statement that did not reach the queue: it fails after those that were asked for before it. */
  noteRefusedInTurn(error: unknown): void {
    this.lastTurn = this.lastTurn.then(() => this.noteRefused(error));
  }

  /** A statement that can be repeated, and selects the endpoint for all that follow. */
  protected first(call: InsideCall, preference?: Call["preference"]): QueuedStatement {
    preference ??= this.terms.preference;
    const intent = this.needsPrimary ? "write" : "read";
    return { call, isControl: true, intent, preference, bookmark: this.terms.bookmark };
  }

  /** Runs such a statement by the path of a call. While `isOpening`, that takes a connection and sends nothing. */
  protected take(first: QueuedStatement, timeoutMs: number): Promise<Result> {
    return query(this.scope, this.callOf(first, timeoutMs));
  }

  /**
   * Every field is named, so that all calls have one shape: with more than four, V8 looks each field up in a table.
   *
   * @param next the statement that a deferred BEGIN is sent with, whose caller decides for both
   */
  callOf(
    statement: QueuedStatement,
    timeoutMs: number,
    next?: InsideCall,
  ): Call & Record<Exclude<keyof InsideCall, "isLookup" | "fragment">, unknown> {
    const { terms } = this, { call } = statement;
    const { signal, settings, comment, native, isSecondCopy } = next ?? call;
    return {
      text: call.text,
      plan: call.plan,
      params: call.params,
      options: call.options,
      transfer: call.transfer,
      isScript: call.isScript === true,
      native: next && native ? { ...native, protocol: "unnamed" } : native,
      isSecondCopy,
      settings: settings ?? terms.settings,
      comment: comment ?? terms.comment,
      signal: signal ?? terms.signal,
      timeoutMs,
      isControl: statement.isControl,
      intent: statement.intent,
      preference: statement.preference,
      bookmark: statement.bookmark,
      idempotent: statement.idempotent !== false,
      mayCommit: statement.mayCommit === true,
      trace: statement.trace,
      isolate: terms.isolate ??
        (this.runsCode || this.readsSession ? this.#sendBeforeReset() : undefined),
      hasIdempotencyKey: terms.hasIdempotencyKey === true,
      pinnedConnection: this,
      batch: undefined,
    };
  }

  #sendBeforeReset(): Isolate {
    return (connection, request) => this.sendBeforeReset(connection, request);
  }

  /** Begins the statement's trace, unless it has one. `endStatement` has to follow. */
  protected trace(statement: QueuedStatement | undefined): void {
    const { client, terms } = this;
    if (!statement || client.settings.tracer === undefined) return;
    statement.trace ??= beginTrace(client, () => statementOf(client, statement.call), terms.trace);
  }

  /** Whether what it commits now would be lost in a failover. */
  protected isReplaced(endpoint: HealthEndpoint): boolean {
    return this.needsPrimary && isReplacedPrimary(this.client, endpoint);
  }
}
