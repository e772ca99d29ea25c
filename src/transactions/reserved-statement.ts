/**
 * One statement on a reserved connection. If it fails, an open transaction decides whether anything was kept. After a
 * commit, the session is notified, so that its later reads see the writes.
 *
 * @module
 */

import { DeadlineError, isHoldfastError, UsageError } from "../errors.ts";
import { isDuplicate } from "../outcomes/duplicate.ts";
import type { TransactionState } from "../ports/connector.ts";
import { commitsItself, commitsOpen } from "../statement/implicit-commit.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import {
  isReplacedPrimary,
  type PinnedCall,
  type PinnedResult,
  transactionLost,
} from "./pinned-statement.ts";
import { isStep, mayDeferBegin, runsSteps, Steps } from "./steps.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { beginTrace, endTrace, statementOf } from "../observability/trace.ts";
import type { ReserveTerms } from "../call/take-connection.ts";
import type { PinnedConnection } from "../call/state.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import { isBehind } from "../sessions/wait-for-position.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { lendingOf } from "../health/detect-pooler.ts";
import type { Lease } from "../pool/lease.ts";
import { declaredId } from "../model/endpoint.ts";
import { plainBeginCommand } from "./begin.ts";
import { lent, perhapsLent } from "./reserve-loss.ts";

/** A statement for a reserved connection. */
export type ReservedCall = Omit<InsideCall, "isControl"> & {
  readonly isScript?: boolean;
  /** The session has no state that the caller needs: as for a first statement, another connection may take its place. */
  readonly mayMove?: boolean;
  /** If it is a plain BEGIN, it may be answered at once and sent with the next statement. */
  readonly mayDefer?: boolean;
};

/** Runs statements on the pinned connection, and remembers whether the open transaction has written. */
export class ReservedRun {
  /** A BEGIN that its caller takes for done, until the server has answered it. */
  begin: ReservedCall | undefined;
  readonly #scope: SessionScope;
  readonly #terms: ReserveTerms;
  readonly #pinned: PinnedConnection;
  #hasWritten = false;

  constructor(scope: SessionScope, terms: ReserveTerms, pinned: PinnedConnection) {
    this.#scope = scope;
    this.#terms = terms;
    this.#pinned = pinned;
  }

