/**
 * What a name after a connection string's `?` is that no connector acts on: a setting of the server's, a word that
 * other libraries put there, or a misspelt one.
 *
 * @module
 */

/** - `setting`: the server knows it, and takes it at login
 * - `misspelt`: one letter or two from a name that matters; `foreign`: another library's, without effect here */
export type Meaning = "setting" | "misspelt" | "foreign";

/** The first words of settings that a session may have of its own (`pg_settings.context`); with a dot: an extension's. */
const FAMILY = new RegExp(
  `^(?:${
    [
      "array backend backslash bytea check commit constraint cpu createrole cursor deadlock debug effective",
      "enable escape extra file from geqo gin hash icu io jit join lc local log logical maintenance max_parallel md5 min_parallel",
      "parallel password_encryption plan_cache quote random recursive restrict row scram seq session standard stats",
      "synchronize synchronous tcp temp timezone trace track transaction transform vacuum wal work xml\\w+",
      "default_(?:statistics|table|tablespace|text|toast|transaction)",
    ].join("|").replaceAll(" ", "|")
  })(?:_|$)|\\.`,
  "i",
);

/** Those whose first word is also another library's. */
const SINGLE =
  /^(?:(?:statement|lock|idle(?:_in_transaction)?_session)_timeout|search_path|role|datestyle|intervalstyle|client_(?:min_messages|connection_check_interval)|exit_on_error)$/i;

/** A misspelt one of these would weaken TLS, lose a time limit, or read other tables. */
const MATTERS = [
  "sslmode",
  "sslrootcert",
  "sslcert",
  "sslnegotiation",
  "channel_binding",
  "search_path",
  "statement_timeout",
  "lock_timeout",
  "target_session_attrs",
  "password",
];

/** Most letters that a misspelt name differs in. */
const MAX_TYPOS = 2;

export function meaningOf(name: string): Meaning {
  if (FAMILY.test(name) || SINGLE.test(name)) return "setting";
  const plain = name.toLowerCase().replaceAll("-", "_");
  // Whatever else asks something of TLS is not to be dropped in silence.
  const isMisspelt = /^(?:ssl|tls)/.test(plain) ||
    MATTERS.some((known) => distance(plain, known) <= MAX_TYPOS);
  return isMisspelt ? "misspelt" : "foreign";
}

/** Letters to add, to take away or to change (Levenshtein); beyond {@link MAX_TYPOS} only that it is more. */
function distance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > MAX_TYPOS) return Infinity;
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const change = (row[j] ?? 0) + (a[i] === b[j] ? 0 : 1);
      next.push(Math.min(change, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
