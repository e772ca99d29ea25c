/**
 * The option types of `createHoldfast`. `table.ts` holds the default, range and description of every number.
 *
 * @module
 */

import type { Strategy, StrategyName } from "../routing/balance/strategy.ts";
import type { RoleWord, Tags } from "../model/endpoint.ts";
import type { ReadPreferenceMode } from "../model/read-preference.ts";
import type { Tracer } from "../model/trace.ts";
import type { Connector, Observer, Store } from "../ports.ts";
import type { TimeoutStrategy } from "../call/rules/execution.ts";
import type { RetryStrategy } from "../call/rules/retry-strategy.ts";
import type { AlertOptions } from "./alerts.ts";
import type { BufferOptions } from "./buffer.ts";
import type { SharingOptions } from "./sharing.ts";
import type { DemoteHook, PromoteHook } from "../failover/state.ts";

/** One endpoint of the database. */
export interface EndpointOptions {
  /** The endpoint's name, of your choice and unique. It appears in results, events and errors. */
  readonly id: string;
  /** Opens connections with your driver: `postgres("postgres://…")` from `holdfast/postgres`. */
  readonly connector: Connector;
  /** The endpoint's role, if you know it. holdfast finds out the present role in any case. */
  readonly role?: RoleWord;
  /** The endpoint's share of the load. 0: standby, used only when no other endpoint is left. @default {1} */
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
   * Set `"session"` for a pooler in session mode, if `db.reserve()` could not find that out by itself. Never
   * set it for a pooler in transaction mode: settings and locks would reach other clients.
   *
   * @default holdfast finds it out when it matters
   */
  readonly pooler?: "session";
  /** Most connections to this endpoint. @default {`pool.max`} */
  readonly maxConnections?: number;
}

/** The words for a read preference: MongoDB's, and `replica` for `secondary`. */
export type ReadPreferenceWord = ReadPreferenceMode | "replica" | "replicaPreferred";

/** Read preference: which endpoints may serve reads. */
export interface ReadPreferenceOptions {
  /** The mode, such as `secondaryPreferred`: a replica if one is available, else the primary. */
  readonly mode: ReadPreferenceWord;
  /** Tag sets in order of preference. The first set that matches some endpoint is used. */
  readonly tags?: Tags | readonly Tags[];
  /** `nearest`: endpoints up to this much slower than the fastest one count as near. @default {15} */
  readonly latencyWindowMs?: number;
  /**
   * The highest replication lag of a replica that may serve these reads, in milliseconds. The lag is measured
   * with every full probe, so a read may be older by `probe.intervalMs`. Without it, a call uses its session's
   * value, and a session the client's.
   * @default {undefined}: any lag is accepted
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
  /** When a failed call is tried again. @default {RetryStrategy.exponential()} */
  readonly retry?: RetryStrategy;
  /** The timeouts of connects, queries and transactions. @default {TimeoutStrategy.default()} */
  readonly timeout?: Partial<TimeoutStrategy>;
}

/** The circuit breaker of each endpoint: when it opens, and how it closes again. */
export interface CircuitSettings {
  /** Failures in a row that open an endpoint's circuit (Envoy, Finagle). @default {5} */
  readonly consecutiveFailures?: number;
  /** Share of failed calls in the window that opens the circuit (opossum). @default {0.5} */
  readonly failureRatio?: number;
  /** Calls in the window before a ratio counts; low, because a single isolate makes few calls. @default {10} */
  readonly minimumCalls?: number;
  /** Length of the window in which the ratios are measured (opossum). @default {10_000} */
  readonly windowMs?: number;
  /** A call that takes longer is slow, if `slowCallRatio` is given. @default {1_000} */
  readonly slowCallMs?: number;
  /** Share of slow calls that opens the circuit (resilience4j); off unless given. */
  readonly slowCallRatio?: number;
  /** How long the circuit stays open the first time; doubles with each reopening, with jitter. @default {1_000} */
  readonly cooldownMs?: number;
  /** The longest time that the circuit stays open before a trial. @default {30_000} */
  readonly maxCooldownMs?: number;
  /** Most trial calls at once while the circuit is half-open. @default {1} */
  readonly halfOpenTrials?: number;
  /** Successful trials in a row that close the circuit (HAProxy rise 2). @default {2} */
  readonly successesToClose?: number;
  /** A trial without a result counts as lost after this time. @default {30_000} */
  readonly trialTimeoutMs?: number;
  /**
   * Most calls that wait for an endpoint, as `buffer.maxWrites`; 0: an open circuit refuses calls at once.
   * @default {1_000_000}; 0 if other numbers of `circuit` are changed, so that the circuit refuses calls as
   * configured
   */
  readonly maxWaiting?: number;
}

/**
 * Hedged reads: when a slow read is sent to a second endpoint as well. Either after a fixed time, or after the
 * 95th percentile of the first endpoint's response times in the last 10 to 20 seconds, if there were at least
 * ten.
 */
