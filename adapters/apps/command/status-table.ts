/**
 * Formats the endpoints' statistics for `status` and `watch`.
 *
 * @module
 */

import type { EndpointStats, Stats } from "../../../mod.ts";
import { replacedPrimaryAdvice } from "../../../src/model/replaced-primary.ts";
import {
  changesOf,
  disputedServers,
  isBarred,
  isOwnStateOnly,
  roleOf,
  serversOf,
  sourceOf,
} from "../../shared/api-format/servers.ts";
import { escapeControls } from "../../../src/model/escape-controls.ts";
import { type Colour, colourise, table, type TableCell, type Terminal } from "./text.ts";

/** The body of `GET /stats`. The type is approximate: JSON omits `undefined` fields, and sends `Infinity` as `null`. */
export type StatsResponse = Stats & { readonly at?: number };

/** Whether `status` exits with 0: a primary takes writes, and every server is available, alive and replicates. */
export function isHealthy(stats: StatsResponse): boolean {
  const { primary, disputed, total, endpoints } = stats;
  return primary !== undefined && disputed === undefined && total.available === total.endpoints &&
    !endpoints.some((one) => one.replicationStopped) &&
    serversOf(stats).every((one) => one.health === "alive");
}

/** A summary, whose state it is, the firing alerts, a table of the servers, and the last recorded changes. */
export function statusText(
  stats: StatsResponse,
  terminal: Terminal,
  maxChanges: number = Infinity,
): string {
  const { endpoints } = stats;
  const hosts = serversOf(stats).filter((one) => !endpoints.includes(one));
  const changes = changeRows(stats).slice(0, maxChanges);
  return [
    summaryOf(stats, terminal),
    ...replacedPrimaryLines(stats).map((line) =>
      colourise(escapeControls(line), "yellow", terminal)
    ),
    colourise(escapeControls(sourceOf(stats)), isOwnStateOnly(stats) ? "yellow" : "dim", terminal),
    ...alertLines(stats).map((line) => colourise(escapeControls(line), "red", terminal)),
    "",
    serverTable([...endpoints, ...hosts], terminal),
    colourise("Calls, latency and pool are of the process that answered.", "dim", terminal),
    ...serversOf(stats).flatMap(({ id, advice }) =>
      advice === undefined
        ? []
        : ["", colourise(escapeControls(`${id}: ${advice}.`), "yellow", terminal)]
    ),
    ...changes.length > 0
      ? ["", table([CHANGE_HEADINGS.map(headingOf), ...changes], terminal)]
      : [],
  ].join("\n");
}

function alertLines(
  { alerts: { firing }, alertMessages: messages }: StatsResponse,
): readonly string[] {
  return firing.map((rule) =>
    messages?.[rule] ? `Alert: ${rule}: ${messages[rule]}` : `Alert: ${rule}`
  );
}

function replacedPrimaryLines({ replacedPrimary }: StatsResponse): readonly string[] {
  const steps = replacedPrimary ? replacedPrimaryAdvice(replacedPrimary) : [];
  return steps.flatMap(({ text, command }) => command ? [text, `  ${command}`] : text);
}

/** Addresses that would push the reasons off the screen are listed below the table. */
function serverTable(servers: readonly EndpointStats[], terminal: Terminal): string {
  const rows = [HEADINGS.map(headingOf), ...servers.map(rowOf)];
  if (servers.every(({ address }) => address === undefined)) return table(rows, terminal);
  const cellOf = ({ address = "-" }: EndpointStats): TableCell => ({ text: address });
  const column = HEADINGS.indexOf("why");
  const wide = [
    HEADINGS.toSpliced(column, 0, "address").map(headingOf),
    ...servers.map((server) => rowOf(server).toSpliced(column, 0, cellOf(server))),
  ];
  const lines = table(wide, { ...terminal, width: Infinity, hasColours: false }).split("\n");
  if (lines.every(({ length }) => length <= terminal.width)) return table(wide, terminal);
  const addresses = servers.map((server) => [{ text: server.id }, cellOf(server)]);
  return `${table(rows, terminal)}\n\n${table(addresses, terminal)}`;
}