  /** The last state that the database reported; `idle` also for connectors that report none. */
  get state(): TransactionState {
    if (this.begin !== undefined && this.#pinned.lease !== undefined) return "open";
    const { transactionState, inTransaction } = this.#pinned.lease?.connection ?? {};
    return transactionState ?? (inTransaction === true ? "open" : "idle");
  }

  /** Whether the statement can be sent together with a BEGIN. A simple query takes a round trip of its own. */
  isStep({ text, isScript, native }: ReservedCall): boolean {
    const { client } = this.#scope;
    return isScript !== true && native?.protocol !== "simple" &&
      isStep(planFor(client.plans, text, client.dialect));
  }

  /** Answers a BEGIN without sending it, if it can go with the next statement. */
  deferBegin<R>(call: ReservedCall, mayMove: boolean): PinnedResult<R> | undefined {
    const { endpoint, lease } = this.#pinned;
    if (call.mayDefer !== true || endpoint === undefined || lease === undefined) return undefined;
    const { onPrimary } = this.#terms;
    const command = plainBeginCommand(call.text, onPrimary && endpoint.member.role !== "replica");
    const mayDefer = command !== undefined && mayMove && call.params.length === 0 &&
      this.state === "idle" && call.signal?.aborted !== true &&
      runsSteps(this.#scope) && mayDeferBegin(endpoint, lease.connection) &&
      !isReplacedPrimary(this.#scope.client, endpoint);
    if (!mayDefer) return undefined;
    this.begin = { ...call, mayMove };
    const answer = { rows: [], fields: [], rowsAffected: 0, command };
    return {
      ...answer,
      kind: "command",
      servedBy: declaredId(endpoint.id),
      attempts: 1,
      elapsedMs: 0,
    };
  }

  /** Whether session state stays with its connection. Only outside a transaction. */
  async keepsSession(): Promise<boolean> {
    const { endpoint, lease } = this.#pinned;
    return !endpoint || !lease ||
      await lendingOf(this.#scope, endpoint, lease.connection) === "kept";
  }

  /** Throws if a pooler would not keep the session state that the statement leaves. */
  async refuseLoss(
    endpoint: HealthEndpoint,
    lease: Lease,
    plan: Plan,
    call: ReservedCall,
  ): Promise<void> {
    const isLost = this.state === "idle" && plan.loss !== undefined &&
      !(call.native !== undefined && endsWithItself(plan));
    const loss = isLost ? plan.loss : undefined;
    if (loss !== undefined) {
      const lending = await lendingOf(this.#scope, endpoint, lease.connection);
      if (lending !== "kept") {
        const message = lending === "lent" ? lent(endpoint, loss) : perhapsLent(endpoint, loss);
        throw new UsageError(message, { endpoint: endpoint.id });
      }
    }
  }

  /** Runs a statement. Rejects with the caller's error; `pinnedConnection.lease` is `undefined` then if the connection is lost. */
  async run<R>(endpoint: HealthEndpoint, call: ReservedCall): Promise<PinnedResult<R>> {
    const { client } = this.#scope;
    const pinnedConnection = this.#pinned;
    const plan = planFor(client.plans, call.text, client.dialect);
    const isInside = this.state !== "idle";
    const mayCommit = commits(client, plan, isInside);
    pinnedConnection.commits = !isInside || mayCommit;
    // A lost connection does no harm to a BEGIN, a ROLLBACK or a statement in an open transaction: nothing of it is kept.
    const isControl = plan.classification.intent === "transaction";
    // Behind a pooler each transaction may reach another replica.
    const mayChangeServer = pinnedConnection.lease?.connection.isPooled === true &&
      (!isInside || this.begin !== undefined);
    try {
      const result = await this.#send<R>(endpoint, {
        ...call,
        pinnedConnection,
        isControl: true,
        bookmark: mayChangeServer ? this.#terms.bookmark : undefined,
        idempotent: !mayCommit && (isInside || isControl),
        signal: call.signal ?? this.#terms.signal,
        settings: call.settings ?? this.#terms.settings,
        readOnly: !this.#terms.onPrimary,
        because: call.transfer === undefined
          ? "it belongs to a reserved connection"
          : "its stream or COPY had begun",
      });
      this.#note(plan, result.command);
      return result;
    } catch (error) {
      if (!isHoldfastError(error)) throw error;
      if (error.executed !== "no") this.#terms.written(error.executed === "unknown");
      else if (isDuplicate(error)) this.#terms.written(false);
      const isUndone = pinnedConnection.lease === undefined && isInside && !mayCommit;
      throw isUndone && !(error instanceof DeadlineError)
        ? transactionLost(endpoint, error)
        : error;
    }
  }

  /** Sends the statement, behind the BEGIN that has waited for it. */
  async #send<R>(endpoint: HealthEndpoint, call: PinnedCall): Promise<PinnedResult<R>> {
    const scope = this.#scope;
    const { begin } = this;
    const calls: [PinnedCall, ...PinnedCall[]] = [call];
    if (begin !== undefined) {
      const describe = () => statementOf(scope.client, begin);
      const trace = beginTrace(scope.client, describe, undefined);
      const native = call.native && { ...call.native, protocol: "unnamed" as const };
      calls.unshift({ ...call, text: begin.text, params: [], trace, ...(native && { native }) });
    }
    let failure: { readonly error: unknown } | undefined;
    try {
      const steps = new Steps(scope, endpoint, calls);
      await steps.send();
      if (isBehind(steps.failed?.thrown)) throw steps.failed.thrown;
      const { results, failed } = steps.judge();
      if (failed?.at !== 0) this.begin = undefined;
      if (failed !== undefined) throw failed.error;
      const result = results[calls.length - 1] as PinnedResult<R> | undefined;
      // Without a result the statement was refused before it was sent, which now throws.
      if (result !== undefined) return result;
    } catch (error) {
      if (this.begin !== undefined) failure = { error };
      throw error;
    } finally {
      const { trace } = calls[0];
      if (begin !== undefined && trace !== undefined) endTrace(trace, failure);
    }
    return await this.#send(endpoint, call);
  }

  /** Notifies the session of a commit: its later reads have to see the writes. */
  #note({ classification: { intent, callsUnknown } }: Plan, command: string | undefined): void {
    const { transactionState, inTransaction } = this.#pinned.lease?.connection ?? {};
    const isTold = transactionState !== undefined || inTransaction !== undefined;
    this.#hasWritten ||= intent === "read"
      ? callsUnknown === true && this.#terms.onPrimary
      : intent !== "transaction" || !isTold;
    if (!this.#hasWritten || this.state !== "idle") return;
    this.#hasWritten = false;
    if (command !== "ROLLBACK") this.#terms.written(false);
  }
}

/** Such as a lone `set local`: with `pg` it has no effect, and is no error. */
function endsWithItself({ left, session = [] }: Plan): boolean {
  return left === undefined && session.every(({ reads }) => reads === undefined);
}

/** Whether a text may commit what a transaction has done so far. In doubt it may. */
function commits(
  client: SessionClient,
  { text, classification }: Plan,
  isInside: boolean,
): boolean {
  const { intent, statements } = classification;
  if (isInside && commitsOpen(client.dialect, text, classification)) return true;
  if (intent === "transaction") return statements > 1 || COMMITS.test(text);
  return intent === "unknown" || commitsItself(client.dialect, text, classification);
}

const COMMITS = /^(?:\s|--.*\n|\/\*[^*]*\*\/)*(?:commit|end|prepare|xa)\b/i;
