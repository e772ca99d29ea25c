/**
 * A transaction, as the caller's function gets it.
 *
 * @module
 */

import { refuseDetached } from "./dispatch/detached-method.ts";
import { runAwaitingList } from "./transactions/returned-list.ts";
import type { RunningTransaction } from "./transactions/running-transaction.ts";
import { UsageError } from "./errors.ts";
import type { Scope } from "./transactions/rules/savepoint-scope.ts";
import type { Result, Row } from "./model/result.ts";
import { checkedOptions, driverOptions, type StatementOptions } from "./options/call.ts";
import { STATEMENT_KEYS } from "./options/generated/keys.ts";
import { nestedAll, readSql, type Sql } from "./options/statement.ts";
import { refuseOptions } from "./ports/inspector.ts";
import { deferCall, deferQuietly } from "./sessions/deferred-call.ts";
import type { SessionOwner } from "./sessions/state.ts";
import { nested } from "./statement/tag/fragment.ts";
import { StatementRunner } from "./statement-runner.ts";
import type { TransferHost } from "./streaming/host.ts";
import type { TransactionStreamOptions } from "./streaming/options.ts";

/**
 * What runs statements: a client, a session, a transaction or a reserved connection. A function that takes it works
 * inside and outside a transaction.
 */
export interface Queryable
  extends Pick<Transaction, "query" | "execute" | "sql" | "stream" | "transaction"> {}

/** A transaction, passed to your function. Its statements run in their order; those started together may be sent together. */
export class Transaction extends StatementRunner<StatementOptions, TransactionStreamOptions> {
  readonly #open: RunningTransaction;
  readonly #owner: SessionOwner;
  readonly #savepoint: Scope | undefined;

  /** @internal Made by `transaction()` and `savepoint()`. */
  constructor(open: RunningTransaction, session: SessionOwner, savepoint?: Scope) {
    super();
    this.#open = open;
    this.#owner = {
      ...session,
      connection: open.connection,
      onRefused: (error) => open.refuse(error),
      transaction: open,
    };
    this.#savepoint = savepoint;
  }

  /** The id of the endpoint that the transaction runs on. */
  get endpoint(): string | undefined {
    return this.#open.connection.endpointId;
  }

  /**
   * Runs one statement. After a failed statement PostgreSQL refuses all later ones: let the error propagate, or use
   * a savepoint. MySQL continues, so if you catch the error, the other statements are committed.
   */
  query<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: StatementOptions,
  ): Promise<Result<R>> {
    if (!(this instanceof Transaction)) refuseDetached();
    if (this.#open.client.deferredCalls > 0) {
      const tx = this["~sender"]();
      const start = this.query.bind(tx, nested(statement), nestedAll(params), options);
      return deferQuietly(this.#open.client, start, this.#open.isQuiet) as Promise<Result<R>>;
    }
    const call = readSql(this.#owner, statement, params);
    if (options === undefined) return this.#open.run<R>(call, this.#savepoint);
    const own = driverOptions(checkedOptions(options, STATEMENT_KEYS));
    return this.#open.run<R>({ ...call, options: own }, this.#savepoint);
  }

  /** @internal The handle on which a deferred call still belongs to the savepoint whose function has made it. */
  "~sender"(): Transaction {
    return forLater(this, this.#open, this.#owner);
  }

  /** @internal */
  get "~isQuiet"(): boolean {
    return this.#open.isQuiet;
  }

  /** @internal For nested statements, and for `lazySql`. */
  get "~statementOwner"(): SessionOwner {
    return this.#owner;
  }

  /** @internal For streams, and for `holdfast/copy`. */
  get "~transferHost"(): TransferHost {
    const open = this.#open;
    return {
      kind: "transaction",
      owner: open.connection,
      sender: this.#owner,
      run: (call) => open.run(call, this.#savepoint),
    };
  }

  /**
   * Runs `work` in a savepoint. If `work` throws, only its own changes are rolled back. Savepoints that are started
   * concurrently run one after the other. Inside `work`, use the `tx` that `work` receives.
   */
  transaction<T>(work: (tx: Transaction) => Promise<T>): Promise<T> {
    if (!(this instanceof Transaction)) refuseDetached();
    refuseOptions(
      arguments[1],
      "none. A savepoint has the options, role and settings of its transaction",
    );
    const open = this.#open, { client } = open;
    const tx = this["~sender"]();
    const ended = client.deferredCalls > 0
      ? deferCall(client, () => tx.transaction(work))
      : open.savepoint(
        (scope) => runAwaitingList(work, new Transaction(open, this.#owner, scope), open),
        this.#savepoint,
      );
    if (open.isReplay) ended.catch(() => {});
    return ended;
  }

  /** The same as `transaction`. Only a transaction has this name. */
  savepoint<T>(...args: [work: (tx: Transaction) => Promise<T>]): Promise<T> {
    if (!this?.transaction) refuseDetached();
    return this.transaction(...args);
  }

  /**
   * Calls `work` once the transaction is certainly committed: not after a rollback, also of the savepoint in which you
   * call this, not for an attempt that has failed, and not for the replay of an idempotency key. The functions run in
   * their order, and `transaction()` waits for them. If one throws, it rejects with an {@link AfterCommitError}.
   */
  afterCommit(work: () => unknown): void {
    if (!(this instanceof Transaction)) refuseDetached();
    if (typeof work !== "function") {
      throw new UsageError("afterCommit() needs a function: tx.afterCommit(() => sendEmail())");
    }
    this.#open.afterCommit(work, this.#savepoint);
  }
}

/** Not in the class: the compiler would alias a class that names itself beside private members, and bundlers could not drop it. */
function forLater(tx: Transaction, open: RunningTransaction, owner: SessionOwner): Transaction {
  const scope = open.startingSavepoint;
  return scope ? new Transaction(open, owner, scope) : tx;
}
