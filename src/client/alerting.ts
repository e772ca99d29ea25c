/**
 * Alerting: checks the alert rules at an interval, against what this client knows.
 *
 * @module
 */

import { failureOf, refusalOf, refusedLogin } from "../health/unavailable-reason.ts";
import { allDelivered } from "../observability/alert-state.ts";
import {
  type AlertMetricName,
  type AlertMetrics,
  alertMetricsOf,
} from "../observability/rules/alert-metrics.ts";
import {
  type AlertChange,
  namesServers,
  QUIET,
  stepAlerts,
} from "../observability/rules/alerts.ts";
import { countsAsReplica } from "../sharing/shared-alerts.ts";
import { secondPrimaries, stillPrimary } from "../topology/rules/rejoin-status.ts";
import { raise, shareAlerts } from "./alert-routing.ts";
import type { ClientState, EndpointState } from "./client-state.ts";
import { readStats } from "./statistics.ts";
import type { Stats } from "./stats-types.ts";
import { statusOf } from "../health/server-status.ts";

/**
 * How long a change of history is alarming (our choice): several checks of a scheduler that runs
 * once a minute.
 */
const HISTORY_ALERT_MS = 300_000;

/** Starts the timer, if the runtime allows work between requests. */
export function startAlerting(client: ClientState): void {
  const { sharedState, alerting } = client;
  if (sharedState !== undefined && alerting.deliveries.length > 0) shareAlerts(client, sharedState);
  if (client.runtime.background && client.settings.alerts.rules.length > 0) schedule(client);
}

function schedule(client: ClientState): void {
  if (client.closed) return;
  const { alerting, runtime: { clock }, settings: { alerts: { intervalMs } } } = client;
  const dueAt = clock.now() + intervalMs;
  alerting.nextLook = clock.background(intervalMs, () => {
    alerting.blockedMs += Math.max(0, clock.now() - dueAt);
    void checkAlerts(client);
    schedule(client);
  });
}

/**
 * Checks the rules once: for runtimes without background work, where a scheduler calls it. Settles
 * when every alert is delivered or given up, so that a request can wait for it (`waitUntil`). Never
 * rejects.
 */
export async function checkAlerts(client: ClientState): Promise<void> {
  if (client.closed) return;
  const { alerting, settings } = client;
  const now = client.runtime.clock.now() - alerting.blockedMs;
  const changedAt = client.topology.historyChange?.at ?? -Infinity;
  const stats = readStats(client);
  const readings = new Map<string, Partial<AlertMetrics>>([[
    "",
    alertMetricsOf({
      ...stats,
      secondPrimaries: secondPrimaries(client.topology).length,
      historyChanges: client.runtime.clock.now() - changedAt < HISTORY_ALERT_MS ? 1 : 0,
    }),
  ]]);
  for (const one of client.endpoints.values()) {
    if (isDownReplica(client, one)) readings.set(one.id, { replicaDown: 1 });
  }
  for (const endpoint of new Set([...readings.keys(), ...alerting.states.keys()])) {
    const { state, changes } = stepAlerts(
      alerting.states.get(endpoint) ?? QUIET,
      readings.get(endpoint) ?? { replicaDown: 0 },
      now,
      settings.alerts.rules,
    );
    if (state.length > 0) alerting.states.set(endpoint, state);
    else alerting.states.delete(endpoint);
    for (const change of changes) {
      const of = settings.alerts.rules.find(({ name }) => name === change.rule)?.of;
      const named = { ...change, ...(endpoint && { endpoint }) };
      const says = endpoint && change.phase === "resolved"
        ? `Endpoint "${endpoint}" no longer counts as down`
        : [change.says, ...detailsOf(client, stats, named, of)].join(". ");
      raise(client, { ...named, says }, of);
    }
  }
  await allDelivered(client);
}

function isDownReplica(client: ClientState, endpoint: EndpointState): boolean {
  const { health, circuit, draining } = statusOf(client, endpoint, client.runtime.clock.now());
  return health === "down" && countsAsReplica(client, endpoint) && circuit !== "isolated" &&
    !draining;
}

/** What a rule's text cannot know: which servers it is about, and what is wrong with them. */
function detailsOf(
  { topology, endpoints }: ClientState,
  stats: Stats,
  { phase, endpoint, says }: AlertChange,
  of: AlertMetricName | undefined,
): readonly string[] {
  if (endpoint !== undefined) {
    const one = endpoints.get(endpoint);
    const because = one && (refusalOf(refusedLogin(one)) ?? failureOf(one));
    return [`Endpoint "${endpoint}" is down: ${because ?? "it does not answer"}`];
  }
  if (phase !== "firing") return [];
  if (of === "historyChanges") {
    return topology.historyChange ? [topology.historyChange.because] : [];
  }
  if (of === "secondPrimaries") {
    return secondPrimaries(topology).map((member) =>
      `Endpoint "${member.endpoint.id}": ${stillPrimary(topology, member)}`
    );
  }
  if (!namesServers({ says })) return [];
  return stats.endpoints.filter(({ because }) => because.length > 0).map((
    { id, health, because },
  ) => `Endpoint "${id}"${health === "down" ? " is down" : `: ${because.join(", ")}`}`);
}

/** For `tick()`: checks the rules if it is time. */
export async function checkAlertsIfDue(client: ClientState): Promise<void> {
  const { runtime, settings, alerting } = client;
  const now = runtime.clock.now();
  if (runtime.background || settings.alerts.rules.length === 0 || now < alerting.dueAt) return;
  alerting.dueAt = now + settings.alerts.intervalMs;
  await checkAlerts(client);
}
