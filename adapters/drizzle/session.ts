/**
 * Drizzle's session and transaction over holdfast's, for both databases and both releases. They stand on Drizzle's
 * extension point for drivers of one's own (`pg-proxy`, `mysql-proxy`), which has neither transactions nor batches.
 *
 * @module
 */

import type { Query, SQL } from "drizzle-orm";
import {
  type QueryOptions,
  type RawRow,
  type Result,
  type Session,
  type Transaction,
  type TransactionOptions,
  UsageError,
} from "../../mod.ts";
import { gather, type Send } from "./batch.ts";
import type { Parts } from "./config.ts";
import { exportOf, isV1 } from "./release.ts";

/** What Drizzle asks for: the values of each row in their order (`all`), or a driver's result. */
export type Method = "all" | "execute";

/** The options of Drizzle's `transaction()`. */
export interface TransactionConfig {
  readonly isolationLevel?: "read uncommitted" | TransactionOptions["isolation"];
  readonly accessMode?: "read only" | "read write";
  readonly deferrable?: boolean;
  /** PostgreSQL, 1.x. */
  readonly snapshot?: string;
}

/** What differs between PostgreSQL and MySQL. */
export interface Driver {
  /** Drizzle's module `pg-core` or `mysql-core`. */
  readonly core: object;
  /** The proxy driver's session class. */
  readonly remoteSession: unknown;
  /** The name of the transaction class in `core`, in 0.x and in 1.x. */
  readonly transactionNames: readonly [string, string];
  /** What the transaction's constructor takes last. */
  readonly lastArguments: readonly unknown[];
  /** Those of a statement, with `raw`. */
  readonly options: QueryOptions;
  parameters(params: readonly unknown[]): readonly unknown[];
  /** `prepared`: the arguments of the `prepareQuery` that the statement came from. */
  read(result: Result<RawRow>, method: Method, prepared: readonly unknown[]): unknown[];
  /** The rows in what `read` has made for `execute`. */
  rows(executed: unknown[]): unknown;
}

interface Prepared {
  execute(): Promise<unknown>;
}

/** What is used of Drizzle's session. */
interface RemoteSession {
  prepareQuery(...prepared: readonly unknown[]): Prepared;
  execute(query: SQL): Promise<unknown[]>;
}

type RemoteSessionClass = new (
  client: ((text: string, params: unknown[], method: Method) => Promise<unknown>) | undefined,
  dialect: unknown,
  schema: unknown,
  options: unknown,
) => RemoteSession;

type TransactionClass = new (...parts: readonly unknown[]) => {
  setTransaction(config: TransactionConfig): Promise<unknown>;
};

/** Runs Drizzle's statements in a session of holdfast's, or in a transaction. */
export interface HoldfastSession {
  /** Sends the queries as one transaction. */
  batch(items: readonly unknown[]): Promise<unknown[]>;
  /** Runs Drizzle's migrator for the database that has this session. */
  migrate(database: object, migrations: unknown, config: unknown): Promise<void>;
}

/** `on` is asked for each statement: the current session changes from request to request. */
export type HoldfastSessionClass = new (
  on: () => Session | Transaction,
  parts: Parts,
) => HoldfastSession;

/** A query of 0.x: a builder, or one of `execute()`. */
interface ItemV0 {
  prepare?(name: string): Prepared;
  getQuery(): Query;
}

/** A query of 1.x. */
interface ItemV1 {
  _prepare(): { readonly query: Query; readonly mode: string; readonly mapper: unknown };
}

/** Drizzle's migrator: in 0.x a method of the dialect that takes a session, in 1.x a function that takes a database. */
type Migrate = (migrations: unknown, on: unknown, config: unknown) => Promise<unknown>;

