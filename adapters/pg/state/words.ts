/**
 * The words by which SQL code may leave session state. They are searched in texts that holdfast does not parse: the bodies
 * of functions and of `do` blocks. A word that means something else there costs a client its replicas; a missing one would
 * cost it its state.
 *
 * The patterns are read by JavaScript and by PostgreSQL.
 *
 * @module
 */

/** What a statement may leave on its session. */
export interface Leaves {
  /** A setting, or other state of which the server cannot be asked whether it is still there. */
  readonly sets: boolean;
  /** An advisory lock, a channel, a temporary object, a cursor or a prepared statement. */
  readonly holds: boolean;
}

export const NOTHING: Leaves = { sets: false, holds: false };

/** Where a statement begins: also in a block, and in a string for `execute`. */
const START = String.raw`(?:^|[;'$]|\b(?:begin|then|else|loop)\b)\s*`;
/** The arguments of a `set_config()` that ends with the transaction. */
const LOCAL = String.raw`[^()]*(?:\([^()]*\)[^()]*)*,\s*true\s*\)`;

export const SETS: string = [
  START + String.raw`(?:set\s+(?!\s|(?:local|constraints|transaction)\b)|load\s+')`,
  String.raw`\bset_config"?\s*\((?!${LOCAL})`,
  String.raw`\b(?:setseed|set_limit|set_user|dblink_connect\w*|update\s+\S*pg_settings)\b`,
].join("|");

export const HOLDS: string = [
  String.raw`advisory_(?:un)?lock|\b(?:un)?listen\b|\bwith\s+hold\b|\bpg_temp\w*"?\.`,
  String.raw`\b(?:create|replace|local|global|into)\s+temp(?:orary)?\b`,
  START + String.raw`prepare\s`,
].join("|");

/** Runs a text that is only known when it runs. */
export const DYNAMIC: string = String.raw`\bexecute\b(?!\s+(?:function|procedure|on)\b)`;

export const COMMENT: string = String.raw`--[^\n]*|/\*[^*]*\*/`;

const MAY_SET = new RegExp(`${SETS}|${DYNAMIC}`, "i");
const MAY_HOLD = new RegExp(HOLDS, "i");
const COMMENTS = new RegExp(COMMENT, "g");

/** What the words of a text may leave. It is read with and without comments, because `--` may be part of a string. */
export function leavesByWords(text: string): Leaves {
  const both = `${text};${text.replace(COMMENTS, " ")}`;
  return { sets: MAY_SET.test(both), holds: MAY_HOLD.test(both) };
}

export function either(one: Leaves, other: Leaves): Leaves {
  return { sets: one.sets || other.sets, holds: one.holds || other.holds };
}

export function leavesAny({ sets, holds }: Leaves): boolean {
  return sets || holds;
}
