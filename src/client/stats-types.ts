/**
 * The result of `db.stats()`.
 *
 * @module
 */

import type { Access, Tags } from "../model/endpoint.ts";
import type { CircuitPhase, HealthState, RecoveryStep } from "../model/event.ts";
import type { ObservedRole } from "../model/role-event.ts";
import type { Dialect } from "../model/statement.ts";
import type { OutcomeKind } from "../model/outcome.ts";
import type { BufferStats } from "../failover/waiting/wait-queue-stats.ts";
import type { PoolStats } from "../pool/pool-counts.ts";
import type { SharingStats } from "../sharing/sharing-stats.ts";
import type { AlertStats } from "../observability/alert-queues.ts";

/** The statistics of one endpoint. */
export interface EndpointStats {
  /** The endpoint's id. */
  readonly id: string;
  /** The server's `host:port`, or a Hyperdrive binding's name, such as `env.DB`. Absent if the connector names neither. */
  readonly address?: string;
  /** The endpoint's current role, as far as the client knows. */
  readonly role: ObservedRole;
  /** Whether the endpoint may serve reads, writes or both. */
  readonly access: Access;
  /** The configured weight for load balancing. */
  readonly weight: number;
  /** The configured tags. */
  readonly tags: Tags;
  /** The state of the circuit breaker. */
  readonly circuit: CircuitPhase;
  /** The health score, from 0 (worst) to 100. */
  readonly score: number;
  /**
   * The deductions from the score, such as `"12 of 40 attempts failed: −30"`. They add up to 100 − score, or to more if
   * the score is 0.
   */
  readonly because: readonly string[];
  /** Whether the endpoint is alive, as far as is known. It is also `down` with a `loginError`, or if the store has recorded that. */
  readonly health: HealthState;
  /** The error code, such as `28P01` or `53300`, while logins are refused and no connection is open. */
  readonly loginError?: string;
  /** Present while a replica lacks changes of the primary and applies none, also if it has not followed a failover. */
  readonly replicationStopped?: boolean;
  /** Why an `outdated` or `foreign` server gets no calls, and how to repair it. Absent until it has answered a check. */
  readonly advice?: string;
  /** It is one of several running primaries between which nothing decides. The one that gets no reads has the role `unknown`. */
  readonly disputed?: boolean;
  /** Its timeline, while it is `disputed`. */
  readonly timeline?: number;
  /** Whether outlier detection has ejected the endpoint. */
  readonly ejected: boolean;
  /**
   * The share of its load that the endpoint gets, 0.1 to 1: less than 1 during slow start. 0 while
   * its circuit is not closed.
   */
  readonly share: number;
  /** The last step of the recovery, while the endpoint is down. */
  readonly recovery: RecoveryStep | undefined;
  /** Attempts in progress. */
  readonly inFlight: number;
  /** Successful attempts since the start. */
  readonly answered: number;
  /** Attempts failed since the start, for whatever reason. */
  readonly failed: number;
  /** The kind of the last failed attempt's error. */
  readonly lastFailure: OutcomeKind | undefined;
  /** Attempts per second over the window of the circuit breaker. */
  readonly perSecond: number;
  /**
   * The calls in the circuit breaker's window, and how many failed or were slow. Failed health checks count as
   * failures; errors of a statement or a caller do not.
   */
  readonly window: { readonly calls: number; readonly failures: number; readonly slow: number };
  /** The smoothed response time; 0: no response yet. */
  readonly latencyMs: number;
  /** The median response time of the last 10 to 20 seconds; 0: no responses. */
  readonly p50Ms: number;
  /** The 95th percentile of the response times of the last 10 to 20 seconds; 0: no responses. */
  readonly p95Ms: number;
  /** The 99th percentile of the response times of the last 10 to 20 seconds; 0: no responses. */
  readonly p99Ms: number;
  /** The number and the sum of all response times measured since the start. */
  readonly answers?: { readonly count: number; readonly totalMs: number };
  /**
   * The current response time divided by the endpoint's usual one; 1: as usual, or not known. One response counts as
   * ten times the usual at most, so a single statement that waits for a lock changes little.
   */
  readonly slowness: number;
  /**
   * The replication lag behind the primary. `undefined`: the server is a primary, is `outdated` or `foreign`, does not
   * answer, or was not measured in the last three intervals of the health checks (30 s at least).
   */
  readonly lagMs: number | undefined;
  /** The server's open connections, including those of other clients; `undefined` unless measured as recently as a lag. */
  readonly connectionsUsed: number | undefined;
  /** The server's connection limit; `undefined` with `connectionsUsed`. */
  readonly connectionsMax: number | undefined;
  /** The statistics of the endpoint's connection pool. */
  readonly pool: PoolStats;
  /** Whether the endpoint is being removed, and only finishes its running calls. */
  readonly draining: boolean;
  /**
   * If the endpoint has several hosts: the statistics of each host, with `host:port` as its `id`. The endpoint's own
   * counters are their sums; its role, health and times are those of the host in use.
   */
  readonly hosts?: readonly EndpointStats[];
  /** The host in use, if the endpoint has several. */
  readonly host?: string;
}