export function sessionClass(driver: Driver): HoldfastSessionClass {
  const { core, transactionNames } = driver;
  // Drizzle's types for both differ by release.
  const Remote = driver.remoteSession as RemoteSessionClass;
  const Base = exportOf(core, transactionNames[isV1(core) ? 1 : 0]) as TransactionClass;

  /** One open transaction; one in it is a savepoint. */
  class HoldfastTransaction extends Base {
    readonly #tx: Transaction;
    readonly #parts: Parts;
    readonly #depth: number;

    constructor(tx: Transaction, parts: Parts, depth: number) {
      const session = new DrizzleSession(() => tx, parts);
      super(parts.dialect, session, parts.schema, depth, ...driver.lastArguments);
      this.#tx = tx;
      this.#parts = parts;
      this.#depth = depth;
    }

    transaction<T>(work: (tx: unknown) => Promise<T>): Promise<T> {
      return this.#tx.savepoint((inner) =>
        work(new HoldfastTransaction(inner, this.#parts, this.#depth + 1))
      );
    }
  }

  class DrizzleSession extends Remote implements HoldfastSession {
    readonly #on: () => Session | Transaction;
    readonly #parts: Parts;
    /** Sends what is prepared from now on. A batch of 0.x puts its own here for a moment. */
    #send: Send;

    constructor(
      on: () => Session | Transaction,
      parts: Parts,
      options: QueryOptions = driver.options,
    ) {
      super(undefined, parts.dialect, parts.schema, parts.options);
      this.#on = on;
      this.#parts = parts;
      this.#send = async (text, params) => await on().query<RawRow>(text, params, options);
    }

    override prepareQuery(...prepared: readonly unknown[]): Prepared {
      return this.#prepare(this.#send, prepared);
    }

    /** A proxy session for each query, because Drizzle tells its client too little to read the values by. */
    #prepare(send: Send, prepared: readonly unknown[]): Prepared {
      const { dialect, schema, options } = this.#parts;
      const client = async (text: string, params: unknown[], method: Method) => ({
        rows: driver.read(await send(text, driver.parameters(params)), method, prepared),
      });
      return new Remote(client, dialect, schema, options).prepareQuery(...prepared);
    }

    /** 0.x reads the applied migrations with it. */
    async all(query: SQL): Promise<unknown> {
      return driver.rows(await this.execute(query));
    }

    async transaction<T>(
      work: (tx: unknown) => Promise<T>,
      config: TransactionConfig = {},
    ): Promise<T> {
      const session = this.#on();
      if (!("transaction" in session)) {
        throw new UsageError("Begin it with the transaction's own tx");
      }
      const snapshot = isV1(core) ? config.snapshot : undefined;
      return await session.transaction(async (tx) => {
        const own = new HoldfastTransaction(tx, this.#parts, 0);
        if (snapshot !== undefined) await own.setTransaction({ snapshot });
        return await work(own);
      }, termsOf(config, snapshot !== undefined));
    }

    async batch(items: readonly unknown[]): Promise<unknown[]> {
      const session = this.#on();
      if (!("batch" in session)) throw new UsageError("A transaction is a batch already");
      return await gather(
        items,
        // Its type says that it can be batched.
        (item, send) =>
          isV1(core) ? this.#runV1(item as ItemV1, send) : this.#runV0(item as ItemV0, send),
        // They are asked for raw.
        async (statements) => await session.batch(statements, { raw: true }) as never,
      );
    }

    #runV0(item: ItemV0, send: Send): Promise<unknown> {
      if (item.prepare === undefined) {
        return this.#prepare(send, [item.getQuery(), undefined, undefined, false]).execute();
      }
      const usual = this.#send;
      this.#send = send;
      try {
        return item.prepare("").execute();
      } finally {
        this.#send = usual;
      }
    }

    #runV1(item: ItemV1, send: Send): Promise<unknown> {
      const { query, mode, mapper } = item._prepare();
      return this.#prepare(send, [query, mode, false, mapper]).execute();
    }

    async migrate(database: object, migrations: unknown, config: unknown): Promise<void> {
      // A replica may not know of the last migration yet, which would then run again.
      const options: QueryOptions = { raw: true, readPreference: "primary" };
      const session = new DrizzleSession(this.#on, this.#parts, options);
      if (isV1(core)) {
        const onPrimary: unknown = Object.create(database, { session: { value: session } });
        await (exportOf(core, "migrate") as Migrate)(migrations, onPrimary, config);
      } else {
        await (this.#parts.dialect as { migrate: Migrate }).migrate(migrations, session, config);
      }
    }
  }

  return DrizzleSession;
}

function termsOf(
  { isolationLevel, accessMode, deferrable }: TransactionConfig,
  importsSnapshot: boolean,
): TransactionOptions {
  const readOnly = accessMode === "read only";
  // The next level up promises all that this one does, and PostgreSQL has none below it.
  const isolation = isolationLevel === "read uncommitted" ? "read committed" : isolationLevel;
  return {
    readOnly,
    ...(isolation === undefined ? undefined : { isolation }),
    // PostgreSQL looks at `deferrable` in this one case only.
    ...(deferrable === true && readOnly && isolation === "serializable"
      ? { deferrable }
      : undefined),
    // Only the server that exported a snapshot knows it.
    ...(importsSnapshot && readOnly ? { readPreference: "primary" } : undefined),
  };
}
