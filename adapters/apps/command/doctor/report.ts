/**
 * Formats the human-readable report: a table of servers, then problems, advice, notes and a summary line.
 *
 * @module
 */

import { type Colour, colourise, table, type TableCell, type Terminal, truncate } from "../text.ts";
import type { InspectedServer, Inspection } from "./facts.ts";
import type { RenderedFinding } from "./finding.ts";
import type { FindingLevel } from "./findings/all.ts";
import { count, duration } from "./format.ts";

/** Findings wrap at this width, or at the terminal's width if that is smaller. */
const WIDTH = 80;

const MARKS: Readonly<Record<FindingLevel, { readonly mark: string; readonly colour: Colour }>> = {
  problem: { mark: "✗", colour: "red" },
  advice: { mark: "!", colour: "yellow" },
  note: { mark: "·", colour: "dim" },
};

export function reportOf(
  inspections: readonly Inspection[],
  findings: readonly RenderedFinding[],
  terminal: Terminal,
): string {
  const narrow = { ...terminal, width: Math.min(terminal.width, WIDTH) };
  const notes = findings.filter(({ level }) => level === "note");
  const others = findings.filter(({ level }) => level !== "note");
  return [
    ...inspections.length === 0 ? [] : [tableOf(inspections, terminal)],
    ...others.map((finding) => textOf(finding, narrow)),
    ...notes.length === 0 ? [] : [notes.map((finding) => textOf(finding, narrow)).join("\n")],
    summaryOf(findings, terminal),
  ].join("\n\n");
}

const HEADINGS = ["server", "role", "version", "round trip", "lag", "connections"];

function tableOf(inspections: readonly Inspection[], terminal: Terminal): string {
  const heading = HEADINGS.map((text): TableCell => ({ text: text.toUpperCase(), colour: "dim" }));
  return table([heading, ...inspections.flatMap(rowsOf)], terminal);
}

/** The table rows of one address. A load balancer's servers are indented below it. */
function rowsOf(inspection: Inspection): readonly (readonly TableCell[])[] {
  const name: TableCell = { text: inspection.urlHost.name, colour: "bold" };
  if (!("servers" in inspection)) return [[name, { text: "no access", colour: "red" }]];
  const { servers } = inspection;
  if (servers.length === 1) return [[name, ...cellsOf(servers[0])]];
  const rows = servers.map((server) => [{ text: `  ${server.behind}` }, ...cellsOf(server)]);
  return [[name, { text: "balancer" }], ...rows];
}

function cellsOf({ role, settings, roundTripMs, vitals }: InspectedServer): readonly TableCell[] {
  const { lagMs, connectionsUsed: used, connectionsMax: max } = vitals;
  return [
    { text: role.role },
    { text: /^[\d.]+/.exec(settings.version)?.[0] ?? truncate(settings.version, 10) },
    { text: duration(roundTripMs) },
    { text: lagMs === undefined ? "-" : duration(lagMs) },
    { text: used === undefined ? "-" : `${used} of ${max}` },
  ];
}

function textOf(
  { level, says, advice, commands = [] }: RenderedFinding,
  terminal: Terminal,
): string {
  const { mark, colour } = MARKS[level];
  const [first = "", ...rest] = wrapped(says, terminal.width - 2);
  const weight = level === "note" ? undefined : "bold";
  return [
    `${colourise(mark, colour, terminal)} ${colourise(first, weight, terminal)}`,
    ...rest.map((line) => `  ${colourise(line, weight, terminal)}`),
    ...advice === undefined ? [] : wrapped(advice, terminal.width - 2).map((line) => `  ${line}`),
    // Commands are not wrapped, so that they can be copied.
    ...commands.map((line) => `    ${colourise(line, "green", terminal)}`),
  ].join("\n");
}

/** Wraps text at spaces. A line exceeds `width` only if a single word does. */
function wrapped(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const line = lines.at(-1);
    if (line === undefined || line.length + 1 + word.length > width) lines.push(word);
    else lines[lines.length - 1] = `${line} ${word}`;
  }
  return lines;
}

function summaryOf(findings: readonly RenderedFinding[], terminal: Terminal): string {
  const number = (wanted: FindingLevel): number =>
    findings.filter(({ level }) => level === wanted).length;
  const [problems, advice] = [number("problem"), number("advice")];
  if (problems + advice === 0) {
    return findings.some(({ code }) => code === "unchecked")
      ? colourise(
        "No problems found on these servers. Other database URLs were not checked.",
        "yellow",
        terminal,
      )
      : colourise("No problems found.", "green", terminal);
  }
  return [
    ...problems === 0 ? [] : [colourise(count(problems, "problem"), "red", terminal)],
    ...advice === 0 ? [] : [colourise(count(advice, "recommendation"), "yellow", terminal)],
  ].join(", ");
}
