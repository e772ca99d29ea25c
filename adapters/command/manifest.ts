/**
 * What the package says of itself.
 *
 * @module
 */

import { readFileSync } from "node:fs";

/** Of `package.json`, what the command goes by. */
interface Manifest {
  readonly version: string;
}

/** Reads it, wherever this file lies in the package: as a source or built. */
export function manifest(): Manifest {
  for (const path of ["../../package.json", "../../../package.json"]) {
    try {
      return JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8")) as Manifest; // npm's own format
    } catch {
      // One folder further up.
    }
  }
  return { version: "unknown" };
}
