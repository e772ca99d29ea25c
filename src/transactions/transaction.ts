/**
 * An open transaction: its statements, savepoints, commit and rollback, all on one pinned connection.
 *
 * BEGIN is retried like a read, because nothing was done yet. After that no statement is retried on its own: another
 * connection would not have what the transaction did before. Running the whole transaction again
 * (`retry-transaction.ts`) needs the caller's permission, because what its function did outside the database cannot be
 * undone.
 *
 * @module
 */

import {
  AbortedError,
  ClosedError,
  DeadlineError,
  type ErrorFacts,
  type HoldfastError,
  isHoldfastError,
  UnavailableError,
  UsageError,
} from "../errors.ts";
import type { Bookmark } from "../model/place.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { Result, Row } from "../model/result.ts";
import type { Trace, TracedCall } from "../model/trace.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import { isReplacedPrimary, runPinned, transactionLost } from "./pinned-statement.ts";
import type { PinnedConnection } from "../call/operation.ts";
import { statementOf, traced } from "../observability/trace.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { endLocks } from "../call/end-locks.ts";
import type { Classification } from "../model/statement.ts";
import { planFor } from "../statement/statement-cache.ts";
import type { Scope } from "./rules/savepoint-scope.ts";
import { Savepoints } from "./savepoints.ts";
import { SessionUseInTransaction } from "./session-use.ts";

/** The options of a transaction, after they were checked. */
export interface TransactionCall extends TransactionTerms {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly preference: ReadPreference | undefined;
  /** The position that a replica has to have replayed for a read-only transaction. */
  readonly bookmark: Bookmark | undefined;
  /** How often the caller's function may run. */
  readonly attempts: number;
  /** It carries an idempotency key: whether it was committed can be found out later. */
  readonly hasIdempotencyKey?: boolean;
  readonly trace?: Trace | undefined;
}

/** The transaction that the caller's function works with. */
export class OpenTransaction {
  readonly client: SessionClient;
  readonly #scope: SessionScope;
  readonly #pinned: PinnedConnection;
  readonly #timeoutMs: number;
  readonly #deadlineAt: number;
  readonly #signal: AbortSignal | undefined;
  readonly #call: TransactionCall;
  #state: "open" | "over" | "lost" = "open";
  #savepoints: Savepoints | undefined;
  readonly #session: SessionUseInTransaction;
  /** The last statement that was asked for: the protocol runs one at a time. */
  #lastStatement: Promise<unknown> = Promise.resolve();

  constructor(
    scope: SessionScope,
    pinned: PinnedConnection,
    call: TransactionCall,
    deadlineAt: number,
  ) {
    this.client = scope.client;
    this.#scope = scope;
    this.#pinned = pinned;
    this.#timeoutMs = call.timeoutMs;
    this.#deadlineAt = deadlineAt;
    this.#signal = call.signal;
    this.#call = call;
    this.#session = new SessionUseInTransaction(scope.client);
  }

  /** The endpoint that the transaction runs on. */
  get endpoint(): string | undefined {
    return this.#pinned.endpoint?.id;
  }

  /** Runs a further statement that is part of the beginning (MySQL needs two). */
  async begin(text: string): Promise<void> {
    // The first one may have set the isolation level for the whole session: the connection is not used again.
    this.#pinned.tainted = true;
    try {
      await this.#runNow({ text, params: [], isControl: true });
    } catch (error) {
      this.#releaseConnection();
      throw error;
    }
  }

