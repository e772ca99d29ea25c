/**
 * How a runtime that is a process is started.
 */

import { join } from "node:path";
import { ROOT } from "../../../../scripts/step.ts";
import type { RuntimeName } from "../words.ts";

const bin = (name: string): string => join(ROOT, "node_modules", ".bin", name);

/** A program that is started as a process: command, its arguments before the program. */
export function commandOf(
  runtime: RuntimeName,
  project: string,
): readonly [string, readonly string[]] | undefined {
  switch (runtime) {
    case "node26":
      return [bin("node"), []];
    case "deno":
      return [bin("deno"), [
        "run",
        "--quiet",
        "--no-prompt",
        "--cached-only",
        "--unstable-kv",
        "--allow-net",
        "--allow-env",
        `--allow-read=${project},${ROOT}`,
        `--allow-write=${project}`,
      ]];
    case "bun":
      return [bin("bun"), ["--no-install"]];
    case "workers":
    case "durable-object":
    case "edge":
      return undefined;
    default:
      return runtime satisfies never;
  }
}
