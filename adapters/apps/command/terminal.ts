/**
 * The command's input and output: standard streams, the confirmation prompt, environment variables, the token file.
 *
 * @module
 */

import { readFileSync } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline/promises";
import { EnvFiles } from "./env-files.ts";
import { usageError } from "./exit-code.ts";
import { escapeControls } from "../../../src/model/escape-controls.ts";
import type { Terminal } from "./text.ts";

/** Prints a result to stdout. */
export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Prints a result as one line of JSON. `JSON.stringify` alone escapes only the controls below U+0020. */
export function printJson(value: unknown): void {
  print(escapeControls(JSON.stringify(value)));
}

/** Prints a diagnostic as one line to stderr, so that stdout contains only results. */
export function printDiagnostic(text: string): void {
  process.stderr.write(`${escapeControls(text)}\n`);
}

/** Whether stdout is a terminal. */
export function isTerminal(): boolean {
  return process.stdout.isTTY === true;
}

/** The current size and colour support of stdout. Not cached, because the window may be resized. */
export function currentTerminal(): Terminal {
  const { NO_COLOR: noColour = "", TERM: term } = process.env;
  return {
    width: isTerminal() ? process.stdout.columns || 80 : Infinity,
    height: isTerminal() ? process.stdout.rows || 24 : Infinity,
    hasColours: isTerminal() && noColour === "" && term !== "dumb",
  };
}

/** Prompts for yes or no. Rejects with a usage error if there is no terminal. */
export async function promptYesNo(question: string): Promise<boolean> {
  if (process.stdin.isTTY !== true || process.stderr.isTTY !== true) {
    throw usageError("There is no terminal for a confirmation: pass --yes if you are sure");
  }
  const readline = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return /^y(es)?$/i.test((await readline.question(`${question} [y/N] `)).trim());
  } finally {
    readline.close();
  }
}

/** The HTTP API's URL and token from `.env` files: both or neither, so that no token is sent to another API's URL. */
export function apiInEnvFiles(json: boolean): { url: string; token: string } | undefined {
  if (process.env["HOLDFAST_URL"] || process.env["HOLDFAST_TOKEN"]) return undefined;
  const files = new EnvFiles();
  const [url, token] = [files.get("HOLDFAST_URL"), files.get("HOLDFAST_TOKEN")];
  if (url === undefined || token === undefined) return undefined;
  if (!json) printDiagnostic(`Using HOLDFAST_URL from ${url.source}`);
  return { url: url.value, token: token.value };
}

const NOT_FROM_FILES = "Only status and watch read .env, and only for both URL and token";

/** The HTTP API's URL, from `--url` or `HOLDFAST_URL`. */
export function urlFrom(given: string | undefined): string {
  const url = given ?? process.env["HOLDFAST_URL"] ?? "";
  if (url !== "") return url;
  throw usageError(
    `The HTTP API's URL is missing: pass --url, or set HOLDFAST_URL. ${NOT_FROM_FILES}`,
  );
}

/**
 * Reads the HTTP API's bearer token from the `--token-file` file, or else from `HOLDFAST_TOKEN`. There is no `--token`
 * option, because other users can read command-line arguments in the process list.
 */
export function tokenFrom(
  file: string | undefined,
  variable: string | undefined = process.env["HOLDFAST_TOKEN"],
): string {
  const token = (file === undefined ? variable : read(file))?.trim() ?? "";
  if (/^[\x21-\x7e]+$/.test(token)) return token;
  if (token !== "") {
    throw usageError("The token contains invalid characters");
  }
  throw usageError(
    `There is no token: set HOLDFAST_TOKEN, or pass --token-file. ${NOT_FROM_FILES}`,
  );
}

function read(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    const { code = "unreadable" } = error as { readonly code?: string };
    throw usageError(`The token file cannot be read (${code})`);
  }
}
