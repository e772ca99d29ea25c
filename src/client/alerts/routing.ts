/**
 * Where an alert goes: to this client's listeners, and to each sink from one of the clients that share a store.
 *
 * @module
 */

import { AlertDelivery } from "../../observability/alert-delivery.ts";
import type { Recipient, SharedAlert } from "../../observability/alert-queues.ts";
import type { AlertMetricName } from "../../observability/rules/alert-metrics.ts";
import type { AlertChange } from "../../observability/rules/alerts.ts";
import { claimDelivery, claimFinding, claimIfDue, lastClaim } from "../../sharing/alert-claims.ts";
import { sinkNames } from "../../sharing/rules/identity/sink-name.ts";
import {
  countsAsPrimary,
  outageAlerts,
  RECOVERY_MS,
  sharedFiring,
} from "../../sharing/shared-alerts.ts";
import type { SharedState } from "../../sharing/state.ts";
import { alarmingMs, isForOthersToEnd, OF_ONE_PROCESS } from "./readings.ts";
import { claimDatedAlerts } from "./record.ts";
import { inSinkContext } from "./state.ts";
import type { ClientState, Hooks } from "../client-state.ts";

/** Emits a change that this process has found, and sends it unless another process does. */
export function raise(
  client: ClientState,
  change: AlertChange,
  of: AlertMetricName | undefined,
): void {
  const { claims, inhibited, sinks } = client.alerting;
  const name = nameOf(change);
  if (change.phase === "resolved" && isForOthersToEnd(client, of)) return;
  emit(client, change);
  if (!claims || OF_ONE_PROCESS.includes(of)) return deliver(client, change);
  const isRecorded = sharedFiring(client).some((one) => nameOf(one) === name);
  if (change.phase === "resolved") {
    if (inhibited.delete(name) || isRecorded) return;
  } else if (isRecorded || isLeftToStore(client, change)) return void inhibited.add(name);
  claimFinding(client, change, sinks.filter((sink) => !wasSent(client, change, sink)));
}

/** A process that starts during a replica's stop finds it again, however long ago its alert was sent. */
function wasSent(client: ClientState, change: AlertChange, sink: Recipient): boolean {
  const rule = client.settings.alerts.rules.find(({ name }) => name === change.rule);
  const sent = lastClaim(client, change, sink);
  if (!rule || change.phase !== "firing" || sent?.phase !== "firing") return false;
  return sent.agoMs <= (alarmingMs(client, rule) ?? -Infinity);
}

/**
 * Whether a default rule only repeats an outage that the store follows. A coordinator, a client that still waits for its
 * first answer, and one that began during the outage add nothing to its alert, and may end before they could clear theirs.
 */
function isLeftToStore(client: ClientState, { rule, endpoint }: AlertChange): boolean {
  const { endpoints, runtime, running, usage, settings } = client;
  const all = [...endpoints.values()];
  const hasOutageRules = settings.alerts.rules.some(({ of }) => of === "replicaDown");
  const hasNoCalls = runtime.coordinates === true ||
    (running > 0 && all.every(({ answered }) => answered === 0));
  return all.some((one) => {
    const isPrimary = countsAsPrimary(client, one);
    const isSubject = one.id === endpoint || (rule === "noPrimary" && isPrimary);
    const isEffect = hasOutageRules && followsFromOutage(rule, isPrimary);
    const [last] = one.shared.changes;
    const isJustBack = last?.change === "back" && last.agoMs < RECOVERY_MS;
    if (isJustBack && (isSubject || (isEffect && hasNoCalls))) return true;
    const since = one.shared.downSince ?? one.shared.suspicion?.since;
    return (isSubject || isEffect) && since !== undefined &&
      (hasNoCalls || since < (usage?.startedAt ?? since));
  });
}

/** Whether a default rule may fire only because an endpoint is out. */
function followsFromOutage(rule: string, isPrimary: boolean): boolean {
  return rule === "lowScore" || rule === "fewEndpoints" ||
    (rule === "replicationStopped" && isPrimary);
}

/** Has this client's alerts claimed in the store, and those that follow from each snapshot. */
export function shareAlerts(client: ClientState, sharedState: SharedState): Partial<Hooks> {
  const { alerting, settings, runtime } = client;
  const names = sinkNames(settings.alerts.deliver);
  alerting.sinks = alerting.deliveries.map((delivery, i) => ({ name: names[i] ?? "", delivery }));
  alerting.claims = new AlertDelivery<SharedAlert>(async (alert) => {
    const change = await claimDelivery(client, sharedState, alert);
    const { delivery } = alert.recipient;
    if (!change || !delivery) return;
    if (alert.after !== undefined) emit(client, change);
    delivery.take(change);
  }, runtime.clock);
  return {
    afterSnapshot: () =>
      inSinkContext(alerting, () => {
        for (const alert of outageAlerts(client)) claimIfDue(client, alert, alerting.sinks);
        claimDatedAlerts(client);
      }),
  };
}

function nameOf({ rule, endpoint }: AlertChange): string {
  return [rule, endpoint].join();
}

/** A process that lives long learns of an outage twice: from the store, and by its own rules. */
function emit({ alerting: { emitted }, bus }: ClientState, change: AlertChange): void {
  if (emitted.get(nameOf(change)) === change.phase) return;
  emitted.set(nameOf(change), change.phase);
  bus.emit({ type: "alert", ...change });
}

function deliver({ alerting }: ClientState, change: AlertChange): void {
  for (const delivery of alerting.deliveries) delivery.take(change);
}
