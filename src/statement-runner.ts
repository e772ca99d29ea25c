/**
 * The methods that a client, a session, a transaction and a reserved connection have in common.
 *
 * @module
 */

import { streamingOf } from "./dispatch/capabilities.ts";
import { refuseDetached } from "./dispatch/detached-method.ts";
import type { Result, Row } from "./model/result.ts";
import type { QueryOptions } from "./options/call.ts";
import type { Sql } from "./options/statement.ts";
import { Pending, type PendingStatement, type Sender } from "./pending-statement.ts";
import { ownTemplate } from "./statement/tag/fragment.ts";
import type { TransferHost } from "./streaming/host.ts";
import type { StreamOptions } from "./streaming/options.ts";

/**
 * `Options` are those of its statements, and `Streaming` those of its streams. Applications name it as `Queryable`.
 *
 * @ignore
 */
export abstract class StatementRunner<
  Options extends QueryOptions,
  Streaming extends StreamOptions,
> {
  /** @internal */
  constructor() {
    this.sql = this.sql.bind(this);
  }

  /** @internal For streams, and for `holdfast/copy`. */
  abstract get "~transferHost"(): TransferHost;

  /** @internal What sends a statement that is made now, and starts a microtask later. */
  abstract "~sender"(): Sender;

  /** Runs one statement. */
  abstract query<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: Options,
  ): Promise<Result<R>>;

  /** The same as `query`, because all statements run on one connection. */
  execute<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: Options,
  ): Promise<Result<R>> {
    if (!this?.query) refuseDetached();
    return this.query<R>(statement, params, options);
  }

  /**
   * Runs a tagged template, awaited or not. Each `${value}` becomes a parameter, and each nested fragment a part of the SQL
   * text. Put into another statement or a batch before the next `await`, it is a fragment itself, and does not run alone.
   */
  sql<R = Row>(
    strings: TemplateStringsArray,
    ...values: readonly unknown[]
  ): PendingStatement<R, Options> {
    const { result } = new Pending(this["~sender"](), ownTemplate(strings, values as unknown[]));
    return result as never; // rows have the type that the caller declares
  }

  /**
   * Streams the rows of one statement in constant memory, for `for await`. The statement starts with the loop, in the
   * session that is current when `stream` is called. Outside a transaction it is routed like `query` and retried only
   * before its first row; leaving the loop early cancels it, and a write is committed only if the loop completes. In a
   * transaction other statements may run inside the loop, and a write completes before its first row. Outside one, a
   * reserved connection refuses other statements until the loop ends.
   */
  stream<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: Streaming,
  ): AsyncIterableIterator<R> {
    const host = this?.["~transferHost"] ?? refuseDetached();
    return streamingOf(host).stream<R>(host, statement, params, options);
  }
}
