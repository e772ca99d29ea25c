/**
 * A new client on a store does what a warm one does, after each step of a random history.
 *
 * - `HOLDFAST_HISTORY=<a seed, or the text that a failure prints>` replays one history, with every client's events.
 * - `HOLDFAST_SURVEY=100` plays so many seeds, from `HOLDFAST_SEED`, and lists their differences by kind.
 * - `HOLDFAST_KIND=<regular expression>` counts only these kinds. A survey then shrinks its examples.
 */

// Needs its own process: a world replaces the clocks and timers.

import process from "node:process";
import { expect, test } from "vitest";
import { SEED } from "../../../support/seed.ts";
import { seedCount } from "../../../support/short.ts";
import { byKind, formatFinding, shrink } from "./findings.ts";
import { drawHistory, type History, parseHistory } from "./history.ts";
import { type Finding, play } from "./play.ts";

const { HOLDFAST_HISTORY: REPLAY, HOLDFAST_SURVEY: SURVEY, HOLDFAST_KIND: KIND } = process.env;

/** Histories from later seeds that have shown a difference. */
const FOUND = [
  "88 redis workers 2: walReceiver db1, partition db1, autovacuum db1, promote db2, resume db1",
  "151 redis processes 3: crash db1, promote db3, resume db1, autovacuum db1",
  "345 object workers 3: reject db1, promote db3, resume db1, choose db3",
];

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const isWanted = ({ kind }: Finding): boolean => new RegExp(KIND ?? "").test(kind);
const histories = (length: number): History[] =>
  Array.from({ length }, (_, n) => drawHistory(SEED + n));

/** Prints every kind of difference, and returns the kinds. */
async function survey(count: number): Promise<string[]> {
  const findings: Finding[] = [];
  for (const history of histories(count)) findings.push(...await play(history));
  const groups = byKind(findings.filter(isWanted));
  for (const { shortest, seeds } of groups) {
    print(formatFinding(KIND === undefined ? shortest : await shrink(shortest)));
    print(`  ${seeds.length} of ${count} seeds: ${seeds.slice(0, 12).join(" ")}`);
  }
  return groups.map(({ shortest }) => shortest.kind);
}

async function differences(): Promise<string[]> {
  if (SURVEY !== undefined) return await survey(Number(SURVEY));
  if (REPLAY !== undefined) {
    return (await play(parseHistory(REPLAY), print)).filter(isWanted).map(formatFinding);
  }
  for (const history of [...FOUND.map(parseHistory), ...histories(seedCount(45))]) {
    const finding = (await play(history)).find(isWanted);
    if (finding !== undefined) return [formatFinding(await shrink(finding))];
  }
  return [];
}

test("a new client does what a warm one does, and never writes to an old primary", async () => {
  expect((await differences()).join("\n")).toBe("");
}, 1_800_000);
