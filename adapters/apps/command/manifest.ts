/**
 * Reads holdfast's own `package.json`.
 *
 * @module
 */

import { readFileSync } from "node:fs";

/** The fields of `package.json` that the command uses. */
interface Manifest {
  readonly version: string;
}

/**
 * Reads `package.json`. Tries two paths, because this module's directory depth may differ between the sources and the
 * built package.
 */
export function manifest(): Manifest {
  for (const path of ["../../package.json", "../../../package.json"]) {
    try {
      return JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8")) as Manifest; // npm requires `version`
    } catch {
      // Try the next path.
    }
  }
  return { version: "unknown" };
}
