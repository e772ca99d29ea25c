/**
 * The page's headline: the cluster's overall state, and its effect on reads and writes.
 *
 * @module
 */

import { disputedServers, serversOf } from "../../adapters/shared/api-format/servers.ts";
import type { Stats } from "../../mod.ts";
import type { FailoverProgress } from "../feed/state.ts";
import { isInRotation, statusOf } from "./status.ts";
import { count, list } from "./numbers.ts";
import type { Tone } from "./tone.ts";

/** The headline, and the line below it. */
export interface ClusterSummary {
  readonly tone: Tone;
  readonly text: string;
  readonly impact: string;
}

const TONES_BY_GRAVITY: readonly Tone[] = ["down", "warning", "manual"];

export function summarise(stats: Stats, failover: FailoverProgress | undefined): ClusterSummary {
  const { endpoints, primary, disputed } = stats;
  const impact = describeRouting(stats);
  if (failover?.phase === "running") {
    const text = `Failing over from ${failover.from}${failover.to ? ` to ${failover.to}` : ""}`;
    return { tone: "warning", text, impact };
  }
  if (disputed) {
    return {
      tone: "down",
      text: "Writes are refused",
      impact: `${
        list(disputedServers(stats))
      } each claim to be the primary. Stop the wrong one, or choose with: holdfast failover <id>`,
    };
  }
  if (isUndiscovered(stats)) {
    return {
      tone: "neutral",
      text: "No calls yet",
      impact: "The first call discovers the primary.",
    };
  }
  if (!takesWrites(stats)) {
    const refusing = endpoints.filter(({ loginError }) => loginError !== undefined);
    if (
      refusing.some(({ id, role }) => primary === undefined ? role === "unknown" : id === primary)
    ) {
      const text = `Logins fail at ${list(refusing.map(({ id }) => id))}`;
      return { tone: "down", text, impact };
    }
    const isIsolated = endpoints.some(({ id, circuit }) =>
      id === primary && circuit === "isolated"
    );
    const text = primary === undefined
      ? "There is no primary"
      : `The primary, ${primary}, is ${isIsolated ? "isolated" : "unavailable"}`;
    return { tone: "down", text, impact };
  }
  // A host that is not in use matters only if it fails.
  const failing = serversOf(stats).filter(({ health }) => health !== "alive");
  const statuses = [...new Set([...endpoints, ...failing])].map((endpoint) => ({
    id: endpoint.id,
    ...statusOf(endpoint),
  }));
  const troubled = TONES_BY_GRAVITY.flatMap((tone) => statuses.filter((one) => one.tone === tone));
  if (troubled[0]) {
    const text = [...Map.groupBy(troubled, ({ label }) => phraseOf(label))]
      .map(([phrase, all]) => `${list(all.map(({ id }) => id))} ${all[1] ? "are" : "is"} ${phrase}`)
      .join("; ");
    return { tone: troubled[0].tone, text, impact };
  }
  // An alert can outlast its cause, or be about something other than the endpoints' health.
  if (stats.alerts.firing.length > 0) {
    return { tone: "warning", text: "All endpoints are healthy, but an alert is firing", impact };
  }
  return { tone: "ok", text: "All endpoints are healthy", impact };
}

function takesWrites({ endpoints, primary, replacedPrimary }: Stats): boolean {
  return !replacedPrimary &&
    endpoints.some((endpoint) => endpoint.id === primary && isInRotation(endpoint));
}

/** Whether no endpoint has been contacted yet. In Workers, no health check runs before the first call. */
export function isUndiscovered({ endpoints }: Stats): boolean {
  return endpoints.every(({ role, health }) => role === "unknown" && health === "alive");
}

/** A status label as part of a sentence. Omits the slow start's percentage, which changes every second. */
function phraseOf(label: string): string {
  if (label === "Half-open") return "getting trial calls";
  return label.startsWith("Slow start") ? "in slow start" : label.toLowerCase();
}

function describeRouting(stats: Stats): string {
  const { endpoints, primary, buffer, sharing } = stats;
  const serving = endpoints.filter(isInRotation);
  const waiting = buffer.waiting > 0 ? `, with ${count(buffer.waiting, "call")} waiting` : "";
  const writes = takesWrites(stats) ? `Writes go to ${primary}` : `Writes are stopped${waiting}`;
  const others = serving.filter((endpoint) => endpoint.id !== primary);
  const current = others.filter((endpoint) => !endpoint.replicationStopped);
  const replicas = (current.length > 0 ? current : others).map(({ id }) => id);
  const reads = replicas.length === 0
    ? "no replica serves reads"
    : `${list(replicas)} can serve reads`;
  return `${writes}; ${reads}${sharing?.removedHere ? " in this process" : ""}.`;
}
