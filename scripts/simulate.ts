/**
 * `npm run simulate -- [--failovers n] [--seed s] [--seconds t] [--restores | --platform]`: simulates cluster failures
 * on virtual time (`test/system/simulation/failover/`) until `n` failovers have happened or `t` seconds have passed, and
 * prints a summary. Exits 1 if an invariant was violated.
 *
 * A run has three to five servers, clients that write, and one to three processes that may run a failover and may crash
 * between any two messages. The invariants: the next primary has every acknowledged write, no two servers acknowledge
 * writes on one timeline, and no timeline begins twice. At the end there is one primary, and all other servers
 * replicate from it.
 *
 * With `--restores`, backups are restored while the primary runs, and clients must find the real primary.
 *
 * With `--platform`, holdfast promotes no server. A hosting platform loses writes, upgrades and restores, and clients
 * must find the new primary in time (`test/system/simulation/platform/`).
 *
 * `--quotas [--hours h]` prints a day's use of the free plans, and `--one-call` what clients of one call each make of a
 * frozen replica. Both run the real client and stores (`test/system/simulation/invocations/`). Further words pick rows:
 * `--quotas fresh,warm redis frozen`, `--one-call 100/s object`. With `--one-call --hyperdrive` the frozen replica
 * is silent at the statement, and not at the login.
 */

import process from "node:process";
import { parseArgs } from "node:util";
import { type Ended, play } from "../test/system/simulation/failover/play.ts";
import { printOneCall, printQuotas } from "../test/system/simulation/invocations/tables.ts";
import { playPlatform } from "../test/system/simulation/platform/play.ts";

const PROGRESS_EVERY_MS = 30_000;
/** The maximum number of failed runs that the summary lists. */
const MAX_LISTED = 10;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    failovers: { type: "string", default: "10000" },
    seed: { type: "string", default: "1" },
    seconds: { type: "string", default: "3600" },
    restores: { type: "boolean", default: false },
    platform: { type: "boolean", default: false },
    quotas: { type: "boolean", default: false },
    hyperdrive: { type: "boolean", default: false },
    hours: { type: "string", default: "24" },
    "one-call": { type: "boolean", default: false },
  },
});
const wanted = Number(values.failovers);
const first = Number(values.seed);
const limitMs = Number(values.seconds) * 1_000;

if (values.quotas) {
  process.exit(await printQuotas(positionals, Number(values.hours), first) ? 0 : 1);
}
if (values["one-call"]) {
  process.exit(await printOneCall(positionals, values.hyperdrive, first) ? 0 : 1);
}

/** The totals of all runs with one cluster configuration. */
interface RunTotals {
  runs: number;
  incidents: number;
  failovers: number;
  acknowledged: number;
  restMs: number;
}

const sums = new Map<string, RunTotals>();
const broken: Ended[] = [];
const begun = performance.now();
let reportedAt = begun;
let failovers = 0;
let seed = first;

for (; failovers < wanted && performance.now() - begun < limitMs; seed++) {
  const ended = values.platform ? playPlatform(seed) : play(seed, { restores: values.restores });
  failovers += ended.promotions;
  add(`${ended.servers} servers, ANY ${ended.synchronous}`, ended);
  if (ended.breach !== undefined) {
    broken.push(ended);
    console.error(`seed ${seed}: ${ended.breach}`);
  }
  if (performance.now() - reportedAt > PROGRESS_EVERY_MS) {
    reportedAt = performance.now();
    console.error(`${failovers} failovers, ${broken.length} broken runs`);
  }
}

const seconds = (performance.now() - begun) / 1_000;
console.log(`Seeds ${first} to ${seed - 1}: ${failovers} failovers in ${seconds.toFixed(0)} s\n`);
console.log(
  row("cluster", "runs", "incidents", "failovers", "acknowledged commits", "longest rest"),
);
for (const [kind, sum] of [...sums].sort(([a], [b]) => a.localeCompare(b))) {
  const { runs, incidents, acknowledged, restMs } = sum;
  console.log(row(kind, runs, incidents, sum.failovers, acknowledged, `${restMs.toFixed(0)} ms`));
}
console.log(`\nBroken promises: ${broken.length}`);
for (const { seed, breach } of broken.slice(0, MAX_LISTED)) console.log(`seed ${seed}: ${breach}`);
process.exitCode = broken.length > 0 ? 1 : 0;

function add(kind: string, ended: Ended): void {
  const sum = sums.get(kind) ??
    { runs: 0, incidents: 0, failovers: 0, acknowledged: 0, restMs: 0 };
  sum.runs++;
  sum.incidents += ended.incidents;
  sum.failovers += ended.promotions;
  sum.acknowledged += ended.acknowledged;
  sum.restMs = Math.max(sum.restMs, ended.restMs);
  sums.set(kind, sum);
}

function row(kind: string, ...cells: readonly (string | number)[]): string {
  return kind.padEnd(18) + cells.map((cell) => String(cell).padStart(21)).join("");
}
