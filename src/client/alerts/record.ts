/**
 * Keeps the store's record of the alerts that fire, and ends those whose process is gone.
 *
 * @module
 */

import { STOPPED_AFTER_MS } from "../../health/rules/replication-lag.ts";
import { ALERT_RULE_NUMBERS } from "../../model/generated/defaults.ts";
import type { SentAlert } from "../../model/shared-state.ts";
import type { AlertMetricName, AlertMetrics } from "../../observability/rules/alert-metrics.ts";
import { type AlertRule, changeFor, isBeyond } from "../../observability/rules/alerts.ts";
import { claimFinding, claimIfDue, lastClaim, STATISTICS } from "../../sharing/alert-claims.ts";
import { RECOVERY_MS, sharedFiring, STALE_MS } from "../../sharing/shared-alerts.ts";
import { isFresh, isStoreWell, isStrong } from "../../sharing/shared-state.ts";
import {
  alarmingMs,
  detailsOf,
  evidenceFor,
  isForOthersToEnd,
  OF_ONE_PROCESS,
  readMetrics,
} from "./readings.ts";
import type { ClientState, EndpointState } from "../client-state.ts";
import { UNCONFIRMED_MS } from "./firing.ts";
import { readStats } from "../statistics.ts";
import type { Stats } from "../stats-types.ts";
import { ownFiring } from "./state.ts";

/** Findings with a date: any client can tell when their alert is due. */
const DATED: readonly AlertMetricName[] = ["stoppedReplicas", "historyChanges"];
/** A new client may have no value of these, so their record is renewed before it expires. */
const RENEWED: readonly AlertMetricName[] = [
  "avgResponseMs",
  "failedRatio",
  "highestLagMs",
  "secondPrimaries",
];
const RENEW_MS = 0.8 * UNCONFIRMED_MS;

/** After a check of the rules. */
export function recordAlerts(
  client: ClientState,
  stats: Stats,
  firedBefore: readonly string[],
): void {
  const { sharedState, alerting, settings } = client;
  if (!sharedState?.cached || !isStoreWell(sharedState)) return;
  const own = ownFiring(alerting);
  const outages = sharedFiring(client).map(({ rule }) => rule);
  const metrics = readMetrics(client, stats);
  for (const rule of settings.alerts.rules) {
    const { name, of } = rule;
    if (OF_ONE_PROCESS.includes(of) || of === "replicaDown" || outages.includes(name)) continue;
    const fires = own.includes(name);
    if (!fires && isForOthersToEnd(client, of)) continue;
    const hasChanged = fires !== firedBefore.includes(name);
    const change = changeFor(rule, fires, metrics[of] ?? 0);
    if (fires && isBeyond(rule, metrics[of] ?? NaN)) {
      // Workers KV has too few writes for more than the beginning and the end.
      const mayRepeat = isStrong(sharedState.store) && of !== "historyChanges";
      const isDue = (last: SentAlert | undefined): boolean =>
        last?.phase === "firing"
          ? (hasChanged || mayRepeat) && RENEWED.includes(of) && last.agoMs >= RENEW_MS
          : hasChanged || mayRepeat || !last;
      claimIfDue(client, { change, isDue }, [STATISTICS]);
    } else if (hasChanged) claimFinding(client, change, [STATISTICS]);
    else if (isFresh(sharedState, alerting.checkedAt) && isAbandoned(client, rule)) {
      endIfSafe(client, rule, metrics);
    }
  }
}

/** After a snapshot, so that these alerts need no process that lives long. */
export function claimDatedAlerts(client: ClientState): void {
  for (const rule of client.settings.alerts.rules) {
    if (!DATED.includes(rule.of)) continue;
    const sinceMs = alarmingMs(client, rule) ?? -Infinity;
    if (sinceMs >= (rule.forMs ?? ALERT_RULE_NUMBERS.forMs)) begin(client, rule, sinceMs);
    else if (isAbandoned(client, rule)) {
      endIfSafe(client, rule, readMetrics(client, readStats(client)));
    }
  }
}

function begin(client: ClientState, rule: AlertRule, sinceMs: number): void {
  const { sinks, safeSince } = client.alerting;
  safeSince.delete(rule.name);
  const stats = readStats(client);
  const change = changeFor(rule, true, readMetrics(client, stats)[rule.of] ?? 1);
  const says = [change.says, ...detailsOf(client, stats, change, rule.of)].join(". ");
  const isDue = (sent: SentAlert | undefined): boolean => {
    if (sent?.phase !== "firing") return (sent?.agoMs ?? Infinity) >= sinceMs;
    return sent.agoMs >= sinceMs + STALE_MS;
  };
  claimIfDue(client, { change: { ...change, says }, isDue }, [...sinks, STATISTICS]);
}

/** Whether the store has the alert as firing, and this client's own checks will not end it. */
function isAbandoned(client: ClientState, { name, threshold }: AlertRule): boolean {
  const { alerting } = client;
  const isRecorded = [STATISTICS, ...alerting.sinks].some((recipient) =>
    lastClaim(client, { rule: name, threshold }, recipient)?.phase === "firing"
  );
  if (isRecorded && !ownFiring(alerting).includes(name)) return true;
  alerting.safeSince.delete(name);
  return false;
}

function endIfSafe(client: ClientState, rule: AlertRule, metrics: AlertMetrics): void {
  const { alerting: { safeSince, sinks }, runtime: { clock } } = client;
  const { name, of, clearForMs = 0 } = rule;
  const value = of === "historyChanges" ? metrics[of] : evidenceFor(client, metrics, of);
  if (value === undefined || isBeyond(rule, value)) return void safeSince.delete(name);
  const since = safeSince.get(name) ?? clock.now();
  safeSince.set(name, since);
  if (clock.now() - since < clearForMs) return;
  const isForAll = holdsForAll(client, of);
  const minAgeMs = isForAll && of !== "historyChanges" ? RECOVERY_MS : UNCONFIRMED_MS;
  claimIfDue(client, {
    change: changeFor(rule, false, value),
    isDue: (sent) => sent?.phase === "firing" && sent.agoMs >= minAgeMs,
  }, isForAll ? [...sinks, STATISTICS] : [STATISTICS]);
}

/** Whether a safe value here is one in every process. Otherwise the all-clear is left to the process that raised the alert. */
function holdsForAll({ endpoints }: ClientState, of: AlertMetricName): boolean {
  const all = [...endpoints.values()];
  if (of === "stoppedReplicas" || of === "highestLagMs") return all.every(keepsUp);
  if (of !== "secondPrimaries") return of === "historyChanges";
  return all.every(({ member: { role }, shared: { downSince } }) =>
    role === "primary" || role === "replica" || downSince !== undefined
  );
}

function keepsUp(
  { member: { role, load }, shared: { downSince }, applyDelayMs = 0 }: EndpointState,
): boolean {
  return role === "primary" || downSince !== undefined ||
    (role !== "outdated" && (load.lagMs ?? Infinity) < STOPPED_AFTER_MS + applyDelayMs);
}
