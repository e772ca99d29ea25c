/** The set-up `readme` of `npm run test:fleet`. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { textOf } from "../../../../scripts/page-table.ts";
import { ROOT } from "../../../../scripts/step.ts";
import { onFullInstallation } from "./archiver.ts";
import { REGIONS } from "./deployment.ts";
import { EVENTS } from "./events.ts";
import { FAULTS, faultsOf, groupBy, type Visit } from "./judge.ts";
import { play } from "./site.ts";

/** Prints a table and returns the faults. Progress goes to stderr. */
export async function runReadme(
  events: readonly string[],
  takesScreenshots: boolean,
): Promise<string[]> {
  const visits: Visit[] = [];
  const errors: string[] = [];
  for (const [name, event] of Object.entries(EVENTS)) {
    if (!events.includes(name)) continue;
    console.error(`${process.uptime().toFixed(0).padStart(4)} s  ${name}, readme`);
    const screenshot = takesScreenshots ? join(ROOT, ".tmp", "fleet", `${name}.png`) : undefined;
    const run = () => play(event, visits, screenshot);
    await (name === "wal-archiver" ? onFullInstallation(run) : run()).catch((error: unknown) =>
      errors.push(`readme, ${name}: ${String(error)}`)
    );
  }
  mkdirSync(join(ROOT, ".tmp"), { recursive: true });
  writeFileSync(join(ROOT, ".tmp", "fleet-readme.json"), JSON.stringify(visits));
  console.log(`\n${tableOf(visits)}\n`);
  return [...errors, ...faultsOf(visits)];
}

function tableOf(visits: readonly Visit[]): string {
  const times = REGIONS.map((region) => `Median / longest read ${region}, ms`);
  return textOf({
    head: [
      "The README's Worker",
      "Writes",
      "Reads",
      "With a cookie",
      ...Object.keys(FAULTS),
      ...times,
      "Median / longest write, ms",
    ],
    rows: groupBy(visits, ({ phase }) => phase.name).map(([name, group]) => {
      const reads = group.filter(({ method }) => method === "GET");
      return [
        name,
        group.length - reads.length,
        reads.length,
        reads.filter(({ cookie }) => cookie !== "").length,
        ...Object.values(FAULTS).map((isFault) => group.filter(isFault).length),
        ...REGIONS.map((region) => medianAndMax(reads.filter((read) => read.region === region))),
        medianAndMax(group.filter(({ method }) => method === "POST")),
      ].map(String);
    }),
  });
}

function medianAndMax(visits: readonly Visit[]): string {
  const all = visits.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b);
  return all.length === 0 ? "" : `${all[Math.floor(all.length / 2)]} / ${all.at(-1)}`;
}
