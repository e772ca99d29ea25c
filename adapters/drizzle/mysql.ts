/**
 * Drizzle's database for MySQL, on its extension point for drivers of one's own (`drizzle-orm/mysql-proxy`), with the
 * transactions that this has not.
 *
 * @module
 */

import {
  type ExtractTablesWithRelations,
  type RelationalSchemaConfig,
  type SQL,
  type TablesRelationalConfig,
} from "drizzle-orm";
import { MySqlDatabase, MySqlDialect, type MySqlTransactionConfig } from "drizzle-orm/mysql-core";
import {
  MySqlProxyTransaction,
  type MySqlRemotePreparedQueryHKT,
  MySqlRemoteSession,
  type MySqlRemoteSessionOptions,
  type RemoteCallback,
} from "drizzle-orm/mysql-proxy";
import {
  type Holdfast,
  type RawRow,
  type Session,
  type Transaction,
  UsageError,
} from "../../mod.ts";
import { sessionOf } from "../query-builders/session.ts";
import { type Given, readGiven, sessionOptions, tablesOf } from "./config.ts";
import { type HoldfastMySqlResultHKT, mysqlRows, mysqlValues } from "./mysql-result.ts";

type Schema = Record<string, unknown>;
type Tables = TablesRelationalConfig;

/** What all sessions of one database have. */
interface Parts<S extends Tables> {
  readonly dialect: MySqlDialect;
  readonly schema: RelationalSchemaConfig<S> | undefined;
  readonly options: MySqlRemoteSessionOptions;
}

/** Runs Drizzle's statements in a session of holdfast's, or in a transaction. */
class HoldfastMySqlSession<F extends Schema, S extends Tables> extends MySqlRemoteSession<F, S> {
  readonly #parts: Parts<S>;
  readonly #on: () => Session | Transaction;

  constructor(on: () => Session | Transaction, parts: Parts<S>) {
    super(runOn(on), parts.dialect, parts.schema, parts.options);
    this.#parts = parts;
    this.#on = on;
  }

  override async all<T = unknown>(query: SQL): Promise<T[]> {
    return (await this.execute<[T[]]>(query))[0];
  }

  override async transaction<T>(
    work: (tx: MySqlProxyTransaction<F, S>) => Promise<T>,
    config?: MySqlTransactionConfig,
  ): Promise<T> {
    const session = this.#on();
    if (!("transaction" in session)) throw new UsageError("Begin it with the transaction's own tx");
    // The next level up promises all that this one does.
    const level = config?.isolationLevel === "read uncommitted"
      ? "read committed"
      : config?.isolationLevel;
    return await session.transaction(
      (tx) => work(new HoldfastMySqlTransaction<F, S>(tx, this.#parts)),
      {
        readOnly: config?.accessMode === "read only",
        ...(level === undefined ? undefined : { isolation: level }),
      },
    );
  }
}

/** One open transaction; one in it is a savepoint. */
class HoldfastMySqlTransaction<F extends Schema, S extends Tables>
  extends MySqlProxyTransaction<F, S> {
  readonly #tx: Transaction;
  readonly #parts: Parts<S>;

  constructor(tx: Transaction, parts: Parts<S>, nestedIndex: number = 0) {
    const session = new HoldfastMySqlSession<F, S>(() => tx, parts);
    super(parts.dialect, session as never, parts.schema, nestedIndex, "planetscale");
    this.#tx = tx;
    this.#parts = parts;
  }

  override transaction<T>(work: (tx: MySqlProxyTransaction<F, S>) => Promise<T>): Promise<T> {
    return this.#tx.savepoint((inner) =>
      work(new HoldfastMySqlTransaction<F, S>(inner, this.#parts, this.nestedIndex + 1))
    );
  }
}

/** What {@link drizzleMySql} makes: Drizzle's own database. */
export class HoldfastMySqlDatabase<F extends Record<string, unknown> = Record<string, never>>
  extends MySqlDatabase<HoldfastMySqlResultHKT, MySqlRemotePreparedQueryHKT, F> {
  /** What Drizzle was given. */
  readonly $client: Holdfast | Session;

  /** @internal Made by {@link drizzleMySql}. */
  constructor(client: Holdfast | Session, parts: Parts<ExtractTablesWithRelations<F>>) {
    // PlanetScale has no lateral joins.
    super(
      parts.dialect,
      new HoldfastMySqlSession(() => sessionOf(client), parts),
      parts.schema,
      "planetscale",
    );
    this.$client = client;
  }
}

/** As `drizzle`, over a holdfast for MySQL at PlanetScale. */
export function drizzleMySql<F extends Record<string, unknown> = Record<string, never>>(
  ...given: Given<F>
): HoldfastMySqlDatabase<F> {
  const [client, config] = readGiven(given);
  if (client.dialect !== "mysql") {
    throw new UsageError(
      "This holdfast speaks PostgreSQL: use drizzle() in place of drizzleMySql()",
    );
  }
  const { casing, schema, cache } = config;
  const database = new HoldfastMySqlDatabase<F>(client, {
    dialect: new MySqlDialect(casing === undefined ? {} : { casing }),
    schema: tablesOf(schema),
    options: sessionOptions(config),
  });
  if (cache !== undefined) database.$cache = { invalidate: (params) => cache.onMutate(params) };
  return database;
}

function runOn(on: () => Session | Transaction): RemoteCallback {
  return async (text, params: unknown[], method) => {
    const given = params.map((value) => value ?? null);
    const result = await on().query<RawRow>(text, given, { raw: true });
    return { rows: method === "all" ? mysqlValues(result) : mysqlRows(result) };
  };
}
