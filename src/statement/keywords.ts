/**
 * Keywords by their position in an expression: those before a value, and those that end one.
 *
 * @module
 */

/**
 * Keywords after which a value begins (PostgreSQL 18, `src/include/parser/kwlist.h`: reserved and
 * type-or-function keywords, with `between`, `by` and `values`, which have no other use).
 */
const OPENING: ReadonlySet<string> = new Set(
  ("all and any array as asymmetric between both by case collate cross distinct else except fetch for " +
    "from full group having ilike in inner intersect into is join lateral leading left like limit " +
    "natural not offset on only or order outer overlaps placing returning right select similar some " +
    "symmetric table tablesample then to trailing union using values variadic when where window with")
    .split(" "),
);

/** Reserved keywords that are a value or end one. */
const CLOSING: ReadonlySet<string> = new Set(
  ("asc current_catalog current_date current_role current_schema current_time current_timestamp " +
    "current_user default desc end false isnull localtime localtimestamp notnull null session_user " +
    "system_user true user")
    .split(" "),
);

/** Whether a value begins after this keyword. */
export function opensValue(word: string): boolean {
  return OPENING.has(word);
}

/** Whether this keyword is a value, or the end of one. */
export function closesValue(word: string): boolean {
  return CLOSING.has(word);
}

/** Whether a query can begin with the word. */
export function beginsQuery(word: string): boolean {
  return word === "select" || word === "values" || word === "table" || word === "with";
}

/** Whether the word is the verb of a statement that changes rows. */
export function isWriteVerb(word: string): word is "insert" | "update" | "delete" | "merge" {
  return word === "insert" || word === "update" || word === "delete" || word === "merge";
}

/** Whether the word begins a statement that reads or changes rows, as opposed to a utility statement. */
export function beginsQueryOrWrite(word: string): boolean {
  return beginsQuery(word) || isWriteVerb(word);
}

/** Whether a statement of this type reads or changes rows. */
export function isDml(type: string): boolean {
  return type === "select" || isWriteVerb(type);
}