export type HedgeOptions =
  | { readonly afterMs: number }
  | { readonly after: "p95"; readonly minMs?: number };

/** The connection pool of each endpoint. */
export interface PoolOptions {
  /** Connections to each endpoint that stay open although no call needs them. @default {0} */
  readonly min?: number;
  /** Most connections to one endpoint (pg-pool, postgres.js). @default {10} */
  readonly max?: number;
  /** Most calls that wait for a connection to one endpoint. @default {250_000} */
  readonly maxQueue?: number;
  /** Most connects to one endpoint at once (MongoDB CMAP). @default {2} */
  readonly maxConnecting?: number;
  /** Most quick statements sent together on one connection; 1: no pipelining. @default {256} */
  readonly maxPipeline?: number;
  /**
   * How long a call waits for a connection before it tries another endpoint. Without another one, or in a queue that
   * moves fast enough, it waits until its deadline, unless this option is set. @default {5_000}
   */
  readonly acquireTimeoutMs?: number;
  /** How long a connection may be idle before it is closed (pg-pool); 0: for ever. @default {10_000} */
  readonly idleTimeoutMs?: number;
  /**
   * The highest age of a connection, which is replaced between half of it and all of it (postgres.js); 0: never.
   * @default {3_600_000}
   */
  readonly maxLifetimeMs?: number;
  /** A connection that was idle for this long is checked before it is used; 0: never. @default {30_000} */
  readonly validateAfterIdleMs?: number;
  /**
   * If answers are slower than usual by more than this factor, fewer calls may run at once (Gradient2); 0: never.
   * @default {2}
   */
  readonly latencyTolerance?: number;
  /**
   * Whether the process may exit while connections are idle, as with the same option of `pg`: a script then
   * needs no `close()`. Running calls, transactions and reserved connections keep the process alive.
   * @default {false}
   */
  readonly allowExitOnIdle?: boolean;
  /**
   * Whether quick writes are pipelined too, while statements outnumber connections. For writes that never wait for locks, such as
   * appends: one that waits holds up as many as 31 others, and they share its timeout or broken connection.
   * @default {false}
   */
  readonly pipelineWrites?: boolean;
}

/** Health checks: how endpoints are probed. */
export interface ProbeOptions {
  /** Time between two probes of an endpoint (MongoDB heartbeat); 0: no periodic probes. @default {10_000} */
  readonly intervalMs?: number;
  /** How long an endpoint may take to answer a probe (ProxySQL). @default {1_000} */
  readonly timeoutMs?: number;
  /**
   * A statement without an answer for this long triggers a probe of its endpoint; sooner where it is usually
   * fast.
   * @default {1_000}
   */
  readonly doubtAfterMs?: number;
  /** Failures in a row, the last one a probe's, after which an endpoint is down (HAProxy). @default {3} */
  readonly fall?: number;
  /** Answers in a row after which an endpoint is up again (HAProxy). @default {2} */
  readonly rise?: number;
}

/**
 * Recovery of an endpoint that is down, in steps: refresh, rebuild the pool, rebuild the client, isolate. For a
 * primary, also failover and failback.
 */
export interface RecoveryOptions {
  /** Attempts at each step of recovery before the next step. @default {2} */
  readonly attemptsPerRung?: number;
  /** The pause after the first attempt of recovery; doubles with each attempt, with jitter. @default {500} */
  readonly backoffMs?: number;
  /** The longest pause between attempts of recovery. @default {30_000} */
  readonly maxBackoffMs?: number;
  /**
   * `"automatic"`: a primary that stays down is replaced by the replica with the most recent data. Without
   * synchronous replication, that loses writes which no replica had received. Read docs/failover.md, "What it
   * demands", before you choose it.
   * @default {"manual"}
   */
  readonly failover?: "manual" | "automatic";
  /**
   * How many replicas must confirm a commit before it is acknowledged. With 1 or more, a failover loses no
   * acknowledged write. holdfast sets `synchronous_standby_names` accordingly, on the present primary and on a
   * new one.
   * @default {0}: as the database is configured
   */
  readonly synchronous?: number;
  /**
   * What happens when the only living primary lacks acknowledged writes, has an older timeline, or has another
   * system identifier. `"follow"`: it gets the calls, with a `history` event and an alert. `"refuse"`: it gets
   * none until an operator acts (docs/failover.md, "Who decides").
   * @default {"follow"}
   */
  readonly onHistoryChange?: "follow" | "refuse";
  /** How long a primary that is certainly down may still come back before it is replaced. @default {0} */
  readonly failoverAfterMs?: number;
  /**
   * `"automatic"`: the endpoint declared as the primary becomes the primary again once it is healthy.
   * @default {"manual"}
   */
  readonly failback?: "manual" | "automatic";
  /**
   * With `failback`: how long the declared primary must have been a healthy replica (pgpool-II).
   * @default {60_000}
   */
  readonly failbackAfterMs?: number;
  /**
   * Promotes a replica in place of holdfast: for managed databases, through the provider's API. It is called
   * once, and again only if it failed or had no effect for 5 s.
   * @default {undefined}
   */
  readonly promote?: PromoteHook;
  /** Called with the old primary after a switchover, to restart it as a replica. @default {undefined} */
  readonly demote?: DemoteHook;
}

