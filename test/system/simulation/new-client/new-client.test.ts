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
const LIMITS = { timeout: 1_800_000 };

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const isWanted = ({ kind }: Finding): boolean => new RegExp(KIND ?? "").test(kind);
const histories = (length: number): History[] =>
  Array.from({ length }, (_, n) => drawHistory(SEED + n));

if (REPLAY !== undefined) {
  test("the replayed history shows no difference", async () => {
    const findings = await play(parseHistory(REPLAY), print);
    expect(findings.filter(isWanted).map(formatFinding).join("\n")).toBe("");
  });
} else if (SURVEY !== undefined) {
  test("the survey shows no difference", LIMITS, async () => {
    const findings: Finding[] = [];
    for (const history of histories(Number(SURVEY))) findings.push(...await play(history));
    const groups = byKind(findings.filter(isWanted));
    for (const { shortest, seeds } of groups) {
      print(formatFinding(KIND === undefined ? shortest : await shrink(shortest)));
      print(`  ${seeds.length} of ${SURVEY} seeds: ${seeds.slice(0, 12).join(" ")}`);
    }
    expect(groups.length).toBe(0);
  });
} else {
  test(
    "a new client does what a warm one does, and never writes to an old primary",
    LIMITS,
    async () => {
      for (const history of histories(seedCount(60))) {
        const finding = (await play(history)).find(isWanted);
        if (finding !== undefined) expect.fail(formatFinding(await shrink(finding)));
      }
    },
  );
}
