/**
 * Bundles a Worker of `programs/`. holdfast comes from its published build.
 *
 * @module
 */

import { bundlePublished } from "../../test/system/workerd/bundle.ts";
import { bundleWorker } from "../worker-bundle.ts";

/** Resolves to the minified module. `file` is without the ending `-worker.ts`. */
export function bundleProgram(file: string): Promise<string> {
  const entry = new URL(`programs/${file}-worker.ts`, import.meta.url);
  return file.startsWith("holdfast")
    ? bundlePublished(entry, { minify: true, keepNames: false })
    : bundleWorker(entry, true);
}