/** Outlier detection: when an endpoint that does worse than its peers is ejected for a while. */
export interface OutlierOptions {
  /** An endpoint slower than usual, and than its peers, by this factor is ejected. @default {3} */
  readonly slownessRatio?: number;
  /** The least by which it must also be slower than its peers. @default {20} */
  readonly minSlowerMs?: number;
  /**
   * An endpoint is also ejected if its share of failed calls is higher than its peers' by this much.
   * @default {0.3}
   */
  readonly failureRatio?: number;
  /** Calls within a second that an endpoint needs to be compared with its peers. @default {5} */
  readonly minimumCalls?: number;
  /** How long the first ejection lasts; the nth lasts n times as long (Envoy 30 s). @default {5_000} */
  readonly baseEjectionMs?: number;
  /** The longest ejection (Envoy). @default {300_000} */
  readonly maxEjectionMs?: number;
  /** Most endpoints ejected at once; one of two is allowed, the last one never; 0: none. @default {0.5} */
  readonly maxEjectedRatio?: number;
  /** If fewer endpoints than this share are healthy, none is ejected for being slow (Envoy). @default {0.5} */
  readonly panicRatio?: number;
}

/**
 * What your own database functions do, because a statement's text does not show it. Names, with or without a
 * schema.
 */
export interface ClassifySettings {
  /** Functions that write. A `SELECT` that calls one goes to the primary. @default {[]} */
  readonly writingFunctions?: readonly string[];
  /** Functions that only read. A `SELECT` that calls one and reads no table then counts as a read. @default {[]} */
  readonly readingFunctions?: readonly string[];
}

/** Read your own writes: how a session sees what it wrote (`docs/read-your-writes.md`). */
export interface ReadYourWritesOptions {
  /**
   * How long a session reads from the primary after its own write, if the database reports no positions. 0:
   * sessions do not track their writes at all.
   * @default {2_000}
   */
  readonly pinAfterWriteMs?: number;
  /**
   * How long a read waits for a replica to reach the session's bookmark before it goes to the primary.
   * @default {5}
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
   * Whether every write that can have a token gets one, unless its call or session says otherwise.
   * @default {false}
   */
  readonly exactlyOnce?: boolean;
}

/** The options of `createHoldfast`. `OPTION_TABLE` lists every number with its default and range. */
export interface HoldfastOptions {
  /** The endpoints of one database: its primary and its replicas. */
  readonly endpoints: readonly EndpointOptions[];
  /** Which endpoints may serve reads. @default {"primary"} */
  readonly readPreference?: ReadPreferenceWord | ReadPreferenceOptions;
  /** The load balancing strategy. @default {"p2c"} */
  readonly balance?: BalanceOptions;
  /** Retries and timeouts. */
  readonly execution?: ExecutionOptions;
  /** The circuit breaker of each endpoint. */
  readonly circuit?: CircuitSettings;
  /** Retry budget (Finagle): limits retries to a share of the calls, so that they cannot overload a weak database. */
  readonly retryBudget?: {
    /** Retries allowed per call, measured over ten seconds (Finagle). @default {0.2} */
    readonly ratio?: number;
    /** Retries that are always allowed, however few calls there are (Finagle). @default {10} */
    readonly minRetriesPerSecond?: number;
  };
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
   */
  readonly rampMs?: number;
  /**
   * A shared store, in which processes exchange their health state: `durableObject(…)` or `workersKv(…)` from
   * `holdfast/cloudflare`, `denoKvStore(…)` from `holdfast/deno`, `redisStore(…)` from `holdfast/redis`,
   * `memoryStore()` from `holdfast/memory`. Only the first calls wait for it (`sharing.coldWaitMs`).
   * @default {undefined}: each process relies on its own health checks
   */
  readonly store?: Store;
  /** How processes share their health state through the `store`. */
  readonly sharing?: SharingOptions;
  /** Alert rules and where alerts are delivered; `false`: no alerts. */
  readonly alerts?: AlertOptions | false;
  /** What your own database functions do: read or write. */
  readonly classify?: ClassifySettings;
  /** Read your own writes: how a session sees what it wrote. */
  readonly session?: ReadYourWritesOptions;
  /** How long close() waits for running work before it cancels it. @default {5_000} */
  readonly closeTimeoutMs?: number;
  /** Gets every event. */
  readonly observer?: Observer;
  /** Traces every call and its attempts: `toOpenTelemetry()` from `holdfast/opentelemetry`. */
  readonly tracer?: Tracer;
}
