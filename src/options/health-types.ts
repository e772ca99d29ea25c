/**
 * The options of circuit breakers, health checks, recovery and outlier detection. See `types.ts`.
 *
 * @module
 */

import type { DemoteHook, PromoteHook } from "../failover/state.ts";

/** The circuit breaker of each endpoint: when it opens, and how it closes again. */
export interface CircuitSettings {
  // As in Envoy and Finagle.
  /**
   * Failures in a row that open an endpoint's circuit.
   * @default {5}
   * @range {1 to 1_000_000} count
   */
  readonly consecutiveFailures?: number;
  // As in opossum.
  /**
   * Share of failed calls in the window that opens the circuit.
   * @default {0.5}
   * @range {0.01 to 1} ratio
   */
  readonly failureRatio?: number;
  // The default is low, because a single isolate makes few calls.
  /**
   * How many calls the window must have before a ratio can open the circuit.
   * @default {10}
   * @range {1 to 1_000_000} count
   */
  readonly minimumCalls?: number;
  // As in opossum.
  /**
   * Length of the window in which the ratios are measured.
   * @default {10_000}
   * @range {100 to 3_600_000} ms
   */
  readonly windowMs?: number;
  /**
   * A call that takes longer is slow, if `slowCallRatio` is given.
   * @default {1_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly slowCallMs?: number;
  // As in resilience4j.
  /**
   * Share of slow calls that opens the circuit.
   * @default off
   * @range {0.01 to 1} ratio
   */
  readonly slowCallRatio?: number;
  /**
   * How long the circuit stays open the first time; doubles with each reopening, with jitter.
   * @default {1_000}
   * @range {1 to 3_600_000} ms
   */
  readonly cooldownMs?: number;
  /**
   * The longest time that the circuit stays open before a trial. In a long outage, a circuit that is shared through
   * a `store` stays open up to 20 times as long.
   * @default {30_000}
   * @range {1 to 3_600_000} ms
   */
  readonly maxCooldownMs?: number;
  /**
   * Most trial calls at once while the circuit is half-open.
   * @default {1}
   * @range {1 to 1_000} count
   */
  readonly halfOpenTrials?: number;
  // As HAProxy's `rise 2`.
  /**
   * Successful trials in a row that close the circuit.
   * @default {2}
   * @range {1 to 1_000} count
   */
  readonly successesToClose?: number;
  /**
   * A trial without a result counts as lost after this time.
   * @default {30_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly trialTimeoutMs?: number;
  /**
   * Most calls that wait for an endpoint, as `buffer.maxWrites`; 0: an open circuit refuses calls at once.
   * @default {1_000_000}
   * @range {0 to 1_000_000} count
   */
  readonly maxWaiting?: number;
}

/** Health checks: how endpoints are probed. */
export interface ProbeOptions {
  /**
   * Time between two probes of an endpoint; 0: no periodic probes.
   * @default none: 10 s, and up to a minute while nothing changes
   * @range {0 to 2_147_483_647} ms
   */
  readonly intervalMs?: number;
  // As in ProxySQL.
  /**
   * How long an endpoint may take to answer a probe.
   * @default {1_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly timeoutMs?: number;
  /**
   * How long a statement runs before its endpoint is probed; less if the endpoint is usually fast.
   * @default {1_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly doubtAfterMs?: number;
  // As in HAProxy.
  /**
   * Failures in a row, ending with a failed probe, that mark an endpoint down.
   * @default {3}
   * @range {1 to 100} count
   */
  readonly fall?: number;
  // As in HAProxy.
  /**
   * Responses in a row that mark an endpoint up again.
   * @default {2}
   * @range {1 to 100} count
   */
  readonly rise?: number;
}

/**
 * Recovery of an endpoint that is down, in steps: refresh, rebuild the pool, rebuild the client, isolate. For a
 * primary, also failover and failback.
 */
