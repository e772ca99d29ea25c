/**
 * `synchronous_standby_names`: how many standbys must have a commit, and which ones count
 * (PostgreSQL 18, `src/backend/replication/syncrep_gram.y` and `syncrep_scanner.l`).
 *
 * @module
 */

/** 0: a commit waits for nobody. */
export interface Quorum {
  readonly count: number;
  /** `["*"]`: those of all standbys. */
  readonly names: readonly string[];
}

const NOBODY: Quorum = { count: 0, names: [] };
const TOKEN = /"((?:[^"]|"")*)"|[^\s",()]+/g;

/** As the server compares a name: without regard to case (`pg_strcasecmp` in `SyncRepGetStandbyPriority`). */
export function foldName(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/**
 * Reads what the server accepted. `FIRST` counts as `ANY` does: that many have each commit, though which ones
 * of the list it does not say.
 */
export function readQuorum(text: string): Quorum {
  if (text.trim() === "") return NOBODY;
  const [head = "", list] = /^([^"(]*)\((.*)\)\s*$/s.exec(text)?.slice(1) ?? [];
  const names = [...(list ?? text).matchAll(TOKEN)].map(([bare, quoted]) =>
    foldName(quoted === undefined ? bare : quoted.replaceAll('""', '"'))
  );
  // Without a number it is one, the first of the list that is there.
  return { count: list === undefined ? 1 : Number(/\d+/.exec(head)?.[0] ?? 1), names };
}

/** Writes one; nobody to wait for is an empty text. */
export function writeQuorum({ count, names }: Quorum): string {
  if (count <= 0 || names.length === 0) return "";
  return `ANY ${count} (${names.map((name) => `"${name.replaceAll('"', '""')}"`).join(",")})`;
}
