/**
 * `npm run test:matrix [-- --write] [-- runtime…]`: tests every connector on all runtimes, or on the named runtimes,
 * and prints the table. `--write` also updates the documents. Exits 1 if a combination failed or could not run.
 */

import { installPacked } from "../test/package/packed.ts";
import { CELLS, CONNECTOR_TITLES, RUNTIME_TITLES } from "../test/system/matrix/cells.ts";
import { complaintsAbout } from "../test/system/matrix/complaints.ts";
import { startGround, whyNoMatrix } from "../test/system/matrix/ground.ts";
import { cellTable, type Entry, matrixTables } from "../test/system/matrix/page.ts";
import { playCell } from "../test/system/matrix/play-cell.ts";
import { BESIDE } from "../test/system/matrix/runtimes/beside.ts";
import { RUNTIMES } from "../test/system/matrix/words.ts";
import { textOf, writeOrCheck } from "./page-table.ts";

/** The runtimes that the arguments select. `workers` includes `durable-object`, because both run in workerd. */
function selectRuntimes(args: readonly string[]): ReadonlySet<string> {
  if (args.length === 0) return new Set(RUNTIMES);
  return new Set(args.flatMap((arg) => arg === "workers" ? [arg, "durable-object"] : [arg]));
}

async function runAll(runtimes: ReadonlySet<string>): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  await using ground = await startGround();
  using project = await installPacked(BESIDE);
  for (const cell of CELLS.filter(({ runtime }) => runtimes.has(runtime))) {
    const name = `${CONNECTOR_TITLES[cell.connector].replaceAll("`", "")} on ${
      RUNTIME_TITLES[cell.runtime]
    }`;
    if (cell.impossible !== undefined) {
      entries.push({ cell, complaints: [] });
      console.log(`      ${name} is not supported: ${cell.impossible}`);
      continue;
    }
    try {
      const played = await playCell(ground, project.folder, cell);
      entries.push({ cell, played, complaints: complaintsAbout(cell, played) });
    } catch (error) {
      entries.push({ cell, complaints: [String(error)] });
    }
    const complaints = entries.at(-1)?.complaints ?? [];
    console.log(`${complaints.length === 0 ? "ok  " : "FAIL"}  ${name}`);
    for (const complaint of complaints) console.log(`      ${complaint}`);
  }
  return entries;
}

const args = process.argv.slice(2).filter((arg) => arg !== "--write");
const runtimes = selectRuntimes(args);
const unknown = args.filter((arg) => !RUNTIMES.some((runtime) => runtime === arg));
const missing = [whyNoMatrix()]
  .filter((why) => why !== undefined);
if (unknown.length > 0) missing.push(`No such runtime: ${unknown.join(", ")}`);
if (missing.length > 0) {
  for (const why of missing) console.error(why);
  process.exitCode = 1;
} else {
  const entries = await runAll(runtimes);
  console.log(`\n${textOf(cellTable(entries))}`);
  const failed = entries.some(({ complaints }) => complaints.length > 0);
  if (failed) process.exitCode = 1;
  if (process.argv.includes("--write")) {
    if (failed || args.length > 0) console.error("--write needs a complete run that passed.");
    else for (const table of matrixTables(entries)) writeOrCheck(table);
  }
}
