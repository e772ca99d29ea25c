/**
 * Makes V8 compile the functions of a first read while it loads the file. It does that for a function in parentheses;
 * any other it parses again at its first call. Bundlers keep the parentheses. A method cannot have them.
 *
 * From the import to the first row, they save 9 of 134 ms on Node 24, and 18 of 95 ms on Deno with its code cache. On
 * Bun they cost 15 of 163 ms, or nothing in an application's bundle (medians of 32 alternating runs on two idle cores).
 *
 * `npm run hints` records the functions in `compile-hints.txt`. An outdated list costs time and nothing else.
 *
 * @module
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { RolldownMagicString } from "rolldown";
import type { ESTree } from "rolldown/utils";

/** Each line has a source file and names of its functions, separated by spaces. */
export const HINTS_FILE: string = join(import.meta.dirname, "compile-hints.txt");

/** The recorded functions, by source file. */
export function readHints(): ReadonlyMap<string, readonly string[]> {
  const lines = readFileSync(HINTS_FILE, "utf8").trim().split(/\r?\n/);
  return new Map(
    lines.map((line) => line.split(" ")).map(([file = "", ...names]) => [file, names]),
  );
}

/**
 * Turns the named declarations into `const name = (function name() {})`, at the top of the module. That is as early
 * as hoisting, because no module is in an import circle. Bun's stack traces need the second name.
 */
export function addCompileHints(
  text: RolldownMagicString,
  program: ESTree.Program,
  names: readonly string[],
): void {
  let top: number | undefined;
  for (const statement of program.body) {
    const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
    if (node?.type !== "FunctionDeclaration" || !node.id || !names.includes(node.id.name)) {
      top ??= statement.start;
      continue;
    }
    text.prependRight(node.start, `const ${node.id.name} = (`).appendLeft(node.end, ");\n");
    if (top !== undefined) text.move(statement.start, statement.end, top);
  }
}
