/**
 * The numeric options of background work: connection pools, health checks, recovery, outlier detection, alerts.
 *
 * @module
 */

import { MAX_MS, type OptionRow } from "./row.ts";

/** The paths of the numeric options of background work. */
export type UpkeepOptionPath =
  | "pool.min"
  | "pool.max"
  | "pool.maxQueue"
  | "pool.maxConnecting"
  | "pool.maxPipeline"
  | "pool.acquireTimeoutMs"
  | "pool.idleTimeoutMs"
  | "pool.maxLifetimeMs"
  | "pool.validateAfterIdleMs"
  | "pool.latencyTolerance"
  | "probe.intervalMs"
  | "probe.timeoutMs"
  | "probe.doubtAfterMs"
  | "probe.fall"
  | "probe.rise"
  | "recovery.attemptsPerRung"
  | "recovery.backoffMs"
  | "recovery.maxBackoffMs"
  | "recovery.synchronous"
  | "recovery.failoverAfterMs"
  | "recovery.failbackAfterMs"
  | "outlier.slownessRatio"
  | "outlier.minSlowerMs"
  | "outlier.failureRatio"
  | "outlier.minimumCalls"
  | "outlier.baseEjectionMs"
  | "outlier.maxEjectionMs"
  | "outlier.maxEjectedRatio"
  | "outlier.panicRatio"
  | "alerts.intervalMs"
  | "alertRule.forMs"
  | "alertRule.clearForMs"
  | "rampMs";

