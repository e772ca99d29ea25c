/**
 * A transaction, as the caller's function gets it.
 *
 * @module
 */

import { streamingOf } from "./dispatch/capabilities.ts";
import { refuseDetached } from "./dispatch/detached-method.ts";
import { runAwaitingList } from "./transactions/returned-list.ts";
import type { OpenTransaction } from "./transactions/transaction.ts";
import type { Scope } from "./transactions/rules/savepoint-scope.ts";
import type { Result, Row } from "./model/result.ts";
import { checkedOptions, driverOptions, type StatementOptions } from "./options/call.ts";
import { STATEMENT_KEYS } from "./options/generated/keys.ts";
import { nestedAll, readSql, type Sql } from "./options/statement.ts";
import { refuseOptions } from "./ports/inspector.ts";
import { deferCall, deferStatement } from "./sessions/deferred-call.ts";
import type { SessionOwner } from "./sessions/state.ts";
import { nested, template } from "./statement/tag/fragment.ts";
import type { TransferHost } from "./streaming/host.ts";
import type { TransactionStreamOptions } from "./streaming/options.ts";

/** A transaction, passed to your function. Its statements run in their order; those started together may be sent together. */
export class Transaction {
  readonly #open: OpenTransaction;
  readonly #owner: SessionOwner;
  readonly #savepoint: Scope | undefined;

  /** @internal Made by `transaction()` and `savepoint()`. */
  constructor(open: OpenTransaction, session: SessionOwner, savepoint?: Scope) {
    this.#open = open;
    this.#owner = {
      ...session,
      connection: open.connection,
      onRefused: (error) => open.refuse(error),
    };
    this.#savepoint = savepoint;
    this.sql = this.sql.bind(this);
  }

  /** The id of the endpoint that the transaction runs on. */
  get endpoint(): string | undefined {
    return this.#open.connection.endpointId;
  }

  /**
   * Runs one statement. After a failed statement PostgreSQL refuses all later ones: let the error propagate, or use
   * `savepoint`. MySQL continues, so if you catch the error, the other statements are committed.
   */
  query<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: StatementOptions,
  ): Promise<Result<R>> {
    if (!(this instanceof Transaction)) refuseDetached();
    if (this.#open.client.deferredCalls > 0) {
      const start = this.query.bind(
        forLater(this, this.#open, this.#owner),
        nested(statement),
        nestedAll(params),
        options,
      );
      const isQuiet = this.#open.isQuiet;
      return deferStatement(this.#owner, start, { isQuiet }) as Promise<Result<R>>;
    }
    const call = readSql(this.#owner, statement, params);
    if (options === undefined) return this.#open.run<R>(call, this.#savepoint);
    const own = driverOptions(checkedOptions(options, STATEMENT_KEYS));
    return this.#open.run<R>(
      { ...call, options: own },
      this.#savepoint,
    );
  }

  /** The same as `query`, because a transaction runs on one endpoint. */
  execute<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: StatementOptions,
  ): Promise<Result<R>> {
    if (!this?.query) refuseDetached();
    return this.query<R>(statement, params, options);
  }

  /**
   * Streams the rows of one statement, fetched in batches. Other statements may run inside the loop and after it. A
   * write runs to completion before its first row is returned.
   */
  stream<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: TransactionStreamOptions,
  ): AsyncIterableIterator<R> {
    const host = this?.["~transferHost"] ?? refuseDetached();
    return streamingOf(host).stream<R>(host, statement, params, options);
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
   * Runs a tagged template, awaited or not. Each `${value}` becomes a parameter, and each nested fragment a part of the SQL
   * text. Put into another statement or a batch before the next `await`, it is a fragment itself, and does not run alone.
   */
  sql<R = Row>(strings: TemplateStringsArray, ...values: readonly unknown[]): Promise<Result<R>> {
    const fragment = template(strings, ...values);
    const isQuiet = this.#open.isQuiet;
    const tx = isQuiet ? forLater(this, this.#open, this.#owner) : this;
    return deferStatement(this.#owner, () => tx.query<R>(fragment), { isQuiet }, fragment);
  }

  /**
   * Runs `work` in a savepoint. If `work` throws, only its own changes are rolled back. Savepoints that are started
   * concurrently run one after the other. Inside `work`, use the `tx` that `work` receives.
   */
  savepoint<T>(work: (tx: Transaction) => Promise<T>): Promise<T> {
    if (!(this instanceof Transaction)) refuseDetached();
    refuseOptions(
      arguments[1],
      "none. A savepoint has the options, role and settings of its transaction",
    );
    const open = this.#open, { client } = open;
    const tx = forLater(this, this.#open, this.#owner);
    const ended = client.deferredCalls > 0
      ? deferCall(client, () => tx.savepoint(work))
      : open.savepoint(
        (scope) => runAwaitingList(work, new Transaction(open, this.#owner, scope), open),
        this.#savepoint,
      );
    if (open.isReplay) ended.catch(() => {});
    return ended;
  }
}

/**
 * The handle on which a deferred call still belongs to the savepoint whose function has made it. As a private method it
 * would make the compiler alias the class, which bundlers then cannot drop.
 */
function forLater(tx: Transaction, open: OpenTransaction, owner: SessionOwner): Transaction {
  const scope = open.startingSavepoint;
  return scope ? new Transaction(open, owner, scope) : tx;
}
