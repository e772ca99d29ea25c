/**
 * Builds `dist/`: compiles with tsc, then bundles the output. The build goes to a temporary folder that replaces
 * `dist/` at the end, so that `dist/` never holds a partial build or stale files.
 */

import { mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { bundleInto } from "./bundle.ts";
import { writeCommonJsTypes } from "./commonjs-types.ts";
import { removeUnreachableTypes } from "./declaration-files.ts";
import { ROOT, run } from "./step.ts";

/** Builds into a folder. Resolves to the compiler's or the bundler's errors, or to an empty string on success. */
export async function buildInto(folder: string): Promise<string> {
  // Type checking would triple tsc's time and changes no output. `npm run check` does it.
  const flags = ["--noCheck", "--sourceMap", "--outDir", folder];
  const result = await run("tsc", ["-p", "tsconfig.build.json", ...flags]);
  if (result.code !== 0) return `${result.stdout}${result.stderr}`.trim();
  removeUnreachableTypes(folder);
  writeCommonJsTypes(folder);
  return await bundleInto(folder).then(() => "", String);
}

/** Builds `dist/`. Resolves to the errors, or to an empty string on success. */
export async function build(): Promise<string> {
  const fresh = join(ROOT, ".tmp", `dist-${process.pid}`);
  mkdirSync(join(ROOT, ".tmp"), { recursive: true });
  const errors = await buildInto(fresh);
  if (errors === "") {
    rmSync(join(ROOT, "dist"), { recursive: true, force: true });
    renameSync(fresh, join(ROOT, "dist"));
  }
  rmSync(fresh, { recursive: true, force: true });
  return errors;
}

if (import.meta.main) {
  const errors = await build();
  if (errors !== "") {
    console.error(errors);
    process.exitCode = 1;
  }
}
