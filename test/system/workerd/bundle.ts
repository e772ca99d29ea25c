/**
 * Makes one module of a worker's entry, the way `wrangler` would: `holdfast` and its parts are the
 * sources, packages are taken in their `workerd` form, what the place itself brings stays outside.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build, type BuildOptions, type Plugin } from "esbuild";
import { NODE_MODULES } from "./node-modules.ts";

const ROOT: string = fileURLToPath(new URL("../../../", import.meta.url));

/** `holdfast`, `holdfast/postgres`, … → the file of the source each stands for. */
function names(): Record<string, string> {
  const { exports } = JSON.parse(readFileSync(`${ROOT}deno.json`, "utf8")) as {
    exports: Record<string, string>; // our own file
  };
  const pairs = Object.entries(exports).map(([name, file]) => [
    name.replace(/^\./, "holdfast"),
    file.replace(/^\.\//, ROOT),
  ]);
  return Object.fromEntries(pairs) as Record<string, string>;
}

/** The text of the one module that `entry` and all it leads to become. `packages`: which stands for which. */
export async function bundle(
  entry: URL,
  packages: Readonly<Record<string, string>> = {},
  overrides: BuildOptions = {},
): Promise<string> {
  const { outputFiles: [file] } = await build({
    entryPoints: [fileURLToPath(entry)],
    absWorkingDir: ROOT,
    bundle: true,
    format: "esm",
    target: "es2022",
    // As wrangler does.
    keepNames: true,
    conditions: ["workerd", "worker", "browser"],
    external: ["node:*", "cloudflare:*"],
    alias: { ...names(), ...packages },
    plugins: [NODE_MODULES],
    logLevel: "silent",
    ...overrides,
    write: false,
  });
  if (file === undefined) throw new Error(`esbuild made nothing of ${entry.href}`);
  return file.text;
}

/** As `bundle`, with the published build in place of the sources of the package's entries. */
export async function bundlePublished(entry: URL, overrides: BuildOptions = {}): Promise<string> {
  const folder = await (await import("../../package/packed.ts")).publishedModules();
  const sources = Object.entries(names());
  const published: Plugin = {
    name: "published",
    setup: (bundler) =>
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const [name] = sources.find(([, file]) => file === path) ?? [];
        if (name === undefined) return undefined;
        const file = join(folder, `${name.slice("holdfast/".length) || "mod"}.js`);
        return { contents: `export * from ${JSON.stringify(file)};` };
      }),
  };
  return await bundle(entry, {}, { ...overrides, plugins: [NODE_MODULES, published] });
}
