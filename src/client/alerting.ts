/**
 * Alerting: checks the alert rules at an interval, emits an event for each change, and delivers it
 * to the configured sinks.
 *
 * @module
 */

import { type AlertChange, stepAlerts } from "../observability/rules/alerts.ts";
import { alertMetricsOf } from "../observability/rules/alert-metrics.ts";
import { secondPrimaries, stillPrimary } from "../topology/rules/rejoin-status.ts";
import { POLL_MS } from "../health/probes/cross-request-probe.ts";
import { isDelivering } from "../observability/alert-state.ts";
import { readStats } from "./statistics.ts";
import { wait } from "../async/wait.ts";
import type { ClientState } from "./client-state.ts";

/**
 * How long a change of history is alarming (our choice): several checks of a scheduler that runs
 * once a minute.
 */
const HISTORY_ALERT_MS = 300_000;

/** Starts the timer, if the runtime allows work between requests. */
export function startAlerting(client: ClientState): void {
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
  const reading = alertMetricsOf({
    ...readStats(client),
    secondPrimaries: secondPrimaries(client.topology).length,
    historyChanges: client.runtime.clock.now() - changedAt < HISTORY_ALERT_MS ? 1 : 0,
  });
  const { state, changes } = stepAlerts(alerting.state, reading, now, settings.alerts.rules);
  alerting.state = state;
  for (const change of changes.map((one) => withAdvice(client, one))) {
    client.bus.emit({ type: "alert", ...change });
    for (const delivery of alerting.deliveries) delivery.take(change);
  }
  await allDelivered(client);
}

/**
 * Adds what a rule's text cannot know: which writes may be gone, or which servers are second
 * primaries and what to do about each.
 */
function withAdvice(client: ClientState, change: AlertChange): AlertChange {
  const { settings: { alerts }, topology } = client;
  const rule = alerts.rules.find(({ name }) => name === change.rule);
  if (change.phase !== "firing") return change;
  if (rule?.of === "historyChanges" && topology.historyChange !== undefined) {
    return { ...change, says: `${change.says}. ${topology.historyChange.because}` };
  }
  if (rule?.of !== "secondPrimaries") return change;
  const told = secondPrimaries(topology).map((member) =>
    `Endpoint "${member.endpoint.id}": ${stillPrimary(topology, member)}`
  );
  return { ...change, says: [change.says, ...told].join(". ") };
}

/**
 * Waits for all deliveries. Where promises belong to a request, it polls, because a delivery may
 * belong to another request.
 */
export async function allDelivered(client: ClientState): Promise<void> {
  if (client.requestWatchdog === undefined) {
    const underway = client.alerting.deliveries.flatMap(({ running }) => running ?? []);
    return void (await Promise.all(underway));
  }
  while (isDelivering(client.alerting) && !client.over) {
    await wait(client, undefined, POLL_MS);
  }
}

/** For `tick()`: checks the rules if it is time. */
export async function checkAlertsIfDue(client: ClientState): Promise<void> {
  const { runtime, settings, alerting } = client;
  const now = runtime.clock.now();
  if (runtime.background || settings.alerts.rules.length === 0 || now < alerting.dueAt) return;
  alerting.dueAt = now + settings.alerts.intervalMs;
  await checkAlerts(client);
}
