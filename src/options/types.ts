/**
 * The option types of `createHoldfast`. This is the only declaration of an option: `npm run api` generates the lists of
 * names, the defaults, the ranges and `docs/reference/options.md` from it.
 *
 * @module
 */

import type { Strategy, StrategyName } from "../routing/balance/strategy.ts";
import type { RoleName, Tags } from "../model/endpoint.ts";
import type { ReadPreferenceMode } from "../model/read-preference.ts";
import type { LoggedQuery, QueryLogOptions } from "../observability/query-log.ts";
import type { Tracer } from "../ports/trace.ts";
import type { Connector } from "../ports/connector.ts";
import type { Observer } from "../ports/observer.ts";
import type { Store } from "../ports/store.ts";
import type { TimeoutStrategy } from "../call/rules/execution.ts";
import type { RetryStrategy } from "../call/rules/retry-strategy.ts";
import type { AlertOptions } from "./alerts.ts";
import type { BufferOptions } from "./buffer.ts";
import type { SharingOptions } from "./sharing.ts";
import type {
  CircuitSettings,
  OutlierOptions,
  ProbeOptions,
  RecoveryOptions,
} from "./health-types.ts";

/** One endpoint of the database. */
export interface EndpointOptions {
  /** The endpoint's name, of your choice and unique. It appears in results, events and errors. */
  readonly id: string;
  /** Opens connections with your driver: `postgres("postgres://…")` from `holdfast/postgres`. */
  readonly connector: Connector;
  /** The endpoint's role, if you know it: `"primary"`, `"replica"`, `"readOnly"` (never promoted) or `"writeOnly"` (no
   * reads outside transactions). holdfast finds out the present role in any case. */
  readonly role?: RoleName;
  /**
   * The endpoint's share of the load. 0: standby, used only when no other endpoint is left.
   * @default {1}
   * @range {0 to 1_000_000} count
   */
  readonly weight?: number;
  /** Labels such as `{ region: "eu" }`, which the `tags` of a read preference match. @default {{}} */
  readonly tags?: Tags;
  /**
   * Whether `failover` may promote the endpoint's database. If not, a failover only switches the roles that
   * holdfast assumes.
   * @default {true}
   */
  readonly promotable?: boolean;
  /**
   * Set `"session"` for a pooler in session mode, if `db.reserve()` could not detect the mode. Never set it for a
   * pooler in transaction mode: settings and locks would reach other clients.
   * @default detected when needed
   */
  readonly pooler?: "session";
  /**
   * Most connections to this endpoint.
   * @default {`pool.max`}
   * @range {1 to 10_000} count
   */
  readonly maxConnections?: number;
}

/** The words for a read preference: MongoDB's, and `replica` for `secondary`. */
export type ReadPreferenceName = ReadPreferenceMode | "replica" | "replicaPreferred";

/** Read preference: which endpoints may serve reads. */
export interface ReadPreferenceOptions {
  /** The mode, such as `secondaryPreferred`: a replica if one is available, else the primary. */
  readonly mode: ReadPreferenceName;
  /** Tag sets in order of preference. The first set that matches some endpoint is used. */
  readonly tags?: Tags | readonly Tags[];
  /**
   * `nearest`: endpoints up to this much slower than the fastest one count as near.
   * @default {15}
   * @range {0 to 60_000} ms
   */
  readonly latencyWindowMs?: number;
  /**
   * The highest replication lag of a replica that may serve reads. A read measures the lag if need be, and data may be
   * older by another `probe.intervalMs`. If absent, the session's or the client's value applies.
   * @default {undefined}: any lag is accepted
   * @range {1 to 2_147_483_647} ms
   */
  readonly maxLagMs?: number;
}

/** Load balancing: the name of a strategy, a function of your own, or weighted round robin with its weights. */
export type BalanceOptions =
  | StrategyName
  | Strategy
  | {
    readonly strategy: "weightedRoundRobin";
    readonly weights: Readonly<Record<string, number>>;
  };

/** Retries and timeouts. */
export interface ExecutionOptions {
  /** How often a failed call is retried, and after which delays. @default {RetryStrategy.exponential()} */
  readonly retry?: RetryStrategy;
  /** The timeouts of connects, queries and transactions. @default {TimeoutStrategy.default()} */
  readonly timeout?: Partial<TimeoutStrategy>;
}

/**
 * Hedged reads: when a slow read is sent to a second endpoint as well. Either after a fixed time, or after the
 * 95th percentile of the first endpoint's response times in the last 10 to 20 seconds, if there were at least
 * ten.
 */
export type HedgeOptions =
  | {
    /**
     * A read without a response for this long is sent to a second endpoint too.
     * @range {1 to 2_147_483_647} ms
     */
    readonly afterMs: number;
  }
  | {
    /** In place of `afterMs`: waits for the 95th percentile of the response times. */
    readonly after: "p95";
    // Finagle's default is 1 ms.
    /**
     * With `after: "p95"`: the shortest time before a second attempt.
     * @default {5}
     * @range {1 to 2_147_483_647} ms
     */
    readonly minMs?: number;
  };

