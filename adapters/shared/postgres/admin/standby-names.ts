/**
 * `synchronous_standby_names`: how many standbys must have a commit, and which ones count
 * (PostgreSQL 18, `src/backend/replication/syncrep_gram.y` and `syncrep_scanner.l`).
 *
 * @module
 */

import { foldName, quoteName } from "../../../../src/model/values/spelling.ts";

/** The standbys that must confirm a commit. A `count` of 0 means asynchronous replication. */
export interface Quorum {
  readonly count: number;
  /** `["*"]` matches every standby. */
  readonly names: readonly string[];
}

const EMPTY_QUORUM: Quorum = { count: 0, names: [] };
const TOKEN = /"((?:[^"]|"")*)"|[^\s",()]+/g;

/** Lowercases a standby name, because the server ignores case (`pg_strcasecmp` in `SyncRepGetStandbyPriority`). */
export { foldName };

/**
 * Parses a valid value of the setting. `FIRST n` is treated as `ANY n`: either way, n listed standbys have each commit.
 */
export function readQuorum(text: string): Quorum {
  if (text.trim() === "") return EMPTY_QUORUM;
  const [head = "", list] = /^([^"(]*)\((.*)\)\s*$/s.exec(text)?.slice(1) ?? [];
  const names = [...(list ?? text).matchAll(TOKEN)].map(([bare, quoted]) =>
    foldName(quoted === undefined ? bare : quoted.replaceAll('""', '"'))
  );
  // A bare list means `FIRST 1`.
  return { count: list === undefined ? 1 : Number(/\d+/.exec(head)?.[0] ?? 1), names };
}

/** Formats a value for the setting. An empty quorum gives the empty string. */
export function writeQuorum({ count, names }: Quorum): string {
  if (count <= 0 || names.length === 0) return "";
  return `ANY ${count} (${names.map((name) => quoteName(name)).join(",")})`;
}
