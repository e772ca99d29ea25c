/**
 * Drizzle's database for PostgreSQL, on its extension point for drivers of one's own (`drizzle-orm/pg-proxy`), with the
 * transactions and batches that this has not.
 *
 * @module
 */

import {
  type ExtractTablesWithRelations,
  type Query,
  type RelationalSchemaConfig,
  type SQL,
  type TablesRelationalConfig,
} from "drizzle-orm";
import type { BatchItem, BatchResponse } from "drizzle-orm/batch";
import {
  PgDatabase,
  PgDialect,
  type PgTransactionConfig,
  type PreparedQueryConfig,
} from "drizzle-orm/pg-core";
import {
  PgProxyTransaction,
  PgRemoteSession,
  type PgRemoteSessionOptions,
  type PreparedQuery,
  type RemoteCallback,
} from "drizzle-orm/pg-proxy";
import {
  type Holdfast,
  type RawRow,
  type Session,
  type Transaction,
  type TransactionOptions,
  UsageError,
} from "../../mod.ts";
import { parametersOf } from "../query-builders/pg-rows.ts";
import { sessionOf } from "../query-builders/session.ts";
import { gather } from "./batch.ts";
import { type Given, readGiven, sessionOptions, tablesOf } from "./config.ts";
import { type HoldfastPgResultHKT, pgRows, pgValues } from "./pg-result.ts";

type Schema = Record<string, unknown>;
type Tables = TablesRelationalConfig;

/** What all sessions of one database have. */
interface Parts<S extends Tables> {
  readonly dialect: PgDialect;
  readonly schema: RelationalSchemaConfig<S> | undefined;
  readonly options: PgRemoteSessionOptions;
}

/** Runs Drizzle's statements in a session of holdfast's, or in a transaction. */
class HoldfastPgSession<F extends Schema, S extends Tables> extends PgRemoteSession<F, S> {
  readonly #parts: Parts<S>;
  readonly #on: () => Session | Transaction;
  /** Takes over what is prepared while a batch is gathered. */
  #gathering: PgRemoteSession<F, S> | undefined;

  constructor(on: () => Session | Transaction, parts: Parts<S>) {
    super(runOn(on), parts.dialect, parts.schema, parts.options);
    this.#parts = parts;
    this.#on = on;
  }

  override prepareQuery<T extends PreparedQueryConfig>(
    ...query: Parameters<PgRemoteSession<F, S>["prepareQuery"]>
  ): PreparedQuery<T> {
    return this.#gathering === undefined
      ? super.prepareQuery<T>(...query)
      : this.#gathering.prepareQuery<T>(...query);
  }

  override async all<T = unknown>(query: SQL): Promise<T[]> {
    return await this.execute<T[]>(query);
  }

