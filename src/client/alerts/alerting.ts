/**
 * Alerting: checks the alert rules at an interval, against what this client knows.
 *
 * @module
 */

import { backgroundTimer, outsideRender } from "../../async/background.ts";
import { allDelivered } from "../../observability/alert-queues.ts";
import type { AlertMetrics } from "../../observability/rules/alert-metrics.ts";
import { QUIET, stepAlerts } from "../../observability/rules/alerts.ts";
import type { AlertSink } from "../../ports/observer.ts";
import { detailsOf, isDownReplica, readMetrics } from "./readings.ts";
import { recordAlerts } from "./record.ts";
import { raise, shareAlerts } from "./routing.ts";
import type { ClientState, Hooks } from "../client-state.ts";
import { readStats } from "../statistics.ts";
import { inSinkContext, ownFiring } from "./state.ts";

/** Starts the timer, if the runtime allows work between requests. */
export function startAlerting(client: ClientState): Partial<Hooks> {
  const { sharedState, settings, runtime } = client;
  if (settings.alerts.rules.length === 0) return {};
  if (runtime.captureContext && settings.alerts.deliver.some(mayNeedRequest)) {
    client.alerting.sinkContext = outsideRender(runtime, runtime.captureContext);
  }
  if (runtime.background) schedule(client);
  return sharedState ? shareAlerts(client, sharedState) : {};
}

/** Whether the sink may run code of the application. holdfast's own sinks say when they do not. */
export function mayNeedRequest(sink: AlertSink): boolean {
  return !("~needsNoRequest" in sink && sink["~needsNoRequest"] === true);
}

function schedule(client: ClientState): void {
  if (client.closed) return;
  const { alerting, runtime: { clock }, settings: { alerts: { intervalMs } } } = client;
  const dueAt = clock.now() + intervalMs;
  alerting.timer = backgroundTimer(client.runtime, intervalMs, () => {
    alerting.blockedMs += Math.max(0, clock.now() - dueAt);
    void inSinkContext(alerting, () => checkAlerts(client));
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
  alerting.checkedAt = client.runtime.clock.now();
  const now = alerting.checkedAt - alerting.blockedMs;
  const stats = readStats(client);
  const firedBefore = ownFiring(alerting);
  const readings = new Map<string, Partial<AlertMetrics>>([["", readMetrics(client, stats)]]);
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
  recordAlerts(client, stats, firedBefore);
  await allDelivered(client);
}

/** For `tick()`: checks the rules if it is time. */
export async function checkAlertsIfDue(client: ClientState): Promise<void> {
  const { runtime, settings, alerting } = client;
  const now = runtime.clock.now();
  if (runtime.background || settings.alerts.rules.length === 0 || now < alerting.dueAt) return;
  alerting.dueAt = now + settings.alerts.intervalMs;
  await checkAlerts(client);
}