/** The retry budget: limits retries to a share of the calls. */
export interface RetryBudgetOptions {
  // As in Finagle.
  /**
   * Retries allowed per call, measured over ten seconds.
   * @default {0.2}
   * @range {0 to 1} ratio
   */
  readonly ratio?: number;
  // As in Finagle.
  /**
   * Retries that are always allowed, however few calls there are.
   * @default {10}
   * @range {0 to 100_000} count
   */
  readonly minRetriesPerSecond?: number;
}

/** The connection pool of each endpoint. */
export interface PoolOptions {
  /**
   * Connections to each endpoint that stay open although no call needs them, as long as the client is in use.
   * @default {0}
   * @range {0 to 10_000} count
   */
  readonly min?: number;
  /**
   * Most connections to one endpoint.
   * @default none: 10, or the `max` of a `holdfast/pg` pool if that is larger
   * @range {1 to 10_000} count
   */
  readonly max?: number;
  // The default is high: programs written for `pg`, which has no limit, may start a query for each row of a file.
  /**
   * Most calls that wait for a connection to one endpoint. A waiting query takes about 3 kB.
   * @default {250_000}
   * @range {0 to 1_000_000} count
   */
  readonly maxQueue?: number;
  // As in MongoDB CMAP.
  /**
   * Most connects to one endpoint at once.
   * @default none: 2, or 3 in a request of a Worker, and 3 more after each quick login, until one fails or takes a second
   * @range {1 to 1_000} count
   */
  readonly maxConnecting?: number;
  /**
   * Most quick statements sent together on one connection; 1: no pipelining.
   * @default {256}
   * @range {1 to 1_000} count
   */
  readonly maxPipeline?: number;
  /**
   * How long a call waits for a connection before it tries another endpoint, or fails.
   * @default none: 5 s, and until the call's deadline if there is no other endpoint or the queue moves fast enough
   * @range {1 to 2_147_483_647} ms
   */
  readonly acquireTimeoutMs?: number;
  // As in pg-pool.
  /**
   * How long a connection may be idle before it is closed; 0: as long as the client is in use.
   * @default {10_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly idleTimeoutMs?: number;
  // As in postgres.js.
  /**
   * A connection is replaced at an age between half of this time and all of it; 0: never.
   * @default {3_600_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly maxLifetimeMs?: number;
  /**
   * A connection that was idle for this long is checked before it is used; 0: never.
   * @default {30_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly validateAfterIdleMs?: number;
  // The algorithm is Gradient2.
  /**
   * If responses are slower than usual by more than this factor, fewer calls may run at once. The factor must be
   * above 1. With 0 the limit is never lowered, even if the server is full.
   * @default {undefined}: only a full server lowers the limit
   * @range {0 to 1_000} factor
   */
  readonly latencyTolerance?: number;
  /**
   * Whether the process may exit while connections are idle, as with the same option of `pg`: a script then
   * needs no `close()`. Running calls, transactions and reserved connections keep the process alive.
   * @default {false}
   */
  readonly allowExitOnIdle?: boolean;
  /**
   * Whether quick writes are pipelined too, while statements outnumber connections. Use it only for writes that never
   * wait for locks, such as appends: a blocked write delays up to 31 others, which share its timeout or broken
   * connection.
   * @default {false}
   */
  readonly pipelineWrites?: boolean;
}

/** Which of your database functions read or write, which the SQL text does not show. A name may include a schema. */
export interface ClassifySettings {
  /** Functions that write. A `SELECT` that calls one goes to the primary. @default {[]} */
  readonly writingFunctions?: readonly string[];
  /** Functions that only read. A `SELECT` that calls one and reads no table then counts as a read. @default {[]} */
  readonly readingFunctions?: readonly string[];
}

/** Read your own writes: how a session sees what it wrote (`docs/read-your-writes.md`). */
export interface ReadYourWritesOptions {
  /**
   * How long a session reads from the primary after its own write, if the database reports no positions. 0: sessions do
   * not track their writes at all.
   * @default {2_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly pinAfterWriteMs?: number;
  /**
   * How long a read waits for a replica to reach the session's bookmark before it goes to the primary.
   * @default {5}
   * @range {0 to 60_000} ms
   */
  readonly catchUpMs?: number;
  /**
   * The secret that signs bookmarks (HMAC-SHA256), for bookmarks that pass through clients you do not trust,
   * such as a browser. Bookmarks without a valid signature are refused. At least 16 characters. To replace a
   * secret, give a list: the first one signs, and all are accepted.
   * @default {undefined}: not signed
   */
  readonly bookmarkSecret?: string | readonly string[];
}

