/**
 * `npm run test:commands [-- word…]`: runs the documented commands, or those that contain one of the words, in a fresh
 * clone of the last commit. So no command can depend on an ignored file, or rewrite a page of this checkout. The last line
 * is `N passed, N failed`.
 */

import { exec, type ExecException } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { ROOT } from "../../../scripts/step.ts";
import { BEFORE_RELEASE } from "./commands.ts";

/** A limit against a hang. */
const MAX_COMMAND_MS = 20 * 60_000;
const MAX_OUTPUT_BYTES = 64 * 1024 ** 2;

/** Runs a command line, and prints its result. Its output is printed only if it fails. */
async function passes(command: string, cwd: string): Promise<boolean> {
  const began = performance.now();
  const problem = await promisify(exec)(command, {
    cwd,
    env: { ...process.env, CHECKOUT: ROOT },
    timeout: MAX_COMMAND_MS,
    maxBuffer: MAX_OUTPUT_BYTES,
  }).then(() => "", (error: ExecException) => `\n${String(error.stdout ?? "")}${error.message}`);
  const seconds = ((performance.now() - began) / 1_000).toFixed(0).padStart(4);
  console.log(`${problem === "" ? "ok  " : "FAIL"}  ${seconds} s  ${command}${problem}`);
  return problem === "";
}

async function main(words: readonly string[]): Promise<number> {
  const commands = BEFORE_RELEASE.filter((command) =>
    words.length === 0 || words.some((word) => command.includes(word))
  );
  if (commands.length === 0) {
    console.error(`No command contains ${words.join(" or ")}:\n${BEFORE_RELEASE.join("\n")}`);
    return 2;
  }
  const clone = mkdtempSync(join(tmpdir(), "holdfast-commands-"));
  console.log(`In ${clone}, which stays with its logs unless every command passes`);
  if (!await passes('git clone --quiet "$CHECKOUT" . && npm ci', clone)) return 1;
  let failed = 0;
  for (const command of commands) if (!await passes(command, clone)) failed++;
  if (failed === 0) rmSync(clone, { recursive: true });
  console.log(`${commands.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
