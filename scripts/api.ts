/**
 * Lists the public API in `api.txt`, one section per entry point of `deno.json`, so that API changes show in a review.
 * `npm run api` writes the file, and `npm run check` verifies it.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, run } from "./step.ts";

const GOLDEN = join(ROOT, "api.txt");

/** The entries of the package: name → file. */
export function entries(): Record<string, string> {
  const config = JSON.parse(readFileSync(join(ROOT, "deno.json"), "utf8")) as {
    exports: Record<string, string>; // the format that JSR requires
  };
  return config.exports;
}

/** The output of `deno doc` without source locations, because moving a declaration does not change the API. */
async function describe(name: string, file: string): Promise<string> {
  const ended = await run("deno", ["doc", "--quiet", file]);
  if (ended.code !== 0) throw new Error(`deno doc ${file}:\n${ended.stderr}`);
  const text = ended.stdout.replaceAll(/^Defined in .*\n\n|: file:\/\/.*$/gm, "").trim();
  return `=== holdfast${name.slice(1)} ===\n\n${text}\n`;
}

async function current(): Promise<string> {
  const sections: string[] = [];
  for (const [name, file] of Object.entries(entries())) sections.push(await describe(name, file));
  return sections.join("\n\n");
}

/** The first line that differs, for a message. */
function firstDifference(committed: string, generated: string): string {
  const before = committed.split("\n");
  const after = generated.split("\n");
  const at = after.findIndex((line, index) => line !== before[index]);
  const line = at === -1 ? after.length : at;
  return `line ${line + 1}\n- ${before[line] ?? "(end)"}\n+ ${after[line] ?? "(end)"}`;
}

/** Compares the API with `api.txt`. Resolves to an error message, or to an empty string if they match. */
export async function compareApi(): Promise<string> {
  const generated = await current();
  let committed = "";
  try {
    committed = readFileSync(GOLDEN, "utf8");
  } catch {
    return "api.txt is missing: run `npm run api` and commit it";
  }
  if (committed === generated) return "";
  return `The public API differs from api.txt (if meant: \`npm run api\`), first at ${
    firstDifference(committed, generated)
  }`;
}

if (import.meta.main) {
  if (process.argv.includes("--update")) writeFileSync(GOLDEN, await current());
  else {
    const problem = await compareApi();
    if (problem !== "") {
      console.error(problem);
      process.exitCode = 1;
    }
  }
}
