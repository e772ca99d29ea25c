/**
 * Implements Drizzle's session and transaction classes with holdfast sessions, for PostgreSQL and MySQL and for Drizzle
 * 0.x and 1.x. The session extends Drizzle's proxy drivers (`pg-proxy`, `mysql-proxy`), the extension point for custom
 * drivers, and adds the transactions and batches that those lack.
 *
 * @module
 */

import type { Query, SQL } from "drizzle-orm";
import {
  type Holdfast,
  type QueryOptions,
  type RawRow,
  type Result,
  type Session,
  type Transaction,
  type TransactionOptions,
  UsageError,
} from "../../../mod.ts";
import { runAsBatch, type SendStatement } from "./batch.ts";
import { replaceInSelection } from "./columns-v0.ts";
import type { DrizzleInternals } from "./config.ts";
import type { Migration } from "./migration-files.ts";
import { exportOf, isV1 } from "./release.ts";

/** The result shape that Drizzle requests: rows as arrays of values (`all`), or a full driver result (`execute`). */
export type ProxyMethod = "all" | "execute";

/** The options of Drizzle's `transaction()`. */
export interface TransactionConfig {
  readonly isolationLevel?: "read uncommitted" | TransactionOptions["isolation"];
  readonly accessMode?: "read only" | "read write";
  readonly deferrable?: boolean;
  /** The id of an exported snapshot for `SET TRANSACTION SNAPSHOT` (PostgreSQL with Drizzle 1.x only). */
  readonly snapshot?: string;
  /** MySQL only, and refused. */
  readonly withConsistentSnapshot?: boolean;
}

/** The parts of the adapter that differ between PostgreSQL and MySQL. */
export interface DialectBinding {
  /** Drizzle's module `pg-core` or `mysql-core`. */
  readonly core: object;
  /** The proxy driver's session class. */
  readonly remoteSession: unknown;
  /** The names under which `core` exports the transaction class in Drizzle 0.x and in 1.x. */
  readonly transactionNames: readonly [string, string];
  /** Dialect-specific arguments that are appended to the call of the transaction's constructor. */
  readonly extraTransactionArgs: readonly unknown[];
  /** The query options for each statement. They must ask for rows as arrays. */
  readonly options: QueryOptions;
  parameters(params: readonly unknown[]): readonly unknown[];
  /** Converts a result to the requested shape. `prepareArgs` are the statement's `prepareQuery` arguments. */
  convertResult(
    result: Result<RawRow>,
    method: ProxyMethod,
    prepareArgs: readonly unknown[],
    client: Holdfast | Session,
  ): unknown[];
  /** Extracts the rows from a result that `convertResult` returned for the method `execute`. */
  rows(executed: unknown[]): unknown;
}

interface DrizzlePreparedQuery {
  execute(): Promise<unknown>;
}

/** The methods of Drizzle's proxy session that this adapter uses. */
interface RemoteSession {
  prepareQuery(...prepareArgs: readonly unknown[]): DrizzlePreparedQuery;
  execute(query: SQL): Promise<unknown[]>;
}

type RemoteSessionClass = new (
  client: ((text: string, params: unknown[], method: ProxyMethod) => Promise<unknown>) | undefined,
  dialect: unknown,
  schema: unknown,
  options: unknown,
) => RemoteSession;

type TransactionClass = new (...internals: readonly unknown[]) => {
  setTransaction(config: TransactionConfig): Promise<unknown>;
};

/** The methods that this adapter adds to Drizzle's session. */
export interface HoldfastSession {
  /** Sends the queries as one transaction. */
  batch(items: readonly unknown[]): Promise<unknown[]>;
  /** `database` is the Drizzle database object that owns this session. */
  migrator(database: object, config: unknown): Migrator;
}

/** Drizzle's migrator, which creates and reads the history table, and applies what that lacks. */
export interface Migrator {
  readonly session: Session;
  /** The options with which a target has to send each statement. */
  readonly options: QueryOptions;
  run(migrations: readonly Migration[], target: MigrationTarget): Promise<void>;
}

