/**
 * Bundles the published JavaScript into a few large files, because hundreds of small files take six times as long to
 * load. `bundled/` is minified ESM with source maps. `commonjs/` is for loaders that cannot `require` an ES module,
 * such as Jest's.
 *
 * Rolldown is used because esbuild can neither split CommonJS nor assign modules to chunks.
 *
 * @module
 */

import { readFileSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import {
  type ChunkingContext,
  type InputOptions,
  type OutputOptions,
  type Plugin,
  rolldown,
  RolldownMagicString,
} from "rolldown";
import { parseSync } from "rolldown/utils";
import { entries } from "./api.ts";
import { BUN_PRAGMA } from "./bundling/bun-pragma.ts";
import { readHints, rewriteFunctions } from "./bundling/compile-hints.ts";
import { LINE_BREAKS } from "./bundling/line-breaks.ts";
import { addPureAnnotations } from "./bundling/pure-annotations.ts";
import { REQUIRE_WRAPPERS } from "./bundling/require-wrappers.ts";
import { ROOT } from "./step.ts";

/** The name of an entry's files: `mod` for `.`, `neon` for `./neon`. */
export function fileNameOf(entry: string): string {
  return entry === "." ? "mod" : entry.slice(2);
}

/** Bundles tsc's output in `folder`. Rejects on any warning. */
export async function bundleInto(folder: string): Promise<void> {
  const input = Object.fromEntries(
    Object.entries(entries()).map((
      [name, file],
    ) => [fileNameOf(name), join(folder, file.replace(/\.ts$/, ".js"))]),
  );
  const codeSplitting = await chunksOf(folder);
  const command = join(folder, "adapters/apps/command/main.js");
  await write(
    folder,
    {
      input: { ...input, command },
      plugins: [annotations(folder), LINE_BREAKS, BUN_PRAGMA],
    },
    {
      dir: join(folder, "bundled"),
      format: "esm",
      chunkFileNames: "chunks/[name].js",
      codeSplitting,
      // Functions and classes keep their names, for stack traces. Compressing too would save only 1 ms.
      minify: {
        compress: false,
        mangle: { toplevel: false, keepNames: { function: true, class: true } },
        codegen: { asciiOnly: true },
      },
      sourcemap: true,
      // The package has the sources, beside `dist/`.
      sourcemapExcludeSources: true,
      sourcemapPathTransform: (source, map) =>
        pathIn(dirname(map), join(folder, "..", relative(ROOT, resolve(dirname(map), source)))),
    },
  );
  await write(folder, { input }, {
    dir: join(folder, "commonjs"),
    format: "cjs",
    entryFileNames: "[name].cjs",
    chunkFileNames: "chunks/[name].cjs",
    codeSplitting,
    esModule: true,
    exports: "named",
    strict: true,
    // Jest refuses `import()` unless Node is started with --experimental-vm-modules.
    dynamicImportInCjs: false,
  });
  for (const { file, text } of Object.values(REQUIRE_WRAPPERS)) {
    writeFileSync(join(folder, file), text);
  }
}

const INPUT: InputOptions = {
  platform: "neutral",
  tsconfig: false,
  external: (id) => !id.startsWith(".") && !isAbsolute(id),
  preserveEntrySignatures: "strict",
  checks: { pluginTimings: false },
};

const pathIn = (folder: string, file: string): string =>
  relative(folder, file).replaceAll(sep, "/");

async function write(folder: string, input: InputOptions, output: OutputOptions): Promise<void> {
  const warnings: string[] = [];
  await using bundle = await rolldown({
    ...INPUT,
    ...input,
    cwd: folder,
    onLog: (level, { message }) => void (level === "warn" && warnings.push(message)),
  });
  const comments = { jsdoc: false, annotation: true, legal: true };
  await bundle.write({ ...output, comments, minifyInternalExports: false });
  if (warnings.length > 0) throw new Error(warnings.join("\n"));
}

/** Loads tsc's files with their source maps, and annotates them for bundlers and for V8. */
function annotations(folder: string): Plugin {
  const hints = readHints();
  return {
    name: "annotations",
    load: (id) => ({ code: readFileSync(id, "utf8"), map: readFileSync(`${id}.map`, "utf8") }),
    transform(code, id) {
      const text = new RolldownMagicString(code);
      const { program } = parseSync(id, code);
      addPureAnnotations(text, program);
      rewriteFunctions(text, program, hints.get(pathIn(folder, id).replace(/\.js$/, ".ts")) ?? []);
      return { code: text.toString(), map: text.generateMap({ hires: "boundary" }).toString() };
    },
  };
}

/**
 * Assigns modules to chunks. A process parses every chunk that it imports, so those that `holdfast` and
 * `holdfast/postgres` import hold nothing that only other entries use.
 */
async function chunksOf(folder: string): Promise<NonNullable<OutputOptions["codeSplitting"]>> {
  const ofMain = await modulesUsedBy(join(folder, "mod.js"));
  const ofDriver = await modulesUsedBy(join(folder, "adapters/connectors/postgres/mod.js"));
  const ofPostgresJs = await modulesUsedBy(join(folder, "adapters/connectors/postgres-js/mod.js"));
  // Only the entries for Neon and for `pg` share these.
  const apart = ["connectors/neon", "integrations/compat/neon", "integrations/pg"]
    .map((part) => join(folder, "adapters", part, sep));
  const portable = (name: string) => (id: string, graph: ChunkingContext) =>
    isPortable(id, graph) ? name : null;
  return {
    groups: [
      { name: "core", test: (id) => ofMain.has(id) && ofDriver.has(id), priority: 5 },
      { name: portable("driver"), test: (id) => ofDriver.has(id), minShareCount: 2, priority: 4 },
      // The rest of the driver, which needs Node's modules.
      { name: "type-map", test: (id) => ofDriver.has(id) && ofPostgresJs.has(id), priority: 3 },
      { name: "postgres", test: (id) => ofDriver.has(id), minShareCount: 2, priority: 2 },
      { name: "main", test: (id) => ofMain.has(id), priority: 1 },
      {
        name: portable("shared"),
        test: (id) => !apart.some((part) => id.startsWith(part)),
        minShareCount: 2,
      },
    ],
  };
}

/** The modules of which an entry's bundle keeps some code. */
async function modulesUsedBy(input: string): Promise<ReadonlySet<string>> {
  await using bundle = await rolldown({ ...INPUT, input, treeshake: { moduleSideEffects: false } });
  const { output: [chunk] } = await bundle.generate({ minify: false });
  return new Set(chunk.moduleIds);
}

/**
 * Whether a module imports no package and no Node built-in, even transitively. Only such modules may go into a shared
 * chunk, because an application's bundler keeps all imports of a file if it keeps any part of the file.
 */
function isPortable(id: string, graph: ChunkingContext): boolean {
  const reached = new Set([id]);
  for (const one of reached) {
    if (!isAbsolute(one)) return false;
    const { importedIds = [], dynamicallyImportedIds = [] } = graph.getModuleInfo(one) ?? {};
    for (const next of [...importedIds, ...dynamicallyImportedIds]) reached.add(next);
  }
  return true;
}