/** The statistics of all endpoints together. */
export interface TotalStats {
  /** The number of endpoints. */
  readonly endpoints: number;
  /** Endpoints that have a closed circuit and no `loginError`, and are not down, ejected, being removed, `outdated` or `foreign`. */
  readonly available: number;
  /** Successful attempts since the start. */
  readonly answered: number;
  /** Failed attempts since the start. */
  readonly failed: number;
  /** Attempts per second over the window of the circuit breakers. */
  readonly perSecond: number;
  /** The median response time of the last 10 to 20 seconds; 0: no responses. */
  readonly p50Ms: number;
  /** The 95th percentile of the response times of the last 10 to 20 seconds; 0: no responses. */
  readonly p95Ms: number;
  /** The 99th percentile of the response times of the last 10 to 20 seconds; 0: no responses. */
  readonly p99Ms: number;
  /** The mean health score, from 0 to 100. */
  readonly score: number;
  /** Open connections in all pools. */
  readonly connections: number;
  /** Calls that are waiting for a connection. */
  readonly waiting: number;
}

/** Reads that had to see earlier writes of their session, since the start. */
export interface BookmarkStats {
  /** Reads served by a replica that had the session's writes. */
  readonly byReplica: number;
  /** Reads served by a replica after a check of its WAL position; included in `byReplica`. */
  readonly asked: number;
  /** How often a checked replica did not have the session's writes within `session.catchUpMs`. */
  readonly behind: number;
  /** Reads served by the primary, although their read preference allowed a replica. */
  readonly byPrimary: number;
  /** Reads sent to the primary because the WAL position of the session's writes was not known. */
  readonly pinned: number;
}

/** All statistics of a client. */
export interface Stats {
  /** The SQL dialect of the endpoints. */
  readonly dialect: Dialect;
  /** The statistics of each endpoint. */
  readonly endpoints: readonly EndpointStats[];
  /** The statistics of all endpoints together. */
  readonly total: TotalStats;
  /** The id of the primary, as far as is known. */
  readonly primary: string | undefined;
  /** Present while writes are refused, because nothing shows which of these primaries is the right one. */
  readonly disputed?: readonly string[];
  /**
   * Present while the primary (`by`) is away, and a server that lacks its writes (`id`) runs as a primary but gets no
   * calls: an old primary, a promoted copy or another cluster. `replica` is a replica that has those writes, and so the
   * safer one to promote. `db.failover(by, id)` chooses the outdated server.
   */
  readonly replacedPrimary?: {
    readonly id: string;
    readonly by: string;
    readonly replica?: string;
  };
  /** The highest primary generation seen (PostgreSQL: timeline); 0: none yet. */
  readonly epoch: number;
  /** Calls in progress. */
  readonly running: number;
  /** Calls and transactions that ended in an error since the start. Each emitted a `failed` event. */
  readonly failedCalls: number;
  /** Whether so few endpoints are healthy that ejections are ignored (`outlier.panicRatio`). */
  readonly panic: boolean;
  /** How many retries the retry budget currently allows. */
  readonly retryBudget: number;
  /** Where the reads ran that had to see their session's writes. */
  readonly bookmarks: BookmarkStats;
  /** The firing alerts, and the counts of deliveries. */
  readonly alerts: AlertStats;
  /** By the name of each firing rule: its text, and the servers that it is about. Absent if none fires. */
  readonly alertMessages?: Readonly<Record<string, string>>;
  /** Calls that wait for a primary. */
  readonly buffer: BufferStats;
  /** The shared state; `undefined`: there is no store. */
  readonly sharing: SharingStats | undefined;
}
