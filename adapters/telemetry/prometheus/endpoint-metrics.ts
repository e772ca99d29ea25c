/**
 * The Prometheus metrics that are reported for each endpoint and its connection pool.
 *
 * @module
 */

import type { CircuitPhase, EndpointStats, HealthState, ObservedRole } from "../../../mod.ts";
import { byLabel, type Metric, metricsOf, samplesOf, seconds, states, summary } from "./metric.ts";

const ROLES: Readonly<Record<ObservedRole, true>> = {
  primary: true,
  replica: true,
  unknown: true,
  outdated: true,
  foreign: true,
};
const PHASES: Readonly<Record<CircuitPhase, true>> = {
  closed: true,
  open: true,
  halfOpen: true,
  isolated: true,
};
const HEALTH_STATES: Readonly<Record<HealthState, true>> = {
  alive: true,
  suspect: true,
  down: true,
};

/** Defines a metric that is read for each endpoint and has the endpoint's id in the label `endpoint`. */
const endpointMetric = metricsOf<EndpointStats>(({ endpoints }, read) =>
  endpoints.flatMap((one) =>
    samplesOf(read(one)).map(([labels, ...rest]) => [{ endpoint: one.id, ...labels }, ...rest])
  )
);

export const ENDPOINT_METRICS: readonly Metric[] = [
  endpointMetric(
    "gauge",
    "holdfast_endpoint_role",
    "1 for the endpoint's role, as far as it is known",
    (endpoint) => states("role", ROLES, endpoint.role),
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_circuit",
    "1 for the state of the endpoint's circuit breaker",
    (endpoint) => states("phase", PHASES, endpoint.circuit),
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_health",
    "1 for the endpoint's health state",
    (endpoint) => states("state", HEALTH_STATES, endpoint.health),
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_ejected",
    "1 while outlier detection has ejected the endpoint (this process)",
    (endpoint) => endpoint.ejected,
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_draining",
    "1 while the endpoint is being removed",
    (endpoint) => endpoint.draining,
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_score",
    "Health from 0 to 100 (this process)",
    (endpoint) => endpoint.score,
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_share_ratio",
    "Share of its usual load that the endpoint gets, 0 while its circuit is not closed (this process)",
    (endpoint) => endpoint.share,
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_in_flight",
    "Attempts running now (this process)",
    (endpoint) => endpoint.inFlight,
  ),
  endpointMetric(
    "counter",
    "holdfast_endpoint_attempts_total",
    "Attempts, by outcome; a retry can follow a failed attempt (this process)",
    ({ answered, failed }) => byLabel("outcome", { answered, failed }),
  ),
  endpointMetric(
    "summary",
    "holdfast_endpoint_answer_seconds",
    "Latency without the wait for a connection; quantiles of the last 10 to 20 seconds (this process)",
    ({ p50Ms, p95Ms, p99Ms, answers }) =>
      summary({ "0.5": p50Ms, "0.95": p95Ms, "0.99": p99Ms }, answers),
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_slowness_ratio",
    "Current latency divided by the endpoint's baseline (this process)",
    (endpoint) => endpoint.slowness,
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_lag_seconds",
    "Replication lag behind the primary; absent unless measured lately",
    (endpoint) => seconds(endpoint.lagMs),
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_server_connections",
    "Connections of all clients on the server; absent unless measured lately",
    (endpoint) => endpoint.connectionsUsed,
  ),
  endpointMetric(
    "gauge",
    "holdfast_endpoint_server_connections_max",
    "Connection limit of the server",
    (endpoint) => endpoint.connectionsMax,
  ),
  endpointMetric(
    "gauge",
    "holdfast_pool_connections",
    "Open connections (this process)",
    ({ pool }) => byLabel("state", { idle: pool.idle, used: pool.inUse }),
  ),
  endpointMetric(
    "gauge",
    "holdfast_pool_connecting",
    "Connects under way (this process)",
    ({ pool }) => pool.connecting,
  ),
  endpointMetric(
    "gauge",
    "holdfast_pool_waiting",
    "Callers who wait for a connection (this process)",
    ({ pool }) => pool.waiting,
  ),
  endpointMetric(
    "gauge",
    "holdfast_pool_limit",
    "Connections that may be in use at once (this process)",
    ({ pool }) => pool.limit,
  ),
  endpointMetric(
    "counter",
    "holdfast_pool_opened_total",
    "Connections opened (this process)",
    ({ pool }) => pool.created,
  ),
  endpointMetric(
    "counter",
    "holdfast_pool_closed_total",
    "Connections closed, by reason (this process)",
    ({ pool }) => byLabel("reason", pool.closed),
  ),
  endpointMetric(
    "counter",
    "holdfast_pool_waits_total",
    "Callers who had to wait for a connection (this process)",
    ({ pool }) => pool.acquire.waited,
  ),
  endpointMetric(
    "summary",
    "holdfast_pool_wait_seconds",
    "Time that waiting callers waited for a connection; quantiles of the last 10 to 20 seconds (this process)",
    ({ pool: { acquire: { p50Ms, p99Ms, waited, totalMs } } }) =>
      summary({ "0.5": p50Ms, "0.99": p99Ms }, { count: waited, totalMs }),
  ),
];
