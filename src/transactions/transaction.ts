/**
 * An open transaction: its statements, savepoints, commit and rollback, all on one pinned connection.
 *
 * BEGIN is retried like a read, because nothing was done yet (`transaction-connection.ts`). After that no statement is retried on its own: another
 * connection would not have what the transaction did before. Running the whole transaction again
 * (`retry-transaction.ts`) needs the caller's permission, because what its function did outside the database cannot be
 * undone.
 *
 * @module
 */

import { forCaller } from "../async/caller-stack.ts";
import { PENDING_LIST } from "../async/promise-list.ts";
import {
  AbortedError,
  ClosedError,
  type ErrorFacts,
  type HoldfastError,
  UsageError,
} from "../errors.ts";
import type { Result, Row } from "../model/result.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import { settingsGuard } from "../sessions/session-context.ts";
import { endLocks, namesLock } from "../call/end-locks.ts";
import type { Scope } from "./rules/savepoint-scope.ts";
import { notCommitted } from "./refused-statement.ts";
import { RunningTransaction } from "./running-transaction.ts";
import { Gathering } from "./gathering.ts";
import {
  controlStatement,
  type QueuedStatement,
  type TransactionCall,
} from "./queued-statement.ts";
import { tooLate, type TransactionConnection } from "./transaction-connection.ts";

export type { TransactionCall };

const LISTENS = /^\s*listen\b/i;

/** The transaction that the caller's function works with. */
export class OpenTransaction extends RunningTransaction<TransactionConnection> {
  /** Sees each statement of the caller's function. If it returns an answer, the statement is not sent. */
  intercept: ((call: InsideCall) => Promise<never> | undefined) | undefined;
  /** Whether a statement may have taken a lock of the session. */
  #hasLocked = false;
  #hasWorked = false;
  /** A transaction that only listens is refused: that takes effect with the commit, and then the connection is closed. */
  #listenRefusal: string | undefined;
  #gathering: Gathering | undefined;
  #deferred: QueuedStatement[] = [];

  constructor(connection: TransactionConnection) {
    super(connection, connection);
    connection.otherSettings = settingsGuard(this.client, connection.terms.settings);
  }

