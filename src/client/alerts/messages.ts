/**
 * The messages of the firing alerts in the statistics. They come from what the client knows now, so
 * a new client also has them for an alert that another process has raised.
 *
 * @module
 */

import { isBarred } from "../../model/role-event.ts";
import { isAvailable } from "../../observability/rules/alert-metrics.ts";
import { type AlertRule, isBeyond } from "../../observability/rules/alerts.ts";
import { nameDisputed, secondPrimaries } from "../../topology/rules/rejoin-status.ts";
import { evidenceFor, isDownReplica, readMetrics } from "./readings.ts";
import type { ClientState } from "../client-state.ts";
import type { EndpointStats, Stats } from "../stats-types.ts";

/** For each firing rule its text, and the servers that it is about. */
export function alertMessages(
  client: ClientState,
  stats: Stats,
  firing: readonly string[],
): Record<string, string> {
  const metrics = readMetrics(client, stats);
  const rules = client.settings.alerts.rules.filter(({ name }) => firing.includes(name));
  return Object.fromEntries(rules.map((rule) => {
    const value = evidenceFor(client, metrics, rule.of);
    const isSafe = value !== undefined && !isBeyond(rule, value);
    const details = isSafe
      ? ["this process no longer finds that"]
      : subjectsOf(client, stats, rule);
    return [rule.name, details.length > 0 ? `${rule.says} (${details.join("; ")})` : rule.says];
  }));
}

function subjectsOf(client: ClientState, stats: Stats, rule: AlertRule): readonly string[] {
  const { endpoints, primary } = stats;
  const unavailable = endpoints.filter((one) => !isAvailable(one));
  switch (rule.of) {
    case "availableEndpoints":
    case "availableRatio":
      return unavailable.map(stateOf);
    case "availablePrimaries":
    case "missingPrimaries":
      return unavailable.filter(({ role }) => role !== "replica").map(stateOf);
    case "avgScore":
    case "lowestScore":
      return endpoints.filter(({ score }) => isBeyond(rule, score))
        .map((one) => isAvailable(one) ? `${one.id} has a score of ${one.score}` : stateOf(one));
    case "avgResponseMs":
      return endpoints.filter((one) => isAvailable(one) && isBeyond(rule, one.latencyMs))
        .map(({ id, latencyMs }) => `${id} takes ${Math.round(latencyMs)} ms`);
    case "highestLagMs":
      return endpoints.filter(({ lagMs = NaN }) => isBeyond(rule, lagMs))
        .map(({ id, lagMs = 0 }) => `${id} is ${Math.round(lagMs)} ms behind`);
    case "failedRatio":
      return endpoints.filter(({ window }) => window.failures > 0)
        .map(({ id, window }) => `${window.failures} of ${window.calls} attempts on ${id} failed`);
    case "stoppedReplicas":
      return endpoints.filter((one) => one.replicationStopped).map(({ id }) => id);
    case "replicaDown":
      return [...client.endpoints.values()].filter((one) => isDownReplica(client, one))
        .map(({ id }) => id);
    case "secondPrimaries":
      if (client.topology.disputed) return [nameDisputed(client.topology)];
      return secondPrimaries(client.topology)
        .map(({ endpoint }) => `${endpoint.id}, beside ${primary ?? "the primary"}`);
    case "historyChanges":
      return primary === undefined ? [] : [`the primary is now ${primary}`];
    case "totalEndpoints":
    case "totalConnections":
    case "waitingCallers":
    case "runningCalls":
    case "retryBudget":
      return [];
  }
}

/** Why an endpoint is not available. */
function stateOf(endpoint: EndpointStats): string {
  const { id, role, circuit } = endpoint;
  if (circuit === "isolated") return `${id} is isolated`;
  if (endpoint.loginError !== undefined) return `${id} refuses logins`;
  if (endpoint.health === "down") return `${id} is down`;
  return `${id} is ${isBarred(role) ? role : "unavailable"}`;
}
