/**
 * `npm run test:properties -- [--rounds n] [--seed s] [path…]`: runs the property tests and simulations with a new
 * random seed in each round. Prints the command that reproduces each failed round.
 */

import { globSync, readFileSync } from "node:fs";
import { randomInt } from "node:crypto";
import process from "node:process";
import { parseArgs } from "node:util";
import { ROOT, show } from "./step.ts";

/** Leaves room below the largest 32-bit integer, because simulations count upwards from the seed. */
const MAX_SEED = 2 ** 30;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: "string", default: "5" }, seed: { type: "string" } },
});

/**
 * The test files that use a seed, except soak and chaos tests, whose timing no seed reproduces (see `npm run chaos`).
 */
function seededTestFiles(): string[] {
  return globSync("test/**/*.test.ts", { cwd: ROOT })
    .filter((file) => !/^test\/system\/(?:soak|chaos)\//.test(file))
    .filter((file) => /from "(?:fast-check|.*\/seed\.ts)"/.test(readFileSync(file, "utf8")));
}

const files = positionals.length > 0 ? positionals : seededTestFiles();
const failed: number[] = [];
const rounds = values.seed === undefined ? Number(values.rounds) : 1;
for (let round = 1; round <= rounds; round++) {
  const seed = Number(values.seed ?? randomInt(1, MAX_SEED));
  console.log(`Round ${round} of ${rounds}: seed ${seed}`);
  process.env["HOLDFAST_SEED"] = String(seed);
  const args = ["run", "--reporter=dot", "--testTimeout=600000", ...files];
  if (await show("vitest", args) !== 0) failed.push(seed);
}
console.log(`${rounds - failed.length} rounds passed, ${failed.length} failed`);
for (const seed of failed) console.log(`npm run test:properties -- --seed ${seed}`);
process.exitCode = failed.length > 0 ? 1 : 0;
