/**
 * The alerts that a client's statistics show: its own, and those that the store records. An alert that this client has not
 * just checked is shown only while nothing that it knows refutes it, because the process that raised it may be gone.
 *
 * @module
 */

import { ALERT_RULE_NUMBERS } from "../../model/generated/defaults.ts";
import type { AlertMetrics } from "../../observability/rules/alert-metrics.ts";
import { type AlertRule, isBeyond } from "../../observability/rules/alerts.ts";
import { lastClaim, STATISTICS } from "../../sharing/alert-claims.ts";
import { sharedFiring } from "../../sharing/shared-alerts.ts";
import { alertMessages } from "./messages.ts";
import { alarmingMs, evidenceFor, HISTORY_ALERT_MS, readMetrics } from "./readings.ts";
import type { ClientState } from "../client-state.ts";
import type { Stats } from "../stats-types.ts";
import { ownFiring } from "./state.ts";

/** How long an alert is shown that a client can neither confirm nor refute, such as a change of history. */
export const UNCONFIRMED_MS: number = HISTORY_ALERT_MS;

/** The statistics of alerting, with the alerts that fire. */
export function withFiringAlerts(
  client: ClientState,
  stats: Stats,
): Pick<Stats, "alerts" | "alertMessages"> {
  const firing = firingAlerts(client, stats);
  if (firing.length === 0) return { alerts: stats.alerts };
  return {
    alerts: { ...stats.alerts, firing },
    alertMessages: alertMessages(client, stats, firing),
  };
}

/** The names of the rules that fire, in the order of the rules. */
function firingAlerts(client: ClientState, stats: Stats): readonly string[] {
  const { alerting, runtime, settings: { alerts: { rules, intervalMs } } } = client;
  const own = ownFiring(alerting);
  const outages = sharedFiring(client).map(({ rule }) => rule);
  const metrics = readMetrics(client, stats);
  const uncheckedMs = runtime.background ? 0 : runtime.clock.now() - alerting.checkedAt;
  return rules.filter((rule) => {
    const { name, clearForMs = ALERT_RULE_NUMBERS.clearForMs } = rule;
    const ownAgeMs = own.includes(name) ? uncheckedMs : Infinity;
    if (ownAgeMs <= intervalMs + clearForMs || outages.includes(name)) return true;
    if (client.sharedState && firesWithoutCheck(client, rule, metrics)) return true;
    const ageMs = Math.min(ownAgeMs, recordedMs(client, rule));
    if (ageMs === Infinity) return false;
    const value = evidenceFor(client, metrics, rule.of);
    return value === undefined ? ageMs < UNCONFIRMED_MS : isBeyond(rule, value);
  }).map(({ name }) => name);
}

function firesWithoutCheck(client: ClientState, rule: AlertRule, metrics: AlertMetrics): boolean {
  const { of, threshold, forMs = ALERT_RULE_NUMBERS.forMs } = rule;
  if (of === "secondPrimaries") return forMs === 0 && isBeyond(rule, metrics[of] ?? NaN, threshold);
  return (alarmingMs(client, rule) ?? -Infinity) >= forMs;
}

/** The time since a process last recorded that the rule fires; `Infinity`: it does not. */
function recordedMs(client: ClientState, { name, threshold }: AlertRule): number {
  const claim = lastClaim(client, { rule: name, threshold }, STATISTICS);
  const cached = client.sharedState?.cached;
  if (!cached || claim?.phase !== "firing") return Infinity;
  return claim.agoMs + client.runtime.clock.now() - cached.takenAt;
}