  override async transaction<T>(
    work: (tx: PgProxyTransaction<F, S>) => Promise<T>,
    config: PgTransactionConfig = {},
  ): Promise<T> {
    const session = this.#on();
    if (!("transaction" in session)) throw new UsageError("Begin it with the transaction's own tx");
    return await session.transaction(
      (tx) => work(new HoldfastPgTransaction<F, S>(tx, this.#parts)),
      termsOf(config),
    );
  }

  /** Sends the statements as one transaction. */
  async batch(items: readonly BatchItem<"pg">[]): Promise<unknown[]> {
    const session = this.#on();
    if (!("batch" in session)) throw new UsageError("A transaction is a batch already");
    const { dialect, schema, options } = this.#parts;
    return await gather(items, (item, client) => {
      const gathering = new PgRemoteSession<F, S>(client, dialect, schema, options);
      // Every query builder has one of the two.
      const builder = item as unknown as {
        prepare?(name: string): { execute(): Promise<unknown> };
        getQuery(): Query;
      };
      if (builder.prepare === undefined) {
        return gathering.prepareQuery(builder.getQuery(), undefined, undefined, false).execute();
      }
      this.#gathering = gathering;
      try {
        return builder.prepare("").execute();
      } finally {
        this.#gathering = undefined;
      }
    }, async (statements) => {
      const texts = statements.map(({ text, params }) => ({ text, params: parametersOf(params) }));
      const results = await session.batch(texts, { raw: true });
      // They were asked for raw.
      return results.map((result, i) => read(result as never, statements[i]?.method));
    });
  }
}

/** One open transaction; one in it is a savepoint. */
class HoldfastPgTransaction<F extends Schema, S extends Tables> extends PgProxyTransaction<F, S> {
  readonly #tx: Transaction;
  readonly #parts: Parts<S>;

  constructor(tx: Transaction, parts: Parts<S>, nestedIndex: number = 0) {
    super(parts.dialect, new HoldfastPgSession<F, S>(() => tx, parts), parts.schema, nestedIndex);
    this.#tx = tx;
    this.#parts = parts;
  }

  override transaction<T>(work: (tx: PgProxyTransaction<F, S>) => Promise<T>): Promise<T> {
    return this.#tx.savepoint((inner) =>
      work(new HoldfastPgTransaction<F, S>(inner, this.#parts, this.nestedIndex + 1))
    );
  }
}

/** What {@link drizzle} makes: Drizzle's own database, with `batch`. */
export class HoldfastPgDatabase<F extends Record<string, unknown> = Record<string, never>>
  extends PgDatabase<HoldfastPgResultHKT, F> {
  readonly #session: HoldfastPgSession<F, ExtractTablesWithRelations<F>>;
  /** What Drizzle was given. */
  readonly $client: Holdfast | Session;

  /** @internal Made by {@link drizzle}. */
  constructor(client: Holdfast | Session, parts: Parts<ExtractTablesWithRelations<F>>) {
    const session = new HoldfastPgSession<F, ExtractTablesWithRelations<F>>(
      () => sessionOf(client),
      parts,
    );
    super(parts.dialect, session, parts.schema);
    this.#session = session;
    this.$client = client;
  }

  /** Runs several queries in one transaction, sent in one message where the connector can: all are kept, or none. */
  async batch<U extends BatchItem<"pg">, T extends Readonly<[U, ...U[]]>>(
    queries: T,
  ): Promise<BatchResponse<T>> {
    return await this.#session.batch(queries) as BatchResponse<T>; // one result for each query
  }
}

/**
 * Drizzle over a holdfast for PostgreSQL.
 *
 * All tools over one holdfast share a session, so that reads see what was written before. In a Worker, give it the request's
 * own session, `db.session({ ctx })`.
 *
 * @example
 * ```ts
 * const orm = drizzle(db, { schema });
 * await orm.query.users.findMany({ with: { posts: true } });
 * ```
 */
export function drizzle<F extends Record<string, unknown> = Record<string, never>>(
  ...given: Given<F>
): HoldfastPgDatabase<F> {
  const [client, config] = readGiven(given);
  if (client.dialect !== "postgres") {
    throw new UsageError("This holdfast speaks MySQL: use drizzleMySql() in place of drizzle()");
  }
  const { casing, schema, cache } = config;
  const database = new HoldfastPgDatabase<F>(client, {
    dialect: new PgDialect(casing === undefined ? {} : { casing }),
    schema: tablesOf(schema),
    options: sessionOptions(config),
  });
  if (cache !== undefined) database.$cache = { invalidate: (params) => cache.onMutate(params) };
  return database;
}

function runOn(on: () => Session | Transaction): RemoteCallback {
  return async (text, params, method) => {
    const result = await on().query<RawRow>(text, parametersOf(params), { raw: true });
    return read(result, method);
  };
}

function read(
  result: Parameters<typeof pgRows>[0],
  method: Parameters<RemoteCallback>[2] | undefined,
): { rows: unknown[] } {
  return { rows: method === "all" ? pgValues(result) : pgRows(result) };
}

function termsOf(
  { isolationLevel, accessMode, deferrable }: PgTransactionConfig,
): TransactionOptions {
  const readOnly = accessMode === "read only";
  // PostgreSQL has no level below `read committed`, and looks at `deferrable` in this one case only.
  const isolation = isolationLevel === "read uncommitted" ? "read committed" : isolationLevel;
  return {
    readOnly,
    ...(isolation === undefined ? undefined : { isolation }),
    ...(deferrable === true && readOnly && isolation === "serializable"
      ? { deferrable }
      : undefined),
  };
}
