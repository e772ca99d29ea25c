/**
 * What PostgreSQL brings along, as `make-catalog.ts` has written it down.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A function, by its name: one with several kinds of arguments stands here once. */
export interface BuiltIn {
  readonly name: string;
  /** Whether the server says that it may do more than compute: it gives no such promise of the others. */
  readonly volatile: boolean;
}

const ENTRIES = readFileSync(join(import.meta.dirname, "catalog.txt"), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"))
  .map((line) => line.split(" "));

/** Functions of any version that somebody may call. */
export const FUNCTIONS: readonly BuiltIn[] = ENTRIES
  .filter(([, kind]) => kind !== "keyword")
  .map(([name = "", kind]) => ({ name, volatile: kind === "volatile" }));

/** Keywords of any version. */
export const KEYWORDS: readonly string[] = ENTRIES
  .filter(([, kind]) => kind === "keyword")
  .map(([name = ""]) => name);