  /**
   * Runs one statement, after those already asked for.
   *
   * @param handle the savepoint through whose handle it was asked for
   */
  run<R = Row>(call: InsideCall, handle?: Scope): Promise<Result<R>> {
    const send = (): Promise<Result<R>> => {
      this.#session.note(call.text);
      return this.#runNow<R>(call);
    };
    if (this.#savepoints === undefined) return this.#inTurn(send);
    const { intent, callsUnknown } = this.#classify(call.text);
    return this.#savepoints.statement(handle, intent !== "read" || callsUnknown === true, send);
  }

  /** Runs `work` under a savepoint; when it throws, only what it did is undone. */
  savepoint<T>(work: (scope: Scope) => Promise<T>, handle?: Scope): Promise<T> {
    this.#savepoints ??= new Savepoints({
      clock: this.client.runtime.clock,
      context: this.client.runtime.asyncLocal?.(),
      inTurn: (task) => this.#inTurn(task),
      last: () => this.#lastStatement,
      send: (text) => this.#runNow({ text, params: [] }),
      isOpen: () => this.#state === "open",
    });
    return this.#savepoints.run(handle, work);
  }

  /** Runs the caller's function, and waits for the savepoints that it did not await: half of one must not be committed. */
  async complete<T>(work: (open: OpenTransaction) => Promise<T>): Promise<T> {
    const value = await work(this);
    if (this.#savepoints !== undefined) await this.#savepoints.ended();
    return value;
  }

  /** Commits. If the connection is lost now, the outcome is unknown, unless the transaction is read-only. */
  async commit(): Promise<void> {
    await this.#lastStatement;
    const refusal = this.#session.refusal() ?? this.#savepoints?.refusal();
    if (refusal !== undefined) {
      await this.rollback();
      throw refusal;
    }
    let outcome: Result & { readonly command?: string };
    try {
      outcome = await this.#runNow({ text: "commit", params: [], isControl: true }, "commit");
    } catch (error) {
      // If the signal had fired before COMMIT was sent, the transaction is still open on the connection.
      this.#pinned.tainted = true;
      throw error;
    } finally {
      if (this.#session.hasLocked) await this.#endLocks();
      this.#releaseConnection();
    }
    // PostgreSQL answers ROLLBACK, and no error, to the COMMIT of a transaction in which a statement failed.
    if (outcome.command === "ROLLBACK") {
      throw new UsageError(
        "The transaction was rolled back, not committed: a statement in it had failed, and the " +
          "error was not thrown on. Use savepoint() around what may fail",
      );
    }
  }

  /** Rolls back. Never rejects: the caller gets the error that led to the rollback. */
  async rollback(): Promise<void> {
    await this.#lastStatement;
    if (this.#state !== "open") return this.#releaseConnection();
    try {
      await this.#runNow({ text: "rollback", params: [], isControl: true });
    } catch {
      this.#pinned.tainted = true;
    }
    if (this.#session.hasLocked) await this.#endLocks();
    this.#releaseConnection();
  }

  /** Ends the transaction while the caller's function still runs: the connection is closed, so nothing is kept. */
  giveUp(how: "late" | "aborted" | "closed"): HoldfastError {
    const { endpoint } = this.#pinned;
    this.#destroyConnection();
    const facts: ErrorFacts = {
      attempts: 1,
      ...(endpoint === undefined ? {} : { endpoint: endpoint.id }),
    };
    switch (how) {
      case "late":
        return tooLate(this.#timeoutMs, facts);
      case "aborted":
        return new AbortedError(
          "The caller's signal fired during the transaction; nothing of it is kept",
          { ...facts, cause: this.#signal?.reason },
        );
      case "closed":
        return new ClosedError(
          "This holdfast was closed during the transaction; nothing of it is kept",
          facts,
        );
      default:
        return how satisfies never;
    }
  }

  #inTurn<T>(task: () => Promise<T>): Promise<T> {
    const turn = this.#lastStatement.then(task);
    // The next statement waits for the end of this one, also if this one fails.
    this.#lastStatement = turn.then(noop, noop);
    return turn;
  }

  #classify(text: string): Classification {
    return planFor(this.client.plans, text, this.client.dialect).classification;
  }

  async #endLocks(): Promise<void> {
    const { endpoint, lease } = this.#pinned;
    if (this.#state === "open") this.#state = "over";
    if (endpoint === undefined || lease === undefined) return;
    await endLocks(this.#scope, endpoint, lease.connection);
  }

  #runNow<R>(
    call: InsideCall,
    step: "statement" | "commit" = "statement",
  ): Promise<Result<R> & { readonly command?: string }> {
    const describe = (): TracedCall => statementOf(this.client, call.text);
    return traced(this.client, describe, this.#call.trace, (trace) => {
      return this.#runOne<R>({ ...call, trace }, step);
    });
  }

  async #runOne<R>(
    call: InsideCall,
    step: "statement" | "commit",
  ): Promise<Result<R> & { readonly command?: string }> {
    const endpoint = this.#endpointOrThrow();
    if (!this.#call.readOnly && isReplacedPrimary(this.client, endpoint)) {
      this.#destroyConnection();
      throw new UnavailableError(
        `Endpoint "${endpoint.id}" is no longer the primary. The transaction on it was given up: nothing of ` +
          "it is kept",
        { attempts: 1, endpoint: endpoint.id, kind: "unavailable" },
      );
    }
    const remaining = this.#deadlineAt - this.client.runtime.clock.now();
    if (remaining <= 0) {
      this.#destroyConnection();
      throw tooLate(this.#timeoutMs, { attempts: 1, endpoint: endpoint.id });
    }
    try {
      return await runPinned<R>(this.#scope, endpoint, {
        ...call,
        pinnedConnection: this.#pinned,
        intent: step === "commit" && !this.#call.readOnly ? "write" : undefined,
        idempotent: step !== "commit",
        hasIdempotencyKey: this.#call.hasIdempotencyKey === true,
        timeoutMs: Math.min(call.timeoutMs ?? remaining, remaining),
        signal: call.signal ?? this.#signal,
        readOnly: this.#call.readOnly,
        because: "it belongs to a transaction",
      });
    } catch (error) {
      // A statement that failed may have taken a lock or prepared a statement: those outlast the rollback.
      this.#pinned.tainted ||= this.#classify(call.text).leavesState;
      if (this.#pinned.lease !== undefined || !isHoldfastError(error)) throw error;
      this.#state = "lost";
      if (step === "commit") throw error;
      if (error instanceof DeadlineError) {
        throw tooLate(this.#timeoutMs, { attempts: 1, endpoint: endpoint.id });
      }
      throw transactionLost(endpoint, error);
    }
  }

  #endpointOrThrow(): HealthEndpoint {
    if (this.#state === "lost") {
      throw new ClosedError(
        "The transaction's connection was lost; nothing of it is kept and nothing more can run in it",
      );
    }
    const { endpoint, lease } = this.#pinned;
    if (this.#state === "over" || endpoint === undefined || lease === undefined) {
      throw new ClosedError("The transaction is over: its handle must not be used after its end");
    }
    return endpoint;
  }

  #destroyConnection(): void {
    this.#state = "lost";
    const { endpoint, lease } = this.#pinned;
    this.#pinned.lease = undefined;
    if (endpoint !== undefined && lease !== undefined) {
      this.#scope.poolOf(endpoint).destroy(lease, "transaction lost");
    }
  }

  #releaseConnection(): void {
    if (this.#state === "open") this.#state = "over";
    const { endpoint, lease, tainted } = this.#pinned;
    this.#pinned.lease = undefined;
    if (endpoint !== undefined && lease !== undefined) {
      this.#scope.poolOf(endpoint).release(lease, !tainted, this.client.runtime.clock.now());
    }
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

function noop(): void {}
