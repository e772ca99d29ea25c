/**
 * The Prometheus metrics that describe the client as a whole rather than one endpoint.
 *
 * @module
 */

import type { BufferStats, SharingStats, Stats } from "../../../mod.ts";
import { byLabel, type Metric, metricsOf, seconds, states } from "./metric.ts";

const BUFFER_PHASES: Readonly<Record<BufferStats["phase"], true>> = {
  idle: true,
  buffering: true,
  draining: true,
};
const SHARING_STATES: Readonly<Record<SharingStats["state"], true>> = {
  cold: true,
  fresh: true,
  stale: true,
  lost: true,
};

const clientMetric = metricsOf<Stats>((stats, read) => read(stats));

/** Defines a metric that is reported only if the client shares state with other processes through a store. */
const sharingMetric = metricsOf<SharingStats>(({ sharing }, read) => sharing && read(sharing));

export const PROCESS_METRICS: readonly Metric[] = [
  clientMetric("gauge", "holdfast_endpoints", "Endpoints", ({ total }) => total.endpoints),
  clientMetric(
    "gauge",
    "holdfast_endpoints_available",
    "Endpoints that get traffic",
    ({ total }) => total.available,
  ),
  clientMetric(
    "gauge",
    "holdfast_primary_known",
    "1 while there is a primary that takes calls",
    ({ primary, disputed, endpoints }) =>
      !disputed &&
      endpoints.some(({ id, circuit, health }) =>
        id === primary && circuit === "closed" && health !== "down"
      ),
  ),
  clientMetric(
    "gauge",
    "holdfast_epoch",
    "The primary's generation, 0 if none is known",
    ({ epoch }) => epoch,
  ),
  clientMetric(
    "gauge",
    "holdfast_calls_running",
    "Calls under way (this process)",
    ({ running }) => running,
  ),
  clientMetric(
    "counter",
    "holdfast_calls_failed_total",
    "Calls and transactions that ended with an error (this process)",
    ({ failedCalls }) => failedCalls,
  ),
  clientMetric(
    "gauge",
    "holdfast_panic",
    "1 while so few endpoints are healthy that ejections are ignored (this process)",
    ({ panic }) => panic,
  ),
  clientMetric(
    "gauge",
    "holdfast_retry_budget",
    "Retries left in the retry budget (this process)",
    ({ retryBudget }) => retryBudget,
  ),
  clientMetric(
    "gauge",
    "holdfast_buffer_phase",
    "1 for the state of the queue of calls that wait for a primary (this process)",
    ({ buffer }) => states("phase", BUFFER_PHASES, buffer.phase),
  ),
  clientMetric(
    "gauge",
    "holdfast_buffer_waiting",
    "Calls that wait for a primary (this process)",
    ({ buffer }) => buffer.waiting,
  ),
  clientMetric(
    "gauge",
    "holdfast_buffer_bytes",
    "Approximate size of the waiting calls' texts and parameters (this process)",
    ({ buffer }) => buffer.bytes,
  ),
  clientMetric(
    "counter",
    "holdfast_buffer_calls_total",
    "Calls that waited for a primary, or were refused because too many did, by outcome (this process)",
    ({ buffer: { admitted, refused, expired } }) =>
      byLabel("outcome", { admitted, refused, expired }),
  ),
  clientMetric(
    "gauge",
    "holdfast_buffer_last_pause_seconds",
    "Duration of the last wait for a primary (this process)",
    ({ buffer }) => seconds(buffer.lastPauseMs),
  ),
  clientMetric(
    "counter",
    "holdfast_bookmark_reads_total",
    "Read-your-writes reads, by the role that served them (this process)",
    ({ bookmarks: { byReplica, byPrimary } }) =>
      byLabel("role", { replica: byReplica, primary: byPrimary }),
  ),
  clientMetric(
    "counter",
    "holdfast_bookmark_behind_total",
    "Times that a replica did not reach a session's bookmark in time (this process)",
    ({ bookmarks }) => bookmarks.behind,
  ),
  clientMetric(
    "gauge",
    "holdfast_alert_firing",
    "1 for each alert that fires",
    ({ alerts }) => alerts.firing.map((rule) => [{ rule }, true]),
  ),
  clientMetric(
    "counter",
    "holdfast_alert_deliveries_total",
    "Alert deliveries, by outcome (this process)",
    ({ alerts: { delivered, failed, dropped } }) =>
      byLabel("outcome", { delivered, failed, dropped }),
  ),
  sharingMetric(
    "gauge",
    "holdfast_sharing_state",
    "1 for the freshness of the shared state",
    (sharing) => states("state", SHARING_STATES, sharing.state),
  ),
  sharingMetric(
    "gauge",
    "holdfast_sharing_age_seconds",
    "Age of the shared state",
    ({ ageMs }) => seconds(ageMs),
  ),
  sharingMetric(
    "gauge",
    "holdfast_sharing_isolates",
    "Approximate number of processes that share the store",
    ({ fleet }) => fleet,
  ),
  sharingMetric(
    "gauge",
    "holdfast_sharing_out",
    "Endpoints that are out of rotation in all processes",
    ({ out }) => out.length,
  ),
  sharingMetric(
    "counter",
    "holdfast_sharing_syncs_total",
    "Syncs with the store, by outcome (this process)",
    ({ syncs, failures }) => byLabel("outcome", { answered: syncs - failures, failed: failures }),
  ),
];
