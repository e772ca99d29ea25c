/**
 * The findings of `doctor`, by their stable codes. `--json` prints each with `code`, `level`, `servers`, `says`, `advice`
 * and `commands`.
 *
 * Names in `<…>` are filled in. An advice is a sentence, and the commands are what it takes to follow it. An entry
 * `code/case` is that code in other words.
 *
 * @module
 */

import { ACCESS } from "./access.ts";
import { REPLICATION } from "./replication.ts";
import { ROLES } from "./roles.ts";
import { SERVERS } from "./servers.ts";

/** `problem`: calls fail, or will. `advice`: it works, and could do better. `note`: what holdfast does there. */
export type Level = "problem" | "advice" | "note";

/** The words of one finding. */
export interface Entry {
  readonly level: Level;
  readonly says: string;
  readonly advice?: string | undefined;
  readonly commands?: readonly string[] | undefined;
}

/** In the order in which they are told, level by level. */
export const ENTRIES: typeof ACCESS & typeof ROLES & typeof REPLICATION & typeof SERVERS = {
  ...ACCESS,
  ...ROLES,
  ...REPLICATION,
  ...SERVERS,
};

export type EntryName = keyof typeof ENTRIES;

/** Stable: scripts may go by it. */
export type FindingCode = Exclude<EntryName, `${string}/${string}`>;
