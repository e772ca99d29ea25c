/** The connectors, their drivers and the contract as one minified bundle, in which no class keeps its name. */

import { mkdtemp, rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import type * as entry from "./bundled.ts";

/** Builds and loads the bundle. */
export async function loadMinified(): Promise<typeof entry> {
  const folder = await mkdtemp(join(tmpdir(), "holdfast-minified-"));
  const outfile = join(folder, "bundle.cjs");
  try {
    const entryPoints = [join(import.meta.dirname, "bundled.ts")];
    await build({
      entryPoints,
      outfile,
      bundle: true,
      minify: true,
      platform: "node",
      target: "node26",
    });
    return createRequire(import.meta.url)(outfile) as typeof entry;
  } finally {
    await rm(folder, { recursive: true });
  }
}