  run<R = Row>(call: InsideCall, handle?: Scope): Promise<Result<R>> {
    const refusal = this.connection.refusal();
    if (refusal) return Promise.reject(refusal);
    const answer = this.intercept?.(call);
    if (answer) return answer;
    if (!this.savepoints) return forCaller(this.#gather(call)) as Promise<Result<R>>;
    return this.savepoints.statement(handle, this.mayWrite(call), () => {
      this.#noteSessionUse(call);
      return this.runNow(call) as Promise<Result<R>>;
    });
  }

  /** Adds a statement to those that `flush` or `commit` sends. None of them runs after one that has failed. */
  defer(statement: QueuedStatement): void {
    this.#noteSessionUse(statement.call);
    this.#deferred.push(statement);
  }

  /** Runs the deferred statements. */
  flush(): Promise<void> {
    const queue = this.#deferred.splice(0);
    return this.inTurn(() => this.connection.runAll(queue));
  }

  /** Runs the deferred statements, and commits. If the connection is lost now, the outcome is unknown. */
  commit(): Promise<void> {
    const message = this.connection.exclusiveUse?.commitRefusal;
    if (message !== undefined) {
      return this.rollback().then(() => Promise.reject(new UsageError(message)));
    }
    this.connection.exclusiveUse?.stop();
    return this.inTurn(() => this.#commitNow());
  }

  async #commitNow(): Promise<void> {
    const { connection } = this;
    if (connection.opening) await connection.opening;
    if (connection.beginFailure) throw connection.beginFailure.error;
    const refusal = this.#listenRefusal ?? this.savepoints?.refusal();
    if (refusal !== undefined || connection.refused) {
      const error = refusal === undefined ? notCommitted(connection) : new UsageError(refusal);
      await this.#rollBackNow();
      await this.#end();
      throw error;
    }
    const queue = this.#deferred.splice(0);
    const isUnsent = queue.length === 0 && connection.begin && connection.state === "open";
    // Only `handOver` ends it before its commit.
    if (isUnsent || connection.state === "over") return connection.release();
    let command: string | undefined;
    const { readOnly, safety = "write" } = connection.terms;
    const mayCommit = !(readOnly && safety === "read");
    queue.push({
      call: { text: "commit", params: [] },
      isControl: true,
      intent: !readOnly ? "write" : mayCommit ? undefined : "read",
      idempotent: safety !== "write",
      mayCommit,
      isCommit: true,
      onResult: (result) => command = result.command,
    });
    try {
      await connection.runAll(queue);
    } catch (error) {
      if (queue.length > 1) await this.#rollBackNow();
      // If the signal had fired before COMMIT was sent, the transaction is still open on the connection.
      else connection.noteFailedEnd();
      throw error;
    } finally {
      if (this.#hasLocked) await this.#end();
      else connection.release();
    }
    // PostgreSQL answers ROLLBACK, and no error, to the COMMIT of a transaction in which a statement failed.
    if (command === "ROLLBACK") throw notCommitted(connection);
  }

  /** Rolls back. Never rejects: the caller gets the error that led to the rollback. */
  rollback(): Promise<void> {
    this.connection.exclusiveUse?.stop();
    return this.inTurn(() => this.#rollBackNow().then(() => this.#end()));
  }

  /** Ends the transaction while the caller's function still runs: the connection is closed, which rolls it back. */
  giveUp(how: "late" | "aborted" | "closed"): HoldfastError {
    const { endpoint, terms, undone } = this.connection;
    this.connection.lose();
    const facts: ErrorFacts = { attempts: 1, endpoint: endpoint?.id };
    if (how === "late") {
      const why = this.awaitedLists > 0 ? `. ${PENDING_LIST}` : "";
      return tooLate(terms.timeoutMs, facts, undone + why);
    }
    return how === "aborted"
      ? new AbortedError(
        `The caller's signal fired during the transaction${undone}`,
        { ...facts, cause: terms.signal?.reason },
      )
      : new ClosedError(
        `The client was closed during the transaction${undone}`,
        facts,
      );
  }

  /** Called before each statement. Most texts need no plan here: that of a long one is not cached. */
  #noteSessionUse(call: InsideCall): void {
    this.#hasLocked ||= namesLock(call.text) &&
      this.connection.planOf(call).classification.leavesState;
    if (this.#hasWorked) return;
    this.#listenRefusal = LISTENS.test(call.text)
      ? this.connection.planOf(call).refusal
      : undefined;
    this.#hasWorked = this.#listenRefusal === undefined;
  }

  #gather(call: InsideCall): Promise<Result> {
    const { connection } = this;
    this.#noteSessionUse(call);
    if (!this.#gathering?.isOpen) {
      this.#gathering = new Gathering(connection, connection);
    }
    return this.#gathering.add(call);
  }

  protected runNow(call: InsideCall): Promise<Result> {
    return new Promise((onResult, reject) => {
      this.connection.run([{ call, onResult }]).catch(reject);
    });
  }

  async #rollBackNow(): Promise<void> {
    const { connection } = this;
    if (connection.opening) await connection.opening;
    if (connection.state !== "open" || connection.begin) return;
    try {
      await connection.run([controlStatement("rollback")]);
    } catch {
      connection.noteFailedEnd();
    }
  }

  /** Ends the session's locks, and releases the connection. */
  async #end(): Promise<void> {
    const { connection } = this;
    const { endpoint, lease } = connection;
    if (this.#hasLocked && endpoint && lease) {
      if (connection.state === "open") connection.state = "over";
      await endLocks(connection.scope, endpoint, lease.connection);
    }
    connection.release();
  }
}
