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
 * Turns the named declarations into `const name = (function name() {})`. Bun's stack traces need the second name. Of
 * the others, those that only return an expression become arrow functions, which no minifier may do for an application
 * because it cannot know that they are never constructed.
 *
 * Both go to the top of the module. That is as early as hoisting, because no module is in an import circle.
 */
export function rewriteFunctions(
  text: RolldownMagicString,
  program: ESTree.Program,
  hinted: readonly string[],
): void {
  let top: number | undefined;
  for (const statement of program.body) {
    const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
    const { id, body } = node?.type === "FunctionDeclaration" ? node : {};
    if (node?.type !== "FunctionDeclaration" || !id || !body) {
      top ??= statement.start;
      continue;
    }
    if (hinted.includes(id.name)) {
      text.prependRight(node.start, `const ${id.name} = (`).appendLeft(node.end, ");\n");
    } else if (isExpression(node, text.original.slice(node.start, node.end))) {
      const head = text.original.slice(id.end, body.start).trimEnd();
      text.overwrite(node.start, id.end, `const ${id.name} = ${node.async ? "async " : ""}`)
        .appendLeft(id.end + head.length, " =>").appendLeft(node.end, ";\n");
    } else {
      top ??= statement.start;
      continue;
    }
    if (top !== undefined) text.move(statement.start, statement.end, top);
  }
}

function isExpression({ body, generator }: ESTree.Function, source: string): boolean {
  return !generator && body?.body[0]?.type === "ReturnStatement" &&
    !/\b(this|arguments)\b/.test(source);
}