function changeRows(stats: StatsResponse): readonly (readonly TableCell[])[] {
  const { at = Date.now() } = stats;
  return changesOf(stats).map(({ endpoint, change, agoMs, text, because }) => [
    { text: new Date(at - agoMs).toISOString().replace(/\.\d+/, "") },
    { text: `${endpoint} ${text}`, colour: change === "down" ? "red" : undefined },
    { text: because, colour: "dim" },
  ]);
}

const CHANGE_HEADINGS = ["time", "change", "why"];
const HEADINGS = ["endpoint", "role", "state", "score", "calls/s", "p95", "lag", "pool", "why"];
const NUMBERS: ReadonlySet<string> = new Set(["score", "calls/s", "p95", "lag", "pool"]);

function headingOf(text: string): TableCell {
  return { text: text.toUpperCase(), colour: "dim", alignRight: NUMBERS.has(text) };
}

/** Why writes fail, if they do. */
function writeProblem(stats: StatsResponse): string | undefined {
  const { primary, disputed, endpoints, replacedPrimary } = stats;
  if (disputed) {
    return `writes are refused: ${
      disputedServers(stats).join(" and ")
    } each claim to be the primary (holdfast failover <id> chooses one)`;
  }
  const found = endpoints.find(({ id }) => id === primary);
  if (found === undefined) return "no primary: writes are stopped";
  const isServing = found.health !== "down" && found.circuit === "closed" && !replacedPrimary;
  return isServing ? undefined : `primary ${primary} is unavailable: writes are stopped`;
}

function summaryOf(stats: StatsResponse, terminal: Terminal): string {
  const { primary, total, running, panic } = stats;
  const { available, endpoints } = total;
  const problem = writeProblem(stats);
  return [
    colourise(
      escapeControls(problem ?? `primary ${primary}`),
      problem ? "red" : undefined,
      terminal,
    ),
    colourise(
      `${available} of ${endpoints} endpoints get traffic`,
      available === endpoints ? undefined : "yellow",
      terminal,
    ),
    `${rounded(total.perSecond)} calls/s`,
    `${running} running in this process`,
    ...(panic ? [colourise("panic mode: too few endpoints are healthy", "red", terminal)] : []),
  ].join(", ");
}

function rowOf(endpoint: EndpointStats): readonly TableCell[] {
  const { label, colour } = stateOf(endpoint);
  const number = (text: string): TableCell => ({ text, alignRight: true });
  const reasons = endpoint.role === "foreign"
    ? ["its URL leads to another cluster or database", ...endpoint.because]
    : endpoint.because;
  return [
    { text: endpoint.id, colour: "bold" },
    { text: roleOf(endpoint) },
    { text: label, colour },
    number(rounded(endpoint.score)),
    number(rounded(endpoint.perSecond)),
    number(endpoint.p95Ms > 0 ? milliseconds(endpoint.p95Ms) : "-"),
    number(lagOf(endpoint)),
    number(`${endpoint.pool.inUse}/${endpoint.pool.limit ?? "∞"}`),
    ...(reasons.length === 0 ? [] : [{ text: reasons.join("; "), colour: "dim" } as const]),
  ];
}

function lagOf(endpoint: EndpointStats): string {
  if (endpoint.lagMs !== undefined) return milliseconds(endpoint.lagMs);
  return roleOf(endpoint) === "primary" ? "-" : "unknown";
}

/** The label in the STATE column. If several labels apply, the most important wins. */
function stateOf(endpoint: EndpointStats): { readonly label: string; readonly colour: Colour } {
  if (endpoint.disputed) return { label: "disputed", colour: "red" };
  if (isBarred(endpoint.role) && endpoint.health !== "down") {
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
