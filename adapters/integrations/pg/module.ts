/**
 * The object that `import pg from "pg"` gives, with holdfast's `Pool` and `Client`.
 *
 * @module
 */

import original from "pg";
import type * as Pg from "pg";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Session } from "../../../src/session.ts";
import { Client as OwnClient } from "./client.ts";
import { copyConfig, isHoldfast, refuseTransaction } from "./config/config.ts";
import type * as Config from "./config/config.ts";
import { OF_A_TOOL } from "./config/given-options.ts";
import { NODE_POSTGRES } from "./node-postgres.ts";
import { poolClass, type PoolOptions } from "./pool.ts";

const OwnPool = poolClass(NODE_POSTGRES, OwnClient);

/** Inference through this type leaves a property optional, but takes `undefined` out of its type. */
type OrUndefined<T> = { [Name in keyof T]: T[Name] | undefined };
/** @ignore */
type PoolMembers =
  & Pg.Pool
  & ({ readonly holdfast?: Holdfast } extends OrUndefined<infer T> ? T : never);

/** A `pg.Pool` with the property `holdfast`. A pool of `pg` itself has this type too, but lacks the property. */
export interface Pool extends PoolMembers {}

/**
 * A `pg.Pool` for Drizzle, Kysely, Prisma, Knex, TypeORM and other libraries built on `pg`. Reads follow the read
 * preference and are retried; writes and transactions go to the primary. A query runs in the current session (see
 * `withSession`). Without a current session, all pools of a holdfast client share one session, so each query sees
 * earlier writes. Create the pool at module scope, even in Workers, where each request gets separate clients.
 *
 * The usual way is `connect(url)`. Use `Pool` for code or a library that is written for `pg`.
 *
 * A client keeps its session state, such as that of `set`, `listen` or an advisory lock, also after its release. `max`
 * limits the number of clients. Each client can have a connection, unless the holdfast client has a lower `pool.max`.
 *
 * As with `pg`, clients keep the process alive until `idleTimeoutMillis` expires or `end()` is called, or with
 * `allowExitOnIdle` until they are released. Once a pool exists, the holdfast client's idle connections no longer keep
 * the process alive.
 *
 * @example
 * ```ts
 * import { Pool } from "holdfast/pg";
 *
 * const pool = new Pool({
 *   connectionString: "postgres://app@db-a/shop",
 *   holdfast: { replicas: ["postgres://app@db-b/shop"], readPreference: "secondaryPreferred" },
 * });
 * const { rows } = await pool.query("select * from users where id = $1", [1]);
 * ```
 */
export const Pool: Omit<typeof original.Pool, "prototype"> & {
  readonly prototype: Pool;
  /**
   * Creates a pool from a configuration of `pg`. It has its own holdfast client, which `end()` closes.
   *
   * The usual way is `connect(url)`. Use this form to keep code that is written for `pg`.
   */
  new (config?: Config.PoolConfig): Pool;
  /**
   * Creates a pool on a holdfast client or a session. `end()` leaves the holdfast client open.
   *
   * The usual way is to query the client from `connect(url)` itself. Use this form for a library that needs a
   * `pg.Pool`.
   */
  new (db: Holdfast | Session, options?: PoolOptions): Pool;
} = OwnPool;

/** The exports of `pg`, with holdfast's `Pool` and `Client`. */
export interface PgModule extends Omit<typeof original, "Pool" | "Client" | "native"> {
  /**
   * The class of pools. The usual way is `connect(url)`. Use `Pool` for code or a library that is written for `pg`.
   */
  Pool: typeof Pool;
  /**
   * The class of clients. The usual way is `connect(url)`. Use `Client` for code or a library that is written for
   * `pg`.
   */
  Client: typeof OwnClient;
  /** As without pg-native. TypeORM would otherwise prefer that driver, and bypass holdfast. */
  native: null;
}

/** The exports of `pg`, with holdfast's `Pool` and `Client`. */
export const pg: PgModule = { ...original, Pool: OwnPool, Client: OwnClient, native: null };

/** The types of `pg`. */
// oxlint-disable-next-line typescript/no-namespace -- programs write `pg.PoolClient` with the default import
export declare namespace pg {
  type Pool = InstanceType<PgModule["Pool"]>;
  type Client = OwnClient;
  type PoolConfig = Config.PoolConfig;
  type ClientConfig = Config.ClientConfig;
  type ConnectionConfig = Config.ClientConfig;
  type BindConfig = Pg.BindConfig;
  type ClientBase = Pg.ClientBase;
  type Connection = Pg.Connection;
  type CustomTypesConfig = Pg.CustomTypesConfig;
  type DatabaseError = Pg.DatabaseError;
  type Defaults = Pg.Defaults;
  type Events = Pg.Events;
  type ExecuteConfig = Pg.ExecuteConfig;
  type FieldDef = Pg.FieldDef;
  type MessageConfig = Pg.MessageConfig;
  type Notification = Pg.Notification;
  type PoolClient = Pg.PoolClient;
  type PoolOptions = Pg.PoolOptions;
  type Query = Pg.Query;
  type QueryParse = Pg.QueryParse;
  type QueryResultBase = Pg.QueryResultBase;
  type QueryResultRow = Pg.QueryResultRow;
  type Result = Pg.Result;
  type Submittable = Pg.Submittable;
  type TypeOverrides = Pg.TypeOverrides;
  type QueryConfigValues<T> = Pg.QueryConfigValues<T>;
  type QueryConfig<I = Pg.QueryResultRow[string][]> = Pg.QueryConfig<I>;
  type QueryArrayConfig<I = Pg.QueryResultRow[string][]> = Pg.QueryArrayConfig<I>;
  type QueryResult<R extends QueryResultRow = Pg.QueryResultRow[string]> = Pg.QueryResult<R>;
  type QueryArrayResult<R extends Pg.QueryResultRow[string][] = Pg.QueryResultRow[string][]> =
    Pg.QueryArrayResult<R>;
  type ResultBuilder<R extends QueryResultRow = Pg.QueryResultRow[string]> = Pg.ResultBuilder<R>;
}

/**
 * Returns the module with a default for the field `holdfast`, for libraries that drop unknown fields of a
 * configuration: `new Sequelize(url, { dialectModule: withHoldfast({ replicas }) })`. Given a holdfast client or a
 * session, all pools and clients of the module run over that one, whatever their host and port. They refuse a user, a
 * database, TLS or settings that it does not have.
 *
 * The usual way is `connect(url)`. Use `withHoldfast` for a library that takes the whole module `pg`.
 */
export function withHoldfast(holdfast: Config.HoldfastConfig | Holdfast | Session): PgModule {
  refuseTransaction(holdfast);
  const argumentsOf = (given: unknown, options: unknown): [Holdfast, object] => {
    if (isHoldfast(given)) return [given, options] as [Holdfast, object];
    const config = copyConfig(given as Config.ClientConfig);
    const all: unknown[] = isHoldfast(holdfast)
      ? [holdfast, { ...config, [OF_A_TOOL]: true }]
      : [{ holdfast, ...config }];
    return all as [Holdfast, object];
  };
  return {
    ...pg,
    Pool: class Pool extends OwnPool {
      constructor(given?: unknown, options?: unknown) {
        super(...argumentsOf(given, options));
      }
    },
    Client: class Client extends OwnClient {
      constructor(given?: unknown, options?: unknown) {
        super(...argumentsOf(given, options));
      }
    },
  };
}
