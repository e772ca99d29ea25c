/** Prints the tables of `npm run simulate -- --quotas` and `--one-call`. */

import { playIncident, RATES } from "./one-call.ts";
import { APPLICATION_DAYS, OTHER_DAYS, playDay } from "./quotas.ts";
import { STORES } from "./stores.ts";

/** Returns whether no request failed, and the application stayed within a quarter of each quota. */
export async function printQuotas(words: string[], hours: number, seed: number): Promise<boolean> {
  const days = pick([...APPLICATION_DAYS, ...OTHER_DAYS], words);
  console.log(
    `Use in a day, from ${hours} simulated hours, and its share of the free plan (!: over 25 %)`,
  );
  let isKept = true;
  for (const day of days) {
    const { failed, used } = await playDay(day, hours, seed);
    const cells = used.map(({ quota, count, ratio }) =>
      `${quota} ${count.toFixed(0)} (${(100 * ratio).toFixed(0)} %${ratio > 0.25 ? "!" : ""})`
    );
    if (failed > 0) cells.push(`${failed} requests FAILED`);
    print(day.clients, day.store, day.replica, cells.join(", "));
    const isOver = APPLICATION_DAYS.includes(day) && used.some(({ ratio }) => ratio > 0.25);
    if (failed > 0 || isOver) isKept = false;
  }
  return isKept;
}

/** Returns whether no read failed. The clients of Redis and Deno KV are processes, and the others isolates. */
export async function printOneCall(
  words: string[],
  hyperdrive: boolean,
  seed: number,
): Promise<boolean> {
  const all = Object.entries(RATES).flatMap(([rate, pace]) =>
    STORES.map((store) => ({ rate, store, ...pace }))
  );
  const rows = pick(all, words);
  const times = ["slowest", "avoided after", "back after"];
  print(
    "clients",
    "store",
    "frozen for",
    "failed",
    "delayed",
    ...times,
    "checks",
    "store requests a call",
  );
  let failed = 0;
  for (const row of rows) {
    const platform = row.store === "redis" || row.store === "deno-kv" ? "processes" : "workers";
    const found = await playIncident({ ...row, platform, hyperdrive }, seed);
    failed += found.failed;
    print(
      row.rate,
      row.store,
      seconds(row.spanMs),
      found.failed,
      `${found.delayed}/${found.reads}`,
      ...[found.slowestMs, found.avoidedAfterMs, found.backAfterMs].map(seconds),
      found.checks,
      found.storeRequestsPerCall.toFixed(2),
    );
  }
  return failed === 0;
}

/** The rows that have every word; `a,b` stands for either. */
function pick<Row extends object>(rows: readonly Row[], words: readonly string[]): Row[] {
  const namesOf = (row: Row): string[] =>
    Object.values(row).filter((one) => typeof one === "string");
  const picked = rows.filter((row) =>
    words.every((word) => word.split(",").some((one) => namesOf(row).includes(one)))
  );
  if (picked.length > 0) return picked;
  throw new Error(`No such row. The words are: ${[...new Set(rows.flatMap(namesOf))].join(" ")}`);
}

function seconds(ms: number): string {
  return ms === Infinity ? "-" : `${Number((ms / 1_000).toFixed(2))} s`;
}

function print(...cells: readonly (string | number)[]): void {
  console.log(cells.map((cell) => String(cell).padEnd(14)).join("").trimEnd());
}
