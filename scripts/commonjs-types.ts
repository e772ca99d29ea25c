/**
 * Generates the CommonJS declarations (`.d.cts`). They re-export the ESM declarations, so that a client has one type in
 * a project that mixes both formats. Files that depend on a peer dependency are copied instead: Drizzle and Hono
 * declare their classes once per format, and the two declarations are incompatible.
 *
 * @module
 */

import { readFileSync, writeFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { declarationOf, entryDeclarations, importsFrom, SPECIFIER } from "./declaration-files.ts";

/** Modules whose classes have a single declaration for both ESM and CommonJS. */
const DECLARED_ONCE = /^(?:node:.*|pg|postgres)$/;
const IGNORE = "// @ts-ignore: only types are taken from the ES module.\n";

/** Writes the `.d.cts` files next to tsc's `.d.ts` files in `folder`. */
export function writeCommonJsTypes(folder: string): void {
  const files = entryDeclarations(folder);
  const imports = importsFrom(files);
  const copied = new Set([...imports.keys()].filter((file) => leadsToPeer(file, imports)));
  const write = (file: string, text: string): void =>
    writeFileSync(file.replace(/\.ts$/, ".cts"), text);

  for (const file of files.filter((one) => !copied.has(one))) {
    // attw does not follow `export *`, and would take a default for the only export: so one more is named.
    const text = readFileSync(file, "utf8"), other = /\b(?:Pool|PostgresError)\b/.exec(text)?.[0];
    const names = /\bas default\b|^export default\b/m.test(text)
      ? ["*", `{ default, ${other} }`]
      : ["*"];
    const from = `"./${basename(file, ".d.ts")}.js"`;
    write(file, names.map((name) => `${IGNORE}export ${name} from ${from};\n`).join(""));
  }
  for (const file of copied) {
    const text = readFileSync(file, "utf8").replaceAll(SPECIFIER, (line, specifier: string) => {
      if (!specifier.startsWith(".")) return line;
      return copied.has(declarationOf(dirname(file), specifier))
        ? line.replace(/\.ts"$/, '.cjs"')
        : `${IGNORE}${line}`;
    });
    write(file, text);
  }
}

function leadsToPeer(file: string, imports: ReadonlyMap<string, readonly string[]>): boolean {
  const reached = new Set([file]);
  for (const one of reached) for (const next of imports.get(one) ?? []) reached.add(next);
  return [...reached].some((one) => !imports.has(one) && !DECLARED_ONCE.test(one));
}
