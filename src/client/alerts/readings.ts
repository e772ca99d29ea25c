/**
 * What a client knows about the subjects of its alert rules.
 *
 * @module
 */

import { stoppedMs } from "../../health/rules/replication-lag.ts";
import { statusOf } from "../../health/server-status.ts";
import { failureOf, refusalOf, refusedLogin } from "../../health/unavailable-reason.ts";
import {
  type AlertMetricName,
  type AlertMetrics,
  alertMetricsOf,
} from "../../observability/rules/alert-metrics.ts";
import {
  type AlertChange,
  type AlertRule,
  namesServers,
} from "../../observability/rules/alerts.ts";
import { countsAsPrimary, countsAsReplica, RECOVERY_MS } from "../../sharing/shared-alerts.ts";
import { usedOnlyByOthers } from "../../sharing/shared-state.ts";
import {
  explainDispute,
  secondPrimaries,
  stillPrimary,
} from "../../topology/rules/rejoin-status.ts";
import type { ClientState, EndpointState } from "../client-state.ts";
import type { Stats } from "../stats-types.ts";

/**
 * How long a change of history is alarming (our choice): several checks of a scheduler that runs
 * once a minute.
 */
export const HISTORY_ALERT_MS = 300_000;

/** These metrics are about no server, so each process has its own alerts. */
export const OF_ONE_PROCESS: readonly (AlertMetricName | undefined)[] = [
  "totalConnections",
  "waitingCallers",
  "runningCalls",
  "retryBudget",
];

/** One server can make these metrics alarming. */
const OF_ANY_SERVER: readonly (AlertMetricName | undefined)[] = [
  "secondPrimaries",
  "stoppedReplicas",
  "highestLagMs",
];

/** Whether the alert may be about a server that this process has removed. Only those that still use it can end it. */
export function isForOthersToEnd(
  { sharedState }: ClientState,
  of: AlertMetricName | undefined,
): boolean {
  return sharedState !== undefined && OF_ANY_SERVER.includes(of) &&
    usedOnlyByOthers(sharedState).length > 0;
}

export function readMetrics(client: ClientState, stats: Stats): AlertMetrics {
  // A new client may know that only from the store, while its own check has no answer yet.
  const isPrimaryDown = stats.endpoints.some(({ id, health }) =>
    id === stats.primary && health === "down"
  );
  return alertMetricsOf({
    ...stats,
    secondPrimaries: isPrimaryDown ? 0 : secondPrimaries(client.topology).length,
    historyChanges: historyChangedMs(client) === undefined ? 0 : 1,
  });
}

/** The value by which this client can confirm or refute an alert that was raised elsewhere or earlier; `undefined`: it has none. */
export function evidenceFor(
  client: ClientState,
  metrics: AlertMetrics,
  of: AlertMetricName,
): number | undefined {
  const all = [...client.endpoints.values()];
  if (of === "replicaDown") return Number(all.some((one) => isDownReplica(client, one)));
  const value = metrics[of];
  if (!value && isForOthersToEnd(client, of)) return undefined;
  // Only a client that knew the history before sees it change.
  if (value === 0 && of === "historyChanges") return undefined;
  if (value === 0 && of === "secondPrimaries" && all.some(mayBeSecondPrimary)) return undefined;
  const isUnmeasured = ({ member, shared: { downSince } }: EndpointState): boolean =>
    member.role === "replica" && member.load.lagMs === undefined && downSince === undefined;
  if (value === 0 && of === "highestLagMs" && all.some(isUnmeasured)) return undefined;
  return Number.isNaN(value) ? undefined : value;
}

function mayBeSecondPrimary(
  { member, mayBeOutdated, shared: { downSince } }: EndpointState,
): boolean {
  return !member.said && !member.absence && downSince === undefined &&
    (mayBeOutdated || member.role === "outdated" || member.role === "unknown");
}

/** For how long the rule's metric has been above its threshold, where findings have a date. That needs no earlier check. */
export function alarmingMs(
  client: ClientState,
  { of, when, threshold }: AlertRule,
): number | undefined {
  if (when !== "above") return undefined;
  if (of === "historyChanges") return threshold < 1 ? historyChangedMs(client) : undefined;
  if (of !== "stoppedReplicas") return undefined;
  const all = [...client.endpoints.values()];
  const now = client.runtime.clock.now();
  const ages = all.flatMap(({ member }) => stoppedMs(member.load, now) ?? []);
  // Without its primary a replica has nothing to replicate.
  if (ages.length === 0 || all.some((one) => countsAsPrimary(client, one) && isUnsettled(one))) {
    return undefined;
  }
  return ages.toSorted((one, other) => other - one)[Math.floor(threshold)];
}

function isUnsettled(
  { shared: { downSince, suspicion, changes: [last] } }: EndpointState,
): boolean {
  return downSince !== undefined || suspicion !== undefined ||
    (last !== undefined && last.agoMs < RECOVERY_MS);
}

function historyChangedMs({ topology, runtime }: ClientState): number | undefined {
  const agoMs = runtime.clock.now() - (topology.historyChange?.at ?? -Infinity);
  return agoMs < HISTORY_ALERT_MS ? agoMs : undefined;
}

export function isDownReplica(client: ClientState, endpoint: EndpointState): boolean {
  const { health, circuit, draining } = statusOf(client, endpoint, client.runtime.clock.now());
  return health === "down" && countsAsReplica(client, endpoint) && circuit !== "isolated" &&
    !draining;
}

/** What a rule's text cannot know: which servers it is about, and what is wrong with them. */
export function detailsOf(
  { topology, endpoints }: ClientState,
  stats: Stats,
  { phase, endpoint, says }: AlertChange,
  of: AlertMetricName | undefined,
): readonly string[] {
  if (endpoint !== undefined) {
    const one = endpoints.get(endpoint);
    const because = one ? refusalOf(refusedLogin(one)) ?? failureOf(one) : undefined;
    return [`Endpoint "${endpoint}" is down: ${because ?? "it does not answer"}`];
  }
  if (phase !== "firing") return [];
  if (of === "historyChanges") {
    return topology.historyChange ? [topology.historyChange.because] : [];
  }
  if (of === "secondPrimaries") {
    if (topology.disputed) return [explainDispute(topology)];
    return secondPrimaries(topology).map((member) =>
      `Endpoint "${member.endpoint.id}": ${stillPrimary(topology, member)}`
    );
  }
  if (!namesServers({ says })) return [];
  return stats.endpoints.filter(({ because }) => because.length > 0).map((
    { id, health, because },
  ) => `Endpoint "${id}"${health === "down" ? " is down" : `: ${because.join(", ")}`}`);
}
