/**
 * Where an alert goes: to this client's listeners, and to the sinks of one of the clients that share a store.
 *
 * @module
 */

import { AlertDelivery } from "../observability/alert-delivery.ts";
import type { SharedAlert } from "../observability/alert-state.ts";
import type { AlertMetricName } from "../observability/rules/alert-metrics.ts";
import type { AlertChange } from "../observability/rules/alerts.ts";
import {
  claimDelivery,
  countsAsPrimary,
  outageAlerts,
  RECOVERY_MS,
} from "../sharing/shared-alerts.ts";
import type { SharedState } from "../sharing/state.ts";
import type { ClientState } from "./client-state.ts";

/** These metrics are about no server, so each process sends its own alerts. */
const OF_ONE_PROCESS: readonly (AlertMetricName | undefined)[] = [
  "totalConnections",
  "waitingCallers",
  "runningCalls",
  "retryBudget",
];

/** A claim that the store still lacks after this time was lost: Workers KV shows a write within a minute. */
const CLAIM_AGAIN_MS = 60_000;

/** Emits a change that this process has found, and sends it unless another process does. */
export function raise(
  client: ClientState,
  change: AlertChange,
  of: AlertMetricName | undefined,
): void {
  const { claims, inhibited } = client.alerting;
  const name = nameOf(change);
  emit(client, change);
  if (claims === undefined || OF_ONE_PROCESS.includes(of)) return deliver(client, change);
  const isRecorded = sharedFiring(client).some((one) => nameOf(one) === name);
  if (change.phase === "resolved") {
    if (inhibited.delete(name) || isRecorded) return;
  } else if (isRecorded || isLeftToStore(client, change)) return void inhibited.add(name);
  claims.take({ change, after: undefined });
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
    const isEffect = hasOutageRules &&
      (rule === "lowScore" || rule === "fewEndpoints" ||
        (rule === "replicationStopped" && isPrimary));
    const [last] = one.shared.changes;
    const isJustBack = last?.change === "back" && last.agoMs < RECOVERY_MS;
    if (isJustBack && (isSubject || (isEffect && hasNoCalls))) return true;
    const since = one.downSince ?? one.suspicion?.since;
    return (isSubject || isEffect) && since !== undefined &&
      (hasNoCalls || since < (usage?.startedAt ?? since));
  });
}

/** The alerts that fire by the store's record. */
export function sharedFiring(client: ClientState): readonly AlertChange[] {
  return outageAlerts(client).map(({ change }) => change).filter(({ phase }) => phase === "firing");
}

/** A client without a sink claims nothing, so that the alert is left to one that can send it. */
export function shareAlerts(client: ClientState, sharedState: SharedState): void {
  const claims = client.alerting.claims = new AlertDelivery<SharedAlert>(async (alert) => {
    const change = await claimDelivery(client, sharedState, alert);
    if (change === undefined) return;
    if (alert.after !== undefined) emit(client, change);
    deliver(client, change);
  }, client.runtime.clock);
  // Snapshots that were made before the claim, or that lack it after a failure, must not repeat it.
  const claimed = new Map<string, { readonly after: number; readonly at: number }>();
  client.afterSnapshot = () => {
    const at = client.runtime.clock.now();
    for (const { change, after } of outageAlerts(client)) {
      const last = claimed.get(nameOf(change));
      if (after === undefined || (last?.after === after && at - last.at < CLAIM_AGAIN_MS)) continue;
      claimed.set(nameOf(change), { after, at });
      claims.take({ change, after });
    }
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
