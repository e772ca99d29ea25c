/**
 * Alerts of processes that share a store. The rules about an outage are checked against the recorded changes, which needs
 * no timer. The process whose claim the store records sends the alert.
 *
 * @module
 */

import { isInUse } from "../health/hosts.ts";
import { SHARED_STATE_FORMAT } from "../model/shared-state.ts";
import {
  type AlertChange,
  type AlertRule,
  changeFor,
  namesServers,
} from "../observability/rules/alerts.ts";
import { ALERT_RULE_NUMBERS } from "../model/generated/defaults.ts";
import type { SharedAlert } from "../observability/alert-state.ts";
import { openChange } from "./rules/changes.ts";
import { digest } from "./rules/identity/server-name.ts";
import { leaseName, serverOf } from "./server-identity.ts";
import { drawReporter } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint } from "./state.ts";
import { ask } from "./sync.ts";

/** No call waits for a claim, and Workers KV may have to wait a second before it writes (our choice). */
const CLAIM_TIMEOUT_MS = 3_000;

/** A client may learn this late that a server is back: the longest pause of a circuit breaker. */
export const RECOVERY_MS = 30_000;

/** An alert without an all-clear covers an outage that begins within this time (our choice). */
const STALE_MS = 60_000;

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
export function outageAlerts(client: SharingClient): readonly SharedAlert[] {
  const all = [...client.endpoints.values()];
  if (all.every(({ shared }) => shared.changes.length === 0)) return [];
  const primaries = all.filter((one) => countsAsPrimary(client, one));
  return client.settings.alerts.rules.flatMap((rule) => {
    // Both metrics are 0 or 1.
    if (rule.when !== "above" || Math.floor(rule.threshold) !== 0) return [];
    if (rule.of === "missingPrimaries") {
      // Of several that may be the primary, all have to be down.
      const one = primaries.find(({ downSince }) => downSince === undefined) ?? primaries[0];
      return (one && alertFor(client, rule, successorOf(one, all) ?? one, true)) ?? [];
    }
    if (rule.of !== "replicaDown") return [];
    return all.flatMap((one) => alertFor(client, rule, one, countsAsReplica(client, one)) ?? []);
  });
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
): SharedAlert | undefined {
  const last = openChange(changes) ?? changes[0];
  if (last === undefined) return undefined;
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
  const key = keyOf(client, change);
  const sent = client.sharedState?.cached?.alerts?.find((one) => one.key === key);
  const wasFiring = sent?.phase === "firing";
  // An alert from well after the end of the outage is about something else, such as a refused login.
  const isOlder = (thanMs: number): boolean => (sent?.agoMs ?? 0) >= thanMs;
  const isDue = isFiring
    ? !wasFiring || isOlder(last.agoMs + STALE_MS)
    : wasFiring && isOlder(last.agoMs - RECOVERY_MS);
  return { change, after: isDue ? sent?.number ?? 0 : undefined };
}

/** The same for all clients of one database that have this rule. */
function keyOf(client: SharingClient, { rule, threshold, endpoint }: AlertChange): string {
  return digest(
    [leaseName(client, rule), threshold, endpoint && serverOf(client, endpoint)].join(),
  );
}

/**
 * Resolves to the alert if this process is to send it. Where the store fails or keeps no alerts, it is: a copy is better
 * than no alert.
 */
export async function claimDelivery(
  client: SharingClient,
  { store, isStoreLost }: SharedState,
  { change, after }: SharedAlert,
): Promise<AlertChange | undefined> {
  if (isStoreLost) return change;
  const [key, reporter] = [keyOf(client, change), drawReporter(client)];
  const alert = { key, phase: change.phase, ...(after !== undefined && { after }) };
  const report = { v: SHARED_STATE_FORMAT, reporter, seq: 0, sinceMs: 1, endpoints: [], alert };
  const answer = await ask(client, (terms) => store.sync(report, terms), CLAIM_TIMEOUT_MS).catch(
    () => undefined,
  );
  const sent = answer?.alerts?.find((one) => one.key === key);
  if (answer === undefined || sent === undefined) return change;
  // While the store refuses writes, every new client would send the alert of a recorded outage.
  if (sent.by !== reporter || (answer.refusal && after !== undefined)) return undefined;
  return { ...change, id: digest([answer.origin, key, sent.number, sent.phase].join()) };
}
