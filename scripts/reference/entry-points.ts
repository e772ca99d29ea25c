/**
 * An entry point is declared once, in `exports` of `deno.json`. This module derives the other lists of entry points.
 * They are committed, because an install from Git reads `package.json` before any script runs.
 *
 * @module
 */

import { entries } from "../api.ts";
import { fileNameOf } from "../bundle.ts";
import { REQUIRE_WRAPPERS } from "../bundling/require-wrappers.ts";

/** The text of `package.json` with current `exports`, `imports` and `typesVersions`. */
export function withExports(text: string): string {
  const all = Object.entries(entries());
  const exports = {
    ...Object.fromEntries(all.map(([name, source]) => [name, conditionsOf(name, source)])),
    "./package.json": "./package.json",
  };
  // For `moduleResolution: node10`, which does not read `exports`.
  const subpaths = all.filter(([name]) => name !== ".")
    .map(([name, source]) => [name.slice(2), [builtPath(source, ".d.ts")]] as const);
  const imports = Object.fromEntries(
    Object.keys(REQUIRE_WRAPPERS).map((name) => [
      `#${fileNameOf(name)}`,
      { bun: `./dist/bundled/${fileNameOf(name)}.js`, ...requiredFiles(name) },
    ]),
  );
  return withFields(text, {
    typesVersions: { "*": Object.fromEntries(subpaths) },
    imports,
    exports,
  });
}

/** The text of `deno.json` with a current import map. */
export function withImports(text: string): string {
  return withFields(text, { imports: Object.fromEntries(specifiers()) });
}

/** The text of `tsconfig.json` with current `paths`. The rest keeps its layout. */
export function withPaths(text: string): string {
  const paths = specifiers().map(([specifier, source]) => `"${specifier}": ["${source}"]`);
  return text.replace(/"paths": \{[^}]*\}/, `"paths": {\n${paths.join(",\n")}\n}`);
}

/** The order matters: a resolver takes the first condition that matches. */
function conditionsOf(name: string, source: string): object {
  const esm = `./dist/bundled/${fileNameOf(name)}.js`;
  // Bun does not build a package that it installs from Git, so it needs the sources.
  const unbuilt = { "types@>=5": source, bun: source };
  const wrapper = REQUIRE_WRAPPERS[name];
  return {
    require: {
      types: builtPath(source, ".d.cts"),
      ...unbuilt,
      ...wrapper ? { default: `./dist/${wrapper.file}` } : requiredFiles(name),
    },
    types: builtPath(source, ".d.ts"),
    ...unbuilt,
    default: esm,
  };
}

function requiredFiles(name: string): object {
  const esm = `./dist/bundled/${fileNameOf(name)}.js`;
  const commonjs = `./dist/commonjs/${fileNameOf(name)}.cjs`;
  // It extends the driver's classes, and a required Drizzle or Prisma tests for those of the driver's CommonJS.
  if (name === "./compat/planetscale") return { default: commonjs };
  return {
    // Node, bundlers and wrangler can `require` an ES module, and get the same copy as with `import`.
    "module-sync": esm,
    module: esm,
    workerd: esm,
    default: commonjs,
  };
}

function builtPath(source: string, extension: string): string {
  return source.replace(/^\.\/(.*)\.ts$/, `./dist/$1${extension}`);
}

/** Each entry point's name in an import, with its source file. */
function specifiers(): [string, string][] {
  return Object.entries(entries()).map(([name, source]) => [`holdfast${name.slice(1)}`, source]);
}

function withFields(json: string, fields: object): string {
  return JSON.stringify({ ...JSON.parse(json), ...fields }, undefined, 2);
}
