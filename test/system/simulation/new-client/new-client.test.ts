/**
 * A new client on a store does what a warm one does, during short faults and after each step of a random history.
 * Neither uses a server that was replaced or passed over, and is known to lack an acknowledged write.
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

/** Shrunk histories that have shown a difference. */
const EXAMPLES = {
  "an old primary returns with an unlisted standby":
    "88 redis workers 2: walReceiver db1, partition db1, autovacuum db1, promote db2, resume db1",
  "autovacuum runs on an old primary":
    "151 redis processes 3: crash db1, promote db3, resume db1, autovacuum db1",
  "an operator confirms the promoted server":
    "345 object workers 3: reject db1, promote db3, resume db1, choose db3",
  "the only server reboots": "8 object workers 1: reboot db1",
  "the only server reboots, with KV alone": "3 kv workers 1: reboot db1",
  "the true primary crashes while the replaced one runs":
    "9 redis workers 2: stop db1, promote db2, resume db1, crash db2",
  "the store is distant, the replaced primary returns, and the true one reboots":
    "1 object@400 workers 2: partition db1, promote db2, resume db1, reboot db2",
  "the store is distant, and the replaced primary is listed as a replica":
    "1 object@300 workers 2: crash db1 briefly, promote db2 briefly, rewind db1, crash db2 briefly, promote db1, resume db2",
  "Redis is too distant for a read and a write within the timeout":
    "41 redis@450 processes 2: reject db1, promote db2 briefly, resume db1, crash db2",
  "the primary reboots beside a promoted copy": "2 redis processes 2: promote db2, reboot db1",
  "the primary stays away beside a promoted copy":
    "4 object workers 3: promote db3, stop db1, stayAway db1, resume db1",
  "the true primary stays away beside the replaced one":
    "9 redis workers 2: stop db1, promote db2, resume db1, crash db2, stayAway db2, choose db1",
  "an operator chooses a promoted copy": "5 redis workers 2: promote db2, crash db1, choose db2",
  "the store is distant, and a listed replica is a primary that was passed over":
    "5 redis@250 processes 3: stop db1, promote db3, resume db1, choose db1",
  "KV refuses the first write of a failover": "57 kv workers 3: crash db1, promote db2",
};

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
  for (const history of histories(seedCount(30))) {
    const finding = (await play(history)).find(isWanted);
    if (finding !== undefined) return [formatFinding(await shrink(finding))];
  }
  return [];
}

test.runIf((REPLAY ?? SURVEY) === undefined).each(Object.entries(EXAMPLES))(
  "%s",
  async (_, text) => {
    const findings = await play(parseHistory(text));
    expect(findings.filter(isWanted).map(formatFinding).join("\n")).toBe("");
  },
);

test("a new client does what a warm one does, and never writes to an old primary", async () => {
  expect((await differences()).join("\n")).toBe("");
}, 1_800_000);
