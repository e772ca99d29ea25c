/**
 * Implements Kysely's `Driver`: creates `HoldfastConnection` objects and runs transactions and savepoints on them.
 *
 * @module
 */

import { type Driver, type QueryCompiler, sql, type TransactionSettings } from "kysely";
import type { Holdfast, Session } from "../../../mod.ts";
import type { PgTypes } from "../../shared/postgres/types/pg-values.ts";
import { connectorTypes } from "../../shared/query-builders/connector-types.ts";
import { sessionOf } from "../../shared/query-builders/session.ts";
import { HoldfastConnection } from "./connection.ts";

type Compile = QueryCompiler["compileQuery"];

export class HoldfastDriver implements Driver {
  readonly #session: () => Session;
  readonly #types: PgTypes | undefined;

  constructor(db: Holdfast | Session, types: PgTypes | undefined) {
    // The session is looked up for each statement, because the current session changes from request to request.
    this.#session = () => sessionOf(db);
    this.#types = types;
  }

  /**
   * Must resolve immediately. Kysely shares this promise between requests, and in Cloudflare Workers a request must not
   * wait for another request's I/O.
   */
  async init(): Promise<void> {}

  /** Returns a lazy connection object. No pooled connection is acquired until a statement runs. */
  acquireConnection(options?: object): Promise<HoldfastConnection> {
    const types = this.#types ?? connectorTypes(this.#session());
    return Promise.resolve(new HoldfastConnection(this.#session, types, options));
  }

  beginTransaction(connection: HoldfastConnection, settings: TransactionSettings): Promise<void> {
    return connection.begin(settings);
  }

  commitTransaction(connection: HoldfastConnection): Promise<void> {
    return connection.commit();
  }

  rollbackTransaction(connection: HoldfastConnection): Promise<void> {
    return connection.rollback();
  }

  async savepoint(connection: HoldfastConnection, name: string, compile: Compile): Promise<void> {
    const node = sql`savepoint ${sql.id(name)}`.toOperationNode();
    await connection.executeQuery(compile(node, { queryId: name }));
  }

  async rollbackToSavepoint(
    connection: HoldfastConnection,
    name: string,
    compile: Compile,
  ): Promise<void> {
    const node = sql`rollback to savepoint ${sql.id(name)}`.toOperationNode();
    await connection.executeQuery(compile(node, { queryId: name }));
  }

  async releaseSavepoint(
    connection: HoldfastConnection,
    name: string,
    compile: Compile,
  ): Promise<void> {
    const node = sql`release savepoint ${sql.id(name)}`.toOperationNode();
    await connection.executeQuery(compile(node, { queryId: name }));
  }

  releaseConnection(connection: HoldfastConnection): Promise<void> {
    // Kysely awaits this call, so an error that it throws is the statement's.
    connection.release();
    return Promise.resolve();
  }

  /** Leaves the holdfast client open, because other code may still use it. */
  async destroy(): Promise<void> {}
}
