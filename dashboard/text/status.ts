/**
 * Reduces an endpoint's statistics to one status label. If several labels apply, the most important wins.
 *
 * @module
 */

import type { EndpointStats } from "../../mod.ts";
import { whole } from "./numbers.ts";
import type { Tone } from "./tone.ts";

export interface StatusLabel {
  readonly tone: Tone;
  readonly label: string;
}

export function statusOf(endpoint: EndpointStats): StatusLabel {
  if (endpoint.draining) return { tone: "manual", label: "Draining" };
  if (endpoint.circuit === "isolated") return { tone: "manual", label: "Isolated" };
  if (endpoint.loginError !== undefined) return { tone: "down", label: "Refusing logins" };
  if (endpoint.health === "down") return { tone: "down", label: "Down" };
  if (endpoint.disputed) return { tone: "down", label: "Disputed" };
  if (endpoint.role === "foreign") return { tone: "down", label: "Foreign" };
  if (endpoint.role === "outdated") return { tone: "warning", label: "Outdated" };
  if (endpoint.circuit === "open") return { tone: "down", label: "Unavailable" };
  if (endpoint.circuit === "halfOpen") return { tone: "warning", label: "Half-open" };
  if (endpoint.replicationStopped) return { tone: "warning", label: "Not replicating" };
  if (endpoint.ejected) return { tone: "warning", label: "Ejected" };
  if (endpoint.health === "suspect") return { tone: "warning", label: "Suspect" };
  if (endpoint.share < 1) {
    return { tone: "warning", label: `Slow start ${whole(endpoint.share * 100)}%` };
  }
  if (endpoint.score < 70) return { tone: "warning", label: "Degraded" };
  return { tone: "ok", label: "Healthy" };
}

/** What an operator has to do for a server that gets no calls because of its role. */
export function adviceFor({ advice, role, health }: EndpointStats): string | undefined {
  if (advice !== undefined) return `${advice}.`;
  return role === "outdated" && health === "down"
    ? "It lacks the writes since the last failover. Before it can get calls again, it has to replicate from the primary."
    : undefined;
}

/** Whether the endpoint is in rotation, which includes slow start. */
export function isInRotation(endpoint: EndpointStats): boolean {
  return !endpoint.draining && endpoint.circuit === "closed" && endpoint.health !== "down" &&
    !endpoint.ejected && (!endpoint.disputed || endpoint.role === "primary") &&
    endpoint.role !== "foreign" && endpoint.role !== "outdated";
}

export const CIRCUITS = {
  closed: "circuit closed",
  open: "circuit open",
  halfOpen: "circuit half-open",
  isolated: "circuit forced open",
} as const;