/** Sources: HAProxy, MongoDB CMAP, pg-pool, postgres.js, Envoy, Netflix concurrency-limits. */
export const UPKEEP_ROWS: Readonly<Record<UpkeepOptionPath, OptionRow>> = {
  "pool.min": {
    default: 0,
    unit: "count",
    range: [0, 10_000],
    says: "connections to each endpoint that stay open although no call needs them",
  },
  "pool.max": {
    default: 10,
    unit: "count",
    range: [1, 10_000],
    says: "most connections to one endpoint (pg-pool, postgres.js)",
  },
  // `pg` has no limit, and programs start a query for each row of a file. A waiting query takes about 3 kB, so a full queue
  // of them stays below 1 GB.
  "pool.maxQueue": {
    default: 250_000,
    unit: "count",
    range: [0, 1_000_000],
    says: "most calls that wait for a connection to one endpoint",
  },
  "pool.maxConnecting": {
    default: 2,
    unit: "count",
    range: [1, 1_000],
    says: "most connects to one endpoint at once (MongoDB CMAP)",
  },
  "pool.maxPipeline": {
    default: 256,
    unit: "count",
    range: [1, 1_000],
    says: "most quick statements sent together on one connection; 1: no pipelining",
  },
  "pool.acquireTimeoutMs": {
    default: 5_000,
    unit: "ms",
    range: [1, MAX_MS],
    says:
      "how long a call waits for a connection before it tries another endpoint or, if this is set, fails",
  },
  "pool.idleTimeoutMs": {
    default: 10_000,
    unit: "ms",
    range: [0, MAX_MS],
    says: "how long a connection may be idle before it is closed (pg-pool); 0: for ever",
  },
  "pool.maxLifetimeMs": {
    default: 3_600_000,
    unit: "ms",
    range: [0, MAX_MS],
    says:
      "the highest age of a connection, which is replaced between half of it and all of it (postgres.js); 0: never",
  },
  "pool.validateAfterIdleMs": {
    default: 30_000,
    unit: "ms",
    range: [0, MAX_MS],
    says: "a connection that was idle for this long is checked before it is used; 0: never",
  },
  "pool.latencyTolerance": {
    default: 2,
    unit: "factor",
    range: [0, 1_000],
    says:
      "if answers are slower than usual by more than this factor, fewer calls may run at once (Gradient2); 0: never",
  },
  "probe.intervalMs": {
    default: 10_000,
    unit: "ms",
    range: [0, MAX_MS],
    says: "time between two probes of an endpoint (MongoDB heartbeat); 0: no periodic probes",
  },
  "probe.timeoutMs": {
    default: 1_000,
    unit: "ms",
    range: [1, MAX_MS],
    says: "how long an endpoint may take to answer a probe (ProxySQL)",
  },
  "probe.doubtAfterMs": {
    default: 1_000,
    unit: "ms",
    range: [1, MAX_MS],
    says:
      "a statement without an answer for this long triggers a probe of its endpoint; sooner where it is usually fast",
  },
  "probe.fall": {
    default: 3,
    unit: "count",
    range: [1, 100],
    says: "failures in a row, the last one a probe's, after which an endpoint is down (HAProxy)",
  },
  "probe.rise": {
    default: 2,
    unit: "count",
    range: [1, 100],
    says: "answers in a row after which an endpoint is up again (HAProxy)",
  },
  "recovery.attemptsPerRung": {
    default: 2,
    unit: "count",
    range: [1, 100],
    says: "attempts at each step of recovery before the next step",
  },
  "recovery.backoffMs": {
    default: 500,
    unit: "ms",
    range: [1, 3_600_000],
    says: "the pause after the first attempt of recovery; doubles with each attempt, with jitter",
  },
  "recovery.maxBackoffMs": {
    default: 30_000,
    unit: "ms",
    range: [1, 3_600_000],
    says: "the longest pause between attempts of recovery",
  },
  "recovery.synchronous": {
    default: 0,
    unit: "count",
    range: [0, 100],
    says:
      "replicas that must confirm a commit (`ANY k`), also after a failover; 0: as the database is configured",
  },
  "recovery.failoverAfterMs": {
    default: 0,
    unit: "ms",
    range: [0, MAX_MS],
    says: "how long a primary that is certainly down may still come back before it is replaced",
  },
  "recovery.failbackAfterMs": {
    default: 60_000,
    unit: "ms",
    range: [0, MAX_MS],
    says:
      "with `failback`: how long the declared primary must have been a healthy replica (pgpool-II)",
  },
  "outlier.slownessRatio": {
    default: 3,
    unit: "factor",
    range: [1, 1_000],
    says: "an endpoint slower than usual, and than its peers, by this factor is ejected",
  },
  "outlier.minSlowerMs": {
    default: 20,
    unit: "ms",
    range: [0, MAX_MS],
    says: "the least by which it must also be slower than its peers",
  },
  "outlier.failureRatio": {
    default: 0.3,
    unit: "ratio",
    range: [0.01, 1],
    says:
      "an endpoint is also ejected if its share of failed calls is higher than its peers' by this much",
  },
  "outlier.minimumCalls": {
    default: 5,
    unit: "count",
    range: [1, 1_000_000],
    says: "calls within a second that an endpoint needs to be compared with its peers",
  },
  "outlier.baseEjectionMs": {
    default: 5_000,
    unit: "ms",
    range: [1, 3_600_000],
    says: "how long the first ejection lasts; the nth lasts n times as long (Envoy 30 s)",
  },
  "outlier.maxEjectionMs": {
    default: 300_000,
    unit: "ms",
    range: [1, 3_600_000],
    says: "the longest ejection (Envoy)",
  },
  "outlier.maxEjectedRatio": {
    default: 0.5,
    unit: "ratio",
    range: [0, 1],
    says: "most endpoints ejected at once; one of two is allowed, the last one never; 0: none",
  },
  "outlier.panicRatio": {
    default: 0.5,
    unit: "ratio",
    range: [0, 1],
    says: "if fewer endpoints than this share are healthy, none is ejected for being slow (Envoy)",
  },
  "alerts.intervalMs": {
    default: 5_000,
    unit: "ms",
    range: [100, MAX_MS],
    says: "time between two checks of the alert rules",
  },
  "alertRule.forMs": {
    default: 10_000,
    unit: "ms",
    range: [0, MAX_MS],
    says: "how long a value must be beyond the threshold before the alert fires: two checks",
  },
  "alertRule.clearForMs": {
    default: 10_000,
    unit: "ms",
    range: [0, MAX_MS],
    says: "how long a value must be at `clearAt` or better before the alert is resolved",
  },
  rampMs: {
    default: 10_000,
    unit: "ms",
    range: [0, 3_600_000],
    says:
      "slow start: how long until an endpoint that came back gets its full share of the load; 0: at once",
  },
};
