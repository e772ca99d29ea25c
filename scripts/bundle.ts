/**
 * Bundles the published JavaScript into a few large files, because hundreds of small files take six times as long to
 * load. `bundled/` is ESM. `commonjs/` is for loaders that cannot `require` an ES module, such as Jest's.
 *
 * Rolldown is used because esbuild can neither split CommonJS nor assign modules to chunks.
 *
 * @module
 */

import { isAbsolute, join, relative } from "node:path";
import { type ChunkingContext, type OutputOptions, rolldown } from "rolldown";
import { entries } from "./api.ts";
import { withPureAnnotations } from "./pure-annotations.ts";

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
  await write(folder, { ...input, command: join(folder, "adapters/command/main.js") }, {
    dir: join(folder, "bundled"),
    format: "esm",
    chunkFileNames: "chunks/[name].js",
  });
  await write(folder, input, {
    dir: join(folder, "commonjs"),
    format: "cjs",
    entryFileNames: "[name].cjs",
    chunkFileNames: "chunks/[name].cjs",
    esModule: true,
    exports: "named",
    strict: true,
    // Jest refuses `import()` unless Node is started with --experimental-vm-modules.
    dynamicImportInCjs: false,
  });
}

async function write(
  folder: string,
  input: Record<string, string>,
  output: OutputOptions,
): Promise<void> {
  const warnings: string[] = [];
  await using bundle = await rolldown({
    input,
    cwd: folder,
    platform: "neutral",
    tsconfig: false,
    external: (id) => !id.startsWith(".") && !isAbsolute(id),
    preserveEntrySignatures: "strict",
    plugins: [{ name: "pure annotations", transform: withPureAnnotations }],
    checks: { pluginTimings: false },
    onLog: (level, { message }) => void (level === "warn" && warnings.push(message)),
  });
  await bundle.write({
    ...output,
    comments: { jsdoc: false },
    minifyInternalExports: false,
    codeSplitting: {
      groups: [
        { name: "core", test: (id) => CORE.test(relative(folder, id)), priority: 1 },
        { name: (id, graph) => isPortable(id, graph) ? "shared" : null, minShareCount: 2 },
      ],
    },
  });
  if (warnings.length > 0) throw new Error(warnings.join("\n"));
}

const CORE = /^(?:mod\.js$|src[\\/]|adapters[\\/]runtimes[\\/])/;

/**
 * Whether a module imports no package and no Node built-in, even transitively. Only such modules may go into the shared
 * chunk, because an application's bundler keeps all imports of a file if it keeps any part of the file.
 */
function isPortable(id: string, graph: ChunkingContext): boolean {
  const reached = new Set([id]);
  for (const one of reached) {
    if (!isAbsolute(one)) return false;
    for (const next of graph.getModuleInfo(one)?.importedIds ?? []) reached.add(next);
  }
  return true;
}
