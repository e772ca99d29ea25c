/**
 * Generates the CommonJS declarations (`.d.cts`). They re-export the ESM declarations, so that a client has one type in
 * a project that mixes both formats. Files that depend on a peer dependency are copied instead: Drizzle and Hono
 * declare their classes once per format, and the two declarations are incompatible.
 *
 * @module
 */

import { readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { entries } from "./api.ts";

/** An import or export, or an `import()` type, outside a comment. tsc writes each on one line. */
const SPECIFIER = /^(?!\s*\/?\*).*?(?:\bfrom |\bimport\()"([^"]+)"/gm;
/** Modules whose classes have a single declaration for both ESM and CommonJS. */
const DECLARED_ONCE = /^(?:node:.*|pg|postgres)$/;
const IGNORE = "// @ts-ignore: only types are taken from the ES module.\n";

/** Writes the `.d.cts` files next to tsc's `.d.ts` files in `folder`. */
export function writeCommonJsTypes(folder: string): void {
  const files = Object.values(entries()).map((file) => declarationOf(folder, file));
  const imports = importsFrom(files);
  const copied = new Set([...imports.keys()].filter((file) => leadsToPeer(file, imports)));
  const write = (file: string, text: string): void =>
    writeFileSync(file.replace(/\.ts$/, ".cts"), text);

  for (const file of files.filter((one) => !copied.has(one))) {
    // Only holdfast/pg has a default. attw does not follow `export *`, and takes the default for the only export.
    const names = /\bas default\b/.test(readFileSync(file, "utf8"))
      ? ["*", "{ default, Pool }"]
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

function declarationOf(folder: string, source: string): string {
  return join(folder, source.replace(/\.ts$/, ".d.ts"));
}

/** Maps each declaration file reachable from `files` to the files and packages that it imports. */
function importsFrom(files: readonly string[]): Map<string, string[]> {
  const imports = new Map<string, string[]>();
  const reached = new Set(files);
  for (const file of reached) {
    const named = [...readFileSync(file, "utf8").matchAll(SPECIFIER)].map(([, name = ""]) =>
      name.startsWith(".") ? declarationOf(dirname(file), name) : name
    );
    imports.set(file, named);
    for (const name of named) if (name.endsWith(".d.ts")) reached.add(name);
  }
  return imports;
}

function leadsToPeer(file: string, imports: ReadonlyMap<string, readonly string[]>): boolean {
  const reached = new Set([file]);
  for (const one of reached) for (const next of imports.get(one) ?? []) reached.add(next);
  return [...reached].some((one) => !imports.has(one) && !DECLARED_ONCE.test(one));
}