/** Exactly-once writes: the tokens that make a write safe to repeat. */
export interface TokenOptions {
  /** The table that holds the tokens, with or without a schema. @default {"holdfast_token"} */
  readonly table?: string;
  /**
   * Whether writes are exactly-once by default, where possible. A call or a session can override this.
   * @default {false}
   */
  readonly exactlyOnce?: boolean;
}

/** The options of a client. `OPTION_TABLE` lists every numeric option with its default and range. */
export interface HoldfastOptions {
  /**
   * The endpoints of one database: its primary and its replicas. Only for `createHoldfast`: `connect` makes them
   * from its first argument.
   */
  readonly endpoints: readonly EndpointOptions[];
  /** Which endpoints may serve reads. @default {"primary"} */
  readonly readPreference?: ReadPreferenceName | ReadPreferenceOptions;
  /** The load balancing strategy. @default {"p2c"} */
  readonly balance?: BalanceOptions;
  /** Retries and timeouts. */
  readonly execution?: ExecutionOptions;
  /** The circuit breaker of each endpoint. */
  readonly circuit?: CircuitSettings;
  /** Retry budget: limits retries to a share of the calls, so that they cannot overload a weak database. */
  readonly retryBudget?: RetryBudgetOptions;
  /**
   * Hedged reads: sends a slow read to a second endpoint as well. The second attempt counts for `maxAttempts`
   * and the retry budget. The slower one is cancelled on its server, and its connection is closed. No second attempt
   * goes to an endpoint where callers wait for a connection, and a read with an unknown function is hedged only among
   * replicas. An endpoint that loses twice in a row gets a health check.
   *
   * @default {false}
   */
  readonly hedge?: HedgeOptions | false;
  /** The connection pool of each endpoint. */
  readonly pool?: PoolOptions;
  /** Health checks of the endpoints. */
  readonly probe?: ProbeOptions;
  /** Recovery of an endpoint that is down, failover and failback. */
  readonly recovery?: RecoveryOptions;
  /** The limits on calls that wait during a restart or a failover. */
  readonly buffer?: BufferOptions;
  /** Exactly-once writes. */
  readonly tokens?: TokenOptions;
  /** Outlier detection: ejects an endpoint that does worse than its peers. */
  readonly outlier?: OutlierOptions;
  /**
   * Slow start: how long until an endpoint that came back gets its full share of the load; 0: at once.
   * @default {10_000}
   * @range {0 to 3_600_000} ms
   */
  readonly rampMs?: number;
  /**
   * A shared store, in which processes exchange their health state: `durableObject(…)` or `workersKv(…)` from
   * `holdfast/cloudflare`, `denoKvStore(…)` from `holdfast/deno`, `redisStore(…)` from `holdfast/redis`,
   * `memoryStore()` from `holdfast/memory`. Only the first calls wait for it (`sharing.coldWaitMs`).
   * @default none: each process uses only its own health checks
   */
  readonly store?: Store;
  /** How processes share their health state through the `store`. */
  readonly sharing?: SharingOptions;
  /** Alert rules and where alerts are delivered; `false`: no alerts. */
  readonly alerts?: AlertOptions | false;
  /**
   * Converts the keys of `sql.insert` and `sql.update` to column names. `"snake"` writes `displayName` as `display_name`,
   * as `transform: "camelColumns"` does by itself. A function returns the column of a key.
   * @default none: a key is the column's name
   */
  readonly columnCase?: "snake" | ((key: string) => string);
  /** What your own database functions do: read or write. */
  readonly classify?: ClassifySettings;
  /** Read your own writes: how a session sees what it wrote. */
  readonly session?: ReadYourWritesOptions;
  /**
   * The settings that identify a tenant, such as `["role", "app.tenant"]`. A call whose session lacks one of them, or has
   * it empty, fails with a `UsageError` and is not sent, unless the session has `withoutTenant`. With `[]`, a call
   * outside a session has the rights of the login role.
   * @default none: as `[]`, but `withSession` and the request wrappers refuse a `role`
   */
  readonly requireTenant?: string | readonly string[];
  /**
   * How long close() waits for running work before it cancels it.
   * @default {5_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly closeTimeoutMs?: number;
  /** Receives every event. */
  readonly observer?: Observer;
  /**
   * Whether `console.warn` gets one line when a server or the store fails, and one when it is back. `false` also
   * turns off the client's warnings of mistakes.
   * @default {true, unless `observer` or a listener receives every event}
   */
  readonly warnings?: boolean;
  /** Traces every call and its attempts: `toOpenTelemetry()` from `holdfast/opentelemetry`. */
  readonly tracer?: Tracer;
  /**
   * Logs each statement with its duration and endpoint. `true` prints a line for each, and a function receives a record.
   * @default {false}
   */
  readonly logQueries?: boolean | ((query: LoggedQuery) => unknown) | QueryLogOptions;
}