/** Where the migrator's statements run. */
export interface MigrationTarget {
  readonly send: SendStatement;
  /** Stands for the migrator's transaction. `work` calls `send`. */
  atomically<T>(work: () => Promise<T>): Promise<T>;
  /** Whether the next statement of that transaction is left out. */
  skips?(): boolean;
}

/**
 * Constructs a Drizzle session. `getExecutor` is called for each statement, because the current holdfast session
 * changes from request to request.
 */
export type HoldfastSessionClass = new (
  getExecutor: () => Session | Transaction,
  internals: DrizzleInternals,
) => HoldfastSession;

/** A batched query in Drizzle 0.x: a query builder, or a raw `db.execute()` query, which has no `prepare`. */
interface BatchItemV0 {
  prepare?(name: string): DrizzlePreparedQuery;
  getQuery(): Query;
}

/** A batched query in Drizzle 1.x. */
interface BatchItemV1 {
  _prepare(): { readonly query: Query; readonly mode: string; readonly mapper: unknown };
}

/**
 * Drizzle's migrator. In 0.x it is a method of the dialect, and `target` is a session. In 1.x it is a function, and
 * `target` is a database object.
 */
type Migrate = (migrations: unknown, target: unknown, config: unknown) => Promise<unknown>;

export function sessionClass(binding: DialectBinding): HoldfastSessionClass {
  const { core, transactionNames } = binding;
  // The casts are needed because the types of both base classes differ between Drizzle 0.x and 1.x.
  const Remote = binding.remoteSession as RemoteSessionClass;
  const Base = exportOf(core, transactionNames[isV1(core) ? 1 : 0]) as TransactionClass;

  /** An open Drizzle transaction. Nested transactions use savepoints. */
  class HoldfastTransaction extends Base {
    readonly #tx: Transaction;
    readonly #internals: DrizzleInternals;
    readonly #depth: number;

    constructor(tx: Transaction, internals: DrizzleInternals, depth: number) {
      const session = new DrizzleSession(() => tx, internals);
      super(internals.dialect, session, internals.schema, depth, ...binding.extraTransactionArgs);
      this.#tx = tx;
      this.#internals = internals;
      this.#depth = depth;
    }

    transaction<T>(work: (tx: unknown) => Promise<T>): Promise<T> {
      return this.#tx.savepoint((inner) =>
        work(new HoldfastTransaction(inner, this.#internals, this.#depth + 1))
      );
    }
  }

  class DrizzleSession extends Remote implements HoldfastSession {
    readonly #getExecutor: () => Session | Transaction;
    readonly #internals: DrizzleInternals;
    /** The send function for newly prepared queries. `#runV0` replaces it to intercept a batched query, `migrator` for good. */
    #send: SendStatement;

    constructor(
      getExecutor: () => Session | Transaction,
      internals: DrizzleInternals,
    ) {
      super(undefined, internals.dialect, internals.schema, internals.options);
      this.#getExecutor = getExecutor;
      this.#internals = internals;
      this.#send = async (text, params) =>
        await getExecutor().query<RawRow>(text, params, binding.options);
    }

    override prepareQuery(...prepareArgs: readonly unknown[]): DrizzlePreparedQuery {
      return this.#prepare(this.#send, prepareArgs);
    }

    /**
     * Prepares a query in a separate proxy session. Converting the result requires `prepareArgs`, which Drizzle does
     * not pass to the proxy callback, so each query needs a callback that captures them.
     */
    #prepare(send: SendStatement, prepareArgs: readonly unknown[]): DrizzlePreparedQuery {
      const { dialect, schema, options, replaceDecoder, scripted } = this.#internals;
      const client = async (text: string, params: unknown[], method: ProxyMethod) => {
        const result = await send(text, binding.parameters(params));
        const rows = binding.convertResult(result, method, prepareArgs, this.#internals.client);
        const mayBeRelated = scripted !== undefined && method === "all";
        return { rows: mayBeRelated ? scripted.withRelatedRows(rows, result.fields, text) : rows };
      };
      const args = replaceDecoder ? replaceInSelection(prepareArgs, replaceDecoder) : prepareArgs;
      return new Remote(client, dialect, schema, options).prepareQuery(...args);
    }

    /** Returns a query's rows. The migrator of Drizzle 0.x calls this method to read the applied migrations. */
    async all(query: SQL): Promise<unknown> {
      return binding.rows(await this.execute(query));
    }

    async transaction<T>(
      work: (tx: unknown) => Promise<T>,
      config: TransactionConfig = {},
    ): Promise<T> {
      const session = this.#getExecutor();
      if (!("batch" in session)) {
        throw new UsageError("Use tx.transaction() to nest transactions");
      }
      const snapshot = isV1(core) ? config.snapshot : undefined;
      return await session.transaction(async (tx) => {
        const drizzleTx = new HoldfastTransaction(tx, this.#internals, 0);
        if (snapshot !== undefined) await drizzleTx.setTransaction({ snapshot });
        return await work(drizzleTx);
      }, toTransactionOptions(config, snapshot !== undefined));
    }

    async batch(items: readonly unknown[]): Promise<unknown[]> {
      const session = this.#getExecutor();
      if (!("batch" in session)) throw new UsageError("A transaction is a batch already");
      return await runAsBatch(
        items,
        // The casts are safe: the public `batch()` accepts only Drizzle's `BatchItem` type.
        (item, send) =>
          isV1(core)
            ? this.#runV1(item as BatchItemV1, send)
            : this.#runV0(item as BatchItemV0, send),
        // With `raw: true` the rows are `RawRow`s, which the return type of `batch` does not express.
        async (statements) => await session.batch(statements, { raw: true }) as never,
      );
    }

    #runV0(item: BatchItemV0, send: SendStatement): Promise<unknown> {
      if (item.prepare === undefined) {
        return this.#prepare(send, [item.getQuery(), undefined, undefined, false]).execute();
      }
      const originalSend = this.#send;
      this.#send = send;
      try {
        return item.prepare("").execute();
      } finally {
        this.#send = originalSend;
      }
    }

    #runV1(item: BatchItemV1, send: SendStatement): Promise<unknown> {
      const { query, mode, mapper } = item._prepare();
      return this.#prepare(send, [query, mode, false, mapper]).execute();
    }

    migrator(database: object, config: unknown): Migrator {
      const executor = this.#getExecutor();
      if (!("batch" in executor)) {
        throw new UsageError(
          "migrate() has transactions of its own: give it the database object, not a transaction",
        );
      }
      const run: Migrator["run"] = async (migrations, target) => {
        const session = new DrizzleSession(this.#getExecutor, this.#internals);
        session.#send = target.send;
        const execute = async (query: SQL) => target.skips?.() || await session.execute(query);
        // The migrators of both releases only call `execute` in their transaction, and ignore its result.
        session.transaction = (work) => target.atomically(() => work({ execute }));
        if (isV1(core)) {
          const onTarget: unknown = Object.create(database, { session: { value: session } });
          await (exportOf(core, "migrate") as Migrate)(migrations, onTarget, config);
        } else {
          const dialect = this.#internals.dialect as { migrate: Migrate };
          await dialect.migrate(migrations, session, config);
        }
      };
      return { session: executor, options: binding.options, run };
    }
  }

  return DrizzleSession;
}

function toTransactionOptions(
  { isolationLevel, accessMode, deferrable, withConsistentSnapshot }: TransactionConfig,
  importsSnapshot: boolean,
): TransactionOptions {
  if (withConsistentSnapshot === true) {
    throw new UsageError(
      "withConsistentSnapshot cannot be applied: the transaction takes its snapshot at its first read. Remove the " +
        "option, and read first",
    );
  }
  const readOnly = accessMode === "read only";
  // holdfast does not offer "read uncommitted". "read committed" is a safe substitute: it is stricter, and PostgreSQL
  // treats the two levels alike.
  const isolation = isolationLevel === "read uncommitted" ? "read committed" : isolationLevel;
  return {
    readOnly,
    ...(isolation === undefined ? undefined : { isolation }),
    // In PostgreSQL, `deferrable` affects only serializable read-only transactions.
    ...(deferrable === true && readOnly && isolation === "serializable"
      ? { deferrable }
      : undefined),
    // A snapshot can be imported only on the server that exported it, which is assumed to be the primary.
    ...(importsSnapshot && readOnly ? { readPreference: "primary" } : undefined),
  };
}
