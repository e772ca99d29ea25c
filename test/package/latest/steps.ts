/** Prints and counts the steps of `npm run test:latest`. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A limit against a hang, for an installation too. */
export const MAX_STEP_MS = 600_000;

export const totals = { passed: 0, failed: 0 };

export function versionsIn(folder: string, names: readonly string[]): string {
  return names.map((name) => {
    const text = readFileSync(join(folder, "node_modules", name, "package.json"), "utf8");
    return `${name} ${(JSON.parse(text) as { readonly version: string }).version}`; // npm's format
  }).join(", ");
}

/** Runs one step, and prints how it went with the versions of its packages in `folder`. */
export async function stepIn(
  folder: string,
  title: string,
  names: readonly string[],
  work: () => Promise<unknown>,
): Promise<boolean> {
  const label = (): string => [title, versionsIn(folder, names)].filter(Boolean).join(": ");
  try {
    await work();
    console.log(`ok      ${label()}`);
    totals.passed++;
    return true;
  } catch (error) {
    const printed = error instanceof Error && "stdout" in error ? String(error.stdout) : "";
    console.log(`FAILED  ${label()}\n${String(error)}\n${printed}`);
    totals.failed++;
    return false;
  }
}
