/**
 * Finds the declaration files that a user's compiler can reach from the entry points. tsc writes one for every source
 * file, and most of those describe internal modules.
 *
 * @module
 */

import { globSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { entries } from "./api.ts";

/** An import or export, or an `import()` type, outside a comment. tsc writes each on one line. */
export const SPECIFIER: RegExp = /^(?!\s*\/?\*).*?(?:\bfrom |\bimport\()"([^"]+)"/gm;

/** Deletes the `.d.ts` files in `folder` that no entry point imports, directly or indirectly. */
export function removeUnreachableTypes(folder: string): void {
  const reachable = importsFrom(entryDeclarations(folder));
  for (const name of globSync("**/*.d.ts", { cwd: folder })) {
    const file = join(folder, name);
    if (!reachable.has(file)) rmSync(file);
  }
}

export function entryDeclarations(folder: string): string[] {
  return Object.values(entries()).map((file) => declarationOf(folder, file));
}

export function declarationOf(folder: string, source: string): string {
  return join(folder, source.replace(/\.ts$/, ".d.ts"));
}

/** Maps each declaration file reachable from `files` to the files and packages that it imports. */
export function importsFrom(files: readonly string[]): Map<string, string[]> {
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
