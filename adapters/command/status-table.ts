/**
 * Formats the endpoints' statistics for `status` and `watch`.
 *
 * @module
 */

import type { EndpointStats, Stats } from "../../mod.ts";
import {
  type Colour,
  colourise,
  escapeControls,
  table,
  type TableCell,
  type Terminal,
} from "./text.ts";

/** The body of `GET /stats`. The type is approximate: JSON omits `undefined` fields, and sends `Infinity` as `null`. */
export type StatsResponse = Stats;

/** Whether `status` exits with 0: there is a primary, and every endpoint is available and replicates. */
export function isHealthy({ primary, total, endpoints }: StatsResponse): boolean {
  return primary !== undefined && total.available === total.endpoints &&
    !endpoints.some((one) => one.replicationStopped);
}

/** A summary line, the firing alerts, and a table of the endpoints. */
export function statusText(stats: StatsResponse, terminal: Terminal): string {
  const { endpoints, alerts } = stats;
  const rows = [HEADINGS.map(headingOf), ...endpoints.map((endpoint) => rowOf(endpoint))];
  const firing = alerts.firing.map((rule) =>
    colourise(`Alert: ${escapeControls(rule)}`, "red", terminal)
  );
  return [summaryOf(stats, terminal), ...firing, "", table(rows, terminal)].join("\n");
}

const HEADINGS = ["endpoint", "role", "state", "score", "calls/s", "p95", "lag", "pool", "why"];
const NUMBERS: ReadonlySet<string> = new Set(["score", "calls/s", "p95", "lag", "pool"]);

function headingOf(text: string): TableCell {
  return { text: text.toUpperCase(), colour: "dim", alignRight: NUMBERS.has(text) };
}

function summaryOf({ primary, total, running, panic }: StatsResponse, terminal: Terminal): string {
  const { available, endpoints } = total;
  return [
    primary === undefined
      ? colourise("no primary", "red", terminal)
      : `primary ${escapeControls(primary)}`,
    colourise(
      `${available} of ${endpoints} endpoints get traffic`,
      available === endpoints ? undefined : "yellow",
      terminal,
    ),
    `${rounded(total.perSecond)} calls/s`,
    `${running} running`,
    ...(panic ? [colourise("panic mode: too few endpoints are healthy", "red", terminal)] : []),
  ].join(", ");
}

function rowOf(endpoint: EndpointStats): readonly TableCell[] {
  const { label, colour } = stateOf(endpoint);
  const number = (text: string): TableCell => ({ text, alignRight: true });
  return [
    { text: endpoint.id, colour: "bold" },
    { text: endpoint.role },
    { text: label, colour },
    number(rounded(endpoint.score)),
    number(rounded(endpoint.perSecond)),
    number(endpoint.p95Ms > 0 ? milliseconds(endpoint.p95Ms) : "-"),
    number(endpoint.lagMs === undefined ? "-" : milliseconds(endpoint.lagMs)),
    number(`${endpoint.pool.inUse}/${endpoint.pool.limit ?? "∞"}`),
    ...(endpoint.because.length === 0
      ? []
      : [{ text: endpoint.because.join("; "), colour: "dim" } as const]),
  ];
}

/** The label in the STATE column. If several labels apply, the most important wins. */
function stateOf(endpoint: EndpointStats): { readonly label: string; readonly colour: Colour } {
  if (endpoint.role === "outdated" || endpoint.role === "foreign") {
    return { label: endpoint.role, colour: "red" };
  }
  if (endpoint.circuit === "isolated") return { label: "isolated", colour: "yellow" };
  if (endpoint.loginError !== undefined) return { label: "login failed", colour: "red" };
  if (endpoint.health === "down") return { label: "down", colour: "red" };
  if (endpoint.circuit === "open") return { label: "open", colour: "red" };
  if (endpoint.circuit === "halfOpen") return { label: "half-open", colour: "yellow" };
  if (endpoint.draining) return { label: "draining", colour: "yellow" };
  if (endpoint.replicationStopped) return { label: "not replicating", colour: "yellow" };
  if (endpoint.ejected) return { label: "ejected", colour: "yellow" };
  if (endpoint.health === "suspect") return { label: "suspect", colour: "yellow" };
  return endpoint.share < 1
    ? { label: "returning", colour: "yellow" }
    : { label: "healthy", colour: "green" };
}

export function milliseconds(ms: number): string {
  return ms < 1_000 ? `${rounded(ms)} ms` : `${rounded(ms / 1_000)} s`;
}

/** Rounds to three significant digits, or to an integer from 100 upwards. */
function rounded(value: number): string {
  return String(value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));
}
