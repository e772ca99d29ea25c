/**
 * Alerts of processes that share a store. The rules about an outage are checked against the recorded changes, which needs
 * no timer.
 *
 * @module
 */

import { isInUse } from "../health/hosts.ts";
import {
  type AlertChange,
  type AlertRule,
  changeFor,
  namesServers,
} from "../observability/rules/alerts.ts";
import { ALERT_RULE_NUMBERS } from "../model/generated/defaults.ts";
import type { RecordedAlert } from "./alert-claims.ts";
import { openChange } from "./rules/changes.ts";
import type { SharingClient, SharingEndpoint } from "./state.ts";

/** A client may learn this late that a server is back: the longest pause of a circuit breaker. */
export const RECOVERY_MS = 30_000;

/** An alert without an all-clear covers an outage that begins within this time (our choice). */
export const STALE_MS = 60_000;

/** Whether its outage leaves the client without a primary. */
export function countsAsPrimary({ topology }: SharingClient, { member }: SharingEndpoint): boolean {
  return member.role === "primary" ||
    (member.role !== "replica" && member.endpoint.access !== "readOnly" &&
      !topology.members.some(({ role }) => role === "primary"));
}

/** The unused hosts of an endpoint serve no reads, and do not count. */
export function countsAsReplica(client: SharingClient, endpoint: SharingEndpoint): boolean {
  return !countsAsPrimary(client, endpoint) && isInUse(client, endpoint);
}

/** The alerts that follow from the last snapshot. */
export function outageAlerts(client: SharingClient): readonly RecordedAlert[] {
  const all = [...client.endpoints.values()];
  if (all.every(({ shared }) => shared.changes.length === 0)) return [];
  const primaries = all.filter((one) => countsAsPrimary(client, one));
  return client.settings.alerts.rules.flatMap((rule) => {
    // Both metrics are 0 or 1.
    if (rule.when !== "above" || Math.floor(rule.threshold) !== 0) return [];
    if (rule.of === "missingPrimaries") {
      // Of several that may be the primary, all have to be down.
      const one = primaries.find(({ shared }) => shared.downSince === undefined) ?? primaries[0];
      return (one && alertFor(client, rule, successorOf(one, all) ?? one, true)) ?? [];
    }
    if (rule.of !== "replicaDown") return [];
    return all.flatMap((one) => alertFor(client, rule, one, countsAsReplica(client, one)) ?? []);
  });
}

/** Those of them that fire. */
export function sharedFiring(client: SharingClient): readonly AlertChange[] {
  return outageAlerts(client).map(({ change }) => change).filter(({ phase }) => phase === "firing");
}

/** Clients follow a promotion one by one. Meanwhile the record decides, or they would fire and clear the alert in turn. */
function successorOf(
  primary: SharingEndpoint,
  all: readonly SharingEndpoint[],
): SharingEndpoint | undefined {
  const downMs = openChange(primary.shared.changes)?.agoMs ?? 0;
  return all.find(({ shared: { changes: [last] } }) =>
    last?.change === "primary" && last.agoMs < downMs
  );
}

function alertFor(
  client: SharingClient,
  rule: AlertRule,
  { id, shared: { changes } }: SharingEndpoint,
  mayFire: boolean,
): RecordedAlert | undefined {
  const last = openChange(changes) ?? changes[0];
  if (!last) return undefined;
  const isOfReplica = rule.of === "replicaDown";
  const isFiring = last.change === "down" ||
    (last.change === "isolated" && !isOfReplica);
  // No later client may come to send the all-clear, so by default it does not wait.
  const { forMs = ALERT_RULE_NUMBERS.forMs } = rule;
  const clearForMs = rule.clearForMs ?? 0;
  if (isFiring ? !mayFire || last.agoMs < forMs : last.agoMs < clearForMs) return undefined;
  const state = `Endpoint "${id}" is ${last.change}: ${last.because}`;
  const change = {
    ...changeFor(rule, isFiring, Number(isFiring)),
    ...((isOfReplica || namesServers(rule)) &&
      { says: isFiring ? `${rule.says}. ${state}` : state }),
    ...(isOfReplica && { endpoint: id }),
  };
  return {
    change,
    // An alert from well after the end of the outage is about something else, such as a refused login.
    isDue: (sent) =>
      isFiring
        ? sent?.phase !== "firing" || sent.agoMs >= last.agoMs + STALE_MS
        : sent?.phase === "firing" && sent.agoMs >= last.agoMs - RECOVERY_MS,
  };
}
