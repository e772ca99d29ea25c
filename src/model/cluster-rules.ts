/**
 * The quorum rules: when reports of several processes open an endpoint's circuit for all of them. They are
 * plain numbers, because they travel with each call to the store.
 *
 * @module
 */

import {
  CIRCUIT_NUMBERS,
  HOLDFAST_NUMBERS,
  OUTLIER_NUMBERS,
  SHARING_NUMBERS,
} from "./generated/defaults.ts";

/** All quorum rules. */
export interface ClusterRules {
  /**
   * The endpoint is down for everyone when more than this share of the processes that use it find it down.
   * @default {0.5}
   */
  readonly quorumRatio: number;
  /**
   * How long the store waits for further reports before it evaluates the evidence of a large fleet. Where the
   * whole fleet can report within that time, the store counts the reports instead.
   * @default {1000} (our choice)
   */
  readonly hearingMs: number;
  /** How long a report of a failure counts without being repeated. @default {30000}: three quiet syncs */
  readonly evidenceMs: number;
  /** The first pause after the circuit opened for everyone. Each failed trial doubles it. @default {1000} */
  readonly cooldownMs: number;
  /** The longest pause. @default {30000} */
  readonly maxCooldownMs: number;
  /**
   * A claimed trial without a result counts as lost after this time.
   * @default {10000} (our choice): ten times a probe's timeout
   */
  readonly trialTimeoutMs: number;
  /**
   * Slow start: the time until an endpoint that came back gets its full share of the load; 0: at once.
   * @default {10000}
   */
  readonly rampMs: number;
  /** The largest share of endpoints that may be out for everyone. @default {0.5} */
  readonly maxEjectedRatio: number;
  /**
   * Panic threshold: when fewer endpoints than this share are healthy, no further one is taken out, because the
   * rest would be overloaded.
   * @default {0.5} (Envoy)
   */
  readonly panicRatio: number;
  /** The time between two syncs of one process while all endpoints are healthy. @default {10000} */
  readonly quietSyncMs: number;
  /** The time between two syncs while an endpoint is not healthy. @default {1000} */
  readonly busySyncMs: number;
  /**
   * The target rate of syncs per second for all processes together.
   * @default {200}: a fifth of a Durable Object's soft limit of 1,000 requests a second
   */
  readonly syncsPerSecond: number;
}

/** The defaults, with sources in {@link ClusterRules}. */
export const CLUSTER_DEFAULTS: ClusterRules = {
  quorumRatio: SHARING_NUMBERS.quorumRatio,
  hearingMs: 1_000,
  evidenceMs: 30_000,
  cooldownMs: CIRCUIT_NUMBERS.cooldownMs,
  maxCooldownMs: CIRCUIT_NUMBERS.maxCooldownMs,
  trialTimeoutMs: 10_000,
  rampMs: HOLDFAST_NUMBERS.rampMs,
  maxEjectedRatio: OUTLIER_NUMBERS.maxEjectedRatio,
  panicRatio: OUTLIER_NUMBERS.panicRatio,
  quietSyncMs: SHARING_NUMBERS.quietSyncMs,
  busySyncMs: SHARING_NUMBERS.busySyncMs,
  syncsPerSecond: SHARING_NUMBERS.syncsPerSecond,
};