export interface RecoveryOptions {
  /**
   * Attempts at each step of recovery before the next step.
   * @default {2}
   * @range {1 to 100} count
   */
  readonly attemptsPerRung?: number;
  /**
   * The pause after the first attempt of recovery; doubles with each attempt, with jitter.
   * @default {500}
   * @range {1 to 3_600_000} ms
   */
  readonly backoffMs?: number;
  /**
   * The longest pause between attempts of recovery.
   * @default {30_000}
   * @range {1 to 3_600_000} ms
   */
  readonly maxBackoffMs?: number;
  /**
   * `"automatic"`: a primary that stays down is replaced by the replica with the most recent data. Without synchronous
   * replication, writes that no replica had received are lost. Read `docs/self-managed-failover.md#requirements` first.
   * @default {"manual"}
   */
  readonly failover?: "manual" | "automatic";
  /**
   * Replicas that must confirm each commit; commits hang while fewer follow. Sets `synchronous_standby_names` in a
   * failover and, only with automatic failover, after the first health checks. There is no automatic failover until
   * it is in force (`docs/self-managed-failover.md#synchronous-replication`).
   * @default {0}: the server's own setting
   * @range {0 to 100} count
   */
  readonly synchronous?: number;
  /**
   * What happens when the only running primary lacks acknowledged writes, is on an older timeline, or has another
   * system identifier. `"follow"`: that server gets the calls, with a `history` event and an alert, unless it was
   * passed over while the primary ran. `"refuse"`: it gets no calls until an operator acts (`docs/failover.md#which-server-is-the-primary`).
   * @default {"follow"}
   */
  readonly onHistoryChange?: "follow" | "refuse";
  /**
   * How long automatic failover waits for a dead primary to come back. With 0, a restart replaces it.
   * @default {0}
   * @range {0 to 2_147_483_647} ms
   */
  readonly failoverAfterMs?: number;
  /**
   * `"automatic"`: the endpoint declared as the primary becomes the primary again once it is healthy.
   * @default {"manual"}
   */
  readonly failback?: "manual" | "automatic";
  // As in pgpool-II.
  /**
   * How long the declared primary must be a healthy replica before automatic failback.
   * @default {60_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly failbackAfterMs?: number;
  /**
   * Your own function to promote a replica, for example through a provider's API. It must be safe to repeat: holdfast
   * calls it again if it failed or had no effect for 5 s, and another process may call it too.
   * @default {undefined}
   */
  readonly promote?: PromoteHook;
  /** Called with the old primary after a switchover, to restart it as a replica. @default {undefined} */
  readonly demote?: DemoteHook;
}

/** Outlier detection: when an endpoint that does worse than its peers is ejected for a while. */
export interface OutlierOptions {
  /**
   * An endpoint slower than usual, and than its peers, by this factor is ejected.
   * @default {3}
   * @range {1 to 1_000} factor
   */
  readonly slownessRatio?: number;
  /**
   * An endpoint is ejected as slow only if it is slower than its peers by at least this time.
   * @default {20}
   * @range {0 to 2_147_483_647} ms
   */
  readonly minSlowerMs?: number;
  /**
   * An endpoint is ejected if its share of failed calls is higher than its peers' by this much.
   * @default {0.3}
   * @range {0.01 to 1} ratio
   */
  readonly failureRatio?: number;
  /**
   * Calls within a second that an endpoint needs to be compared with its peers.
   * @default {5}
   * @range {1 to 1_000_000} count
   */
  readonly minimumCalls?: number;
  // Envoy's default is 30 s.
  /**
   * How long the first ejection lasts; the nth lasts n times as long.
   * @default {5_000}
   * @range {1 to 3_600_000} ms
   */
  readonly baseEjectionMs?: number;
  // As in Envoy.
  /**
   * The longest ejection.
   * @default {300_000}
   * @range {1 to 3_600_000} ms
   */
  readonly maxEjectionMs?: number;
  /**
   * The largest share of endpoints that are ejected at once; 0: none. One of two endpoints may be ejected, but never
   * the last one.
   * @default {0.5}
   * @range {0 to 1} ratio
   */
  readonly maxEjectedRatio?: number;
  // As in Envoy.
  /**
   * If fewer endpoints than this share are healthy, none is ejected for being slow.
   * @default {0.5}
   * @range {0 to 1} ratio
   */
  readonly panicRatio?: number;
}
