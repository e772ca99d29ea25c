/**
 * Metrics for the alert rules, all taken at one moment.
 *
 * @module
 */

import type { CircuitPhase, HealthState } from "../../model/event.ts";
import { isBarred, type ObservedRole } from "../../model/role-event.ts";

/** The metrics that alert rules can observe. An absent metric is unknown, such as a response time without traffic. */
export interface AlertMetrics {
  /** Endpoints declared or added, including those that are being removed. */
  readonly totalEndpoints: number;
  /** Endpoints that have a closed circuit and no `loginError`, and are not down, ejected, being removed, `outdated` or `foreign`. */
  readonly availableEndpoints: number;
  /** The share of available endpoints, 0 to 1; absent: there is no endpoint. */
  readonly availableRatio?: number;
  /** Available endpoints that are the primary, as far as is known: 0 or 1. */
  readonly availablePrimaries: number;
  /** Servers that take writes as a primary, besides the one in use (split brain). */
  readonly secondPrimaries?: number | undefined;
  /** 1 for five minutes after a `history` event, else 0. */
  readonly historyChanges?: number | undefined;
  /**
   * Mean of the smoothed response times of the available endpoints that have responded in the last 10 to 20 seconds, in
   * milliseconds; absent: none has.
   */
  readonly avgResponseMs?: number;
  /** Mean score of the endpoints, 0 to 100, without an outdated, foreign or disputed one that runs; absent: there is none. */
  readonly avgScore?: number;
  /** The worst of those scores, 0 to 100; absent: there is none. */
  readonly lowestScore?: number;
  /** The longest replication lag when last measured; absent: none is known. */
  readonly highestLagMs?: number;
  /** Replicas that have stopped replicating. */
  readonly stoppedReplicas?: number;
  /** 1 while a replica is down or refuses logins, else 0. A rule is checked for each replica by itself. */
  readonly replicaDown?: number;
  /** Connections open in this process. */
  readonly totalConnections: number;
  /** Callers waiting for a connection. */
  readonly waitingCallers: number;
  /** Calls in progress. */
  readonly runningCalls: number;
  /** The share of calls in the circuit breakers' windows that count as endpoint failures, 0 to 1; absent: no calls. */
  readonly failedRatio?: number;
  /** How many retries the retry budget currently allows. */
  readonly retryBudget: number;
  /**
   * 1 while the primary is not available, 0 while one is; absent: no primary is known, as where all
   * endpoints are read-only.
   */
  readonly missingPrimaries?: number;
}

/** The name of a metric in a {@link AlertMetrics}. */
export type AlertMetricName = keyof AlertMetrics;

const EVERY_NAME: Readonly<Record<AlertMetricName, true>> = {
  totalEndpoints: true,
  availableEndpoints: true,
  availableRatio: true,
  availablePrimaries: true,
  secondPrimaries: true,
  historyChanges: true,
  avgResponseMs: true,
  avgScore: true,
  lowestScore: true,
  highestLagMs: true,
  stoppedReplicas: true,
  totalConnections: true,
  waitingCallers: true,
  runningCalls: true,
  failedRatio: true,
  retryBudget: true,
  missingPrimaries: true,
  replicaDown: true,
};

/** Every name, for an error message. */
export const ALERT_METRIC_NAMES: readonly AlertMetricName[] = Object.keys(
  EVERY_NAME,
) as AlertMetricName[]; // its own keys

/** What decides whether an endpoint is available. */
export interface Standing {
  readonly draining: boolean;
  readonly role: ObservedRole;
  readonly circuit: CircuitPhase;
  /** Out of use, because it did worse than its peers (outlier detection). */
  readonly ejected: boolean;
  readonly disputed?: boolean;
  readonly loginError?: string;
  readonly health: HealthState;
}

/**
 * Whether an endpoint gets traffic. One with a half-open circuit gets a single call at a time, and
 * one that is down has that after each pause. So an endpoint counts again when its circuit has
 * closed.
 */
export function isAvailable(
  { draining, role, circuit, ejected, loginError, health, disputed }: Standing,
): boolean {
  return circuit === "closed" && !ejected && !draining && !isBarred(role) && !loginError &&
    health !== "down" && (disputed !== true || role === "primary");
}

/** What the metrics need of an endpoint's statistics. */
export interface Observed extends Standing {
  readonly score: number;
  readonly lagMs: number | undefined;
  readonly replicationStopped?: boolean;
  /** Smoothed answer time; 0: none yet. */
  readonly latencyMs: number;
  /** Median of the last 10 to 20 seconds; 0: no answer in them. */
  readonly p50Ms: number;
  readonly window: { readonly calls: number; readonly failures: number };
  readonly pool: { readonly size: number; readonly waiting: number };
}

/** What the metrics need of the client's statistics. */
export interface Observation {
  readonly endpoints: readonly Observed[];
  readonly running: number;
  readonly retryBudget: number;
  readonly secondPrimaries?: number;
  readonly historyChanges?: number;
}

/** Computes the metrics. A mean or a ratio of nothing is `NaN`, which a rule takes as unknown. */
export function alertMetricsOf(
  { endpoints, running, retryBudget, secondPrimaries, historyChanges }: Observation,
): AlertMetrics {
  const available = endpoints.filter(isAvailable);
  // The smoothed answer time does not expire: an endpoint that was slow and gets no calls any more
  // would count as slow for ever.
  const answering = available.filter((e) => e.p50Ms > 0);
  const calls = sum(endpoints.map((e) => e.window.calls));
  const lags = endpoints.map((e) => e.lagMs).filter((lagMs) => lagMs !== undefined);
  // A barred or disputed server has the score 0, and alerts of its own.
  const scores = endpoints.filter((e) => !(isBarred(e.role) || e.disputed) || e.health === "down")
    .map((e) => e.score);
  const availablePrimaries = available.filter((e) => e.role === "primary").length;
  const hasPrimary = endpoints.some((e) => e.role === "primary" || e.role === "outdated");
  return {
    totalEndpoints: endpoints.length,
    availableEndpoints: available.length,
    availableRatio: available.length / endpoints.length,
    availablePrimaries,
    secondPrimaries,
    historyChanges,
    avgResponseMs: mean(answering.map((e) => e.latencyMs)),
    avgScore: mean(scores),
    ...(scores.length > 0 && { lowestScore: Math.min(...scores) }),
    ...(lags.length > 0 && { highestLagMs: Math.max(...lags) }),
    stoppedReplicas: endpoints.filter((e) => e.replicationStopped).length,
    totalConnections: sum(endpoints.map((e) => e.pool.size)),
    waitingCallers: sum(endpoints.map((e) => e.pool.waiting)),
    runningCalls: running,
    failedRatio: sum(endpoints.map((e) => e.window.failures)) / calls,
    retryBudget,
    ...(hasPrimary && { missingPrimaries: availablePrimaries > 0 ? 0 : 1 }),
  };
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function mean(values: readonly number[]): number {
  return sum(values) / values.length;
}
