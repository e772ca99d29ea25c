/**
 * The claims of alerts. The store keeps the last one for each alert and sink, and the process whose claim it records sends
 * the alert to that sink.
 *
 * @module
 */

import { type SentAlert, SHARED_STATE_FORMAT } from "../model/shared-state.ts";
import type { Recipient, SharedAlert } from "../observability/alert-queues.ts";
import type { AlertChange } from "../observability/rules/alerts.ts";
import { SAME_INCIDENT_MS } from "./rules/alert-claim.ts";
import { digest } from "../model/digest.ts";
import { leaseName, serverOf } from "./server-identity.ts";
import { drawReporter } from "./shared-state.ts";
import type { SharedState, SharingClient } from "./state.ts";
import { ask } from "./sync.ts";

/** No call waits for a claim, and Workers KV may have to wait a second before it writes (our choice). */
const CLAIM_TIMEOUT_MS = 3_000;

/** A claim that the store still lacks after this time was lost: Workers KV shows a write within a minute. */
const CLAIM_AGAIN_MS = 60_000;

/** Its claims tell the statistics of all clients which alerts fire, with or without a sink. */
export const STATISTICS: Recipient = { name: "statistics", delivery: undefined };

/** An alert that follows from the shared state. */
export interface RecordedAlert {
  readonly change: AlertChange;
  /** Whether a recipient needs it, given the last one that it got. */
  readonly isDue: (sent: SentAlert | undefined) => boolean;
}

type AlertName = Pick<AlertChange, "rule" | "threshold" | "endpoint">;

/** The same for all clients of one database that have this rule. Earlier releases claim without a recipient, for all sinks. */
function keyOf(
  client: SharingClient,
  { rule, threshold, endpoint }: AlertName,
  recipient?: Recipient,
): string {
  const alert = [leaseName(client, rule), threshold, endpoint && serverOf(client, endpoint)];
  return digest((recipient ? [...alert, recipient.name] : alert).join());
}

/** The last claim, with its age at the last snapshot. */
export function lastClaim(
  client: SharingClient,
  alert: AlertName,
  recipient?: Recipient,
): SentAlert | undefined {
  const claims = client.sharedState?.cached?.alerts;
  if (!claims) return undefined;
  const key = keyOf(client, alert, recipient);
  return claims.find((one) => one.key === key);
}

/** An earlier release's claim, if it counts for this sink. It never takes the all-clear from a sink that got the alert from this release. */
function claimForAllSinks(
  client: SharingClient,
  alert: AlertName,
  recipient: Recipient,
): SentAlert | undefined {
  const claim = recipient.delivery ? lastClaim(client, alert) : undefined;
  const own = lastClaim(client, alert, recipient);
  if (!claim || !own) return claim;
  return own.phase === "resolved" && claim.agoMs < own.agoMs ? claim : undefined;
}

/** Claims the alert for each recipient that needs it. */
export function claimIfDue(
  client: SharingClient,
  { change, isDue }: RecordedAlert,
  recipients: readonly Recipient[],
): void {
  const { claims, claimed } = client.alerting;
  const at = client.runtime.clock.now();
  for (const recipient of recipients) {
    // This claim would be dropped, and not made again for a minute.
    if (recipient === STATISTICS && client.sharedState?.isStoreLost) continue;
    const own = lastClaim(client, change, recipient);
    if (!isDue(claimForAllSinks(client, change, recipient) ?? own)) continue;
    const key = keyOf(client, change, recipient);
    const after = own?.number ?? 0;
    const last = claimed.get(key);
    if (last?.after === after && at - last.at < CLAIM_AGAIN_MS) continue;
    claimed.set(key, { after, at });
    claims?.take({ change, recipient, after });
  }
}

/** Claims a change that this process has found by its own rules. */
export function claimFinding(
  client: SharingClient,
  change: AlertChange,
  recipients: readonly Recipient[],
): void {
  for (const recipient of recipients) {
    const sent = claimForAllSinks(client, change, recipient);
    if (sent?.phase === change.phase && sent.agoMs < SAME_INCIDENT_MS) continue;
    client.alerting.claims?.take({ change, recipient, after: undefined });
  }
}

/**
 * Resolves to the alert if this process is to send it. Where the store fails or keeps no alerts, it is: a copy is better
 * than no alert.
 */
export async function claimDelivery(
  client: SharingClient,
  { store, isStoreLost }: SharedState,
  { change, after, recipient }: SharedAlert,
): Promise<AlertChange | undefined> {
  if (isStoreLost) return change;
  const [key, reporter] = [keyOf(client, change, recipient), drawReporter(client)];
  const alert = { key, phase: change.phase, ...(after !== undefined && { after }) };
  const report = { v: SHARED_STATE_FORMAT, reporter, seq: 0, sinceMs: 1, endpoints: [], alert };
  const answer = await ask(client, (terms) => store.sync(report, terms), CLAIM_TIMEOUT_MS).catch(
    () => undefined,
  );
  const sent = answer?.alerts?.find((one) => one.key === key);
  if (!answer || !sent) return change;
  // While the store refuses writes, every new client would send the alert of a recorded outage.
  if (sent.by !== reporter || (answer.refusal && after !== undefined)) return undefined;
  return { ...change, id: digest([answer.origin, key, sent.number, sent.phase].join()) };
}
