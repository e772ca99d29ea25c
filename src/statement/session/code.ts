/**
 * Keyword patterns that detect session state in SQL that holdfast does not parse: function bodies and `do` blocks. The
 * patterns err towards matching. A false positive only keeps a client from using replicas, whereas a false negative
 * loses its session state.
 *
 * @module
 */

import { endOfComment, OPEN } from "../literals.ts";
import { lazy } from "../../model/lazy.ts";
import { SETTING } from "../functions/effects.ts";
import { type SessionChange, setToUnknown } from "./session-use.ts";

/** The kinds of session state that a statement may leave. */
export interface StateEffects {
  /** Whether the statement may change a setting, or leave other state that no query can detect afterwards. */
  readonly sets: boolean;
  /**
   * Whether the statement may acquire a resource: an advisory lock, a `listen` channel, a temporary object, a cursor or
   * a prepared statement.
   */
  readonly holds: boolean;
}

export const NO_EFFECTS: StateEffects = { sets: false, holds: false };

/** The code of a row of `pg_proc`. A body in standard SQL is only in the function's definition. */
export const FUNCTION_CODE =
  "case when prosrc = '' then pg_catalog.pg_get_functiondef(oid) else prosrc end";

/**
 * Selects the code to search: for each word of `$1`, the functions of that name, and those whose names their code has.
 * 16384 is the first OID of a function that is not built in.
 */
export const SOURCES: string = `with recursive own (name, code) as (
  select lower(proname), ${FUNCTION_CODE}
  from pg_catalog.pg_proc where oid >= 16384
), used (word, code) as (
  select name, code from own where name = any(string_to_array($1, ','))
  union select word, own.code from used, regexp_matches(lower(used.code), '([\\w$]+)"?\\s*\\(', 'g') called, own
  where own.name = called[1]
) select word, code from used`;

/** A statement may also start inside a block or a string. A `set_config()` for the transaction does not count. */
const SETS =
  /(?:^|[;'$]|\b(?:begin|then|else|loop)\b)\s*(?:set\s+(?!\s|(?:local|constraints|transaction)\b)|load\s+'|reset\s|discard\s+all)|\bset_config"?\s*\((?![^()]*(?:\([^()]*\)[^()]*)*,\s*true\s*\))|\b(?:set_user|update\s+\S*pg_settings)\b/i;
const HOLDS =
  /(?:^|[;'$]|\b(?:begin|then|else|loop)\b)\s*prepare\s|advisory_(?:un)?lock|\b(?:un)?listen\b|\bwith\s+hold\b|\bpg_temp\w*"?\.|\b(?:create|replace|local|global|into)\s+temp(?:orary)?\b/i;
const settingFunctions = /* @__PURE__ */ lazy(() =>
  RegExp(`\\b(?:${SETTING.replaceAll(" ", "|")})\\b`, "i")
);

const EXECUTE = /\bexecute\b(?!\s+(?:function|procedure|on)\b)/i;
/**
 * An expression whose text visibly reads or writes rows, or creates a partition. It must not append a statement, and a
 * SELECT must not take its first value or a function's name from elsewhere.
 */
const VISIBLE =
  /^[\s(]*(?:format[\s(]*)?(?:e?'|\$\w*\$)\s*(?:insert|update|delete|create\s+(?:table|index)|select(?!\s*(?:'|%s|\$\w*\$)|[^;]*(?:%\w|')\())\b(?![^]*;\s*(?:%|'\s*\|\|))/i;

/**
 * Returns the effects that the keywords in `text` suggest. The text is searched with comments removed, because a
 * comment may separate two keywords. It is also searched unchanged, because a `--` inside a string starts no comment.
 *
 * Dynamic SQL may set anything, unless a trigger runs a visible statement. Elsewhere a caller may choose its table.
 */
export function effectsByKeywords(text: string, isTrigger = false): StateEffects {
  // Plain comments go first, because a `/*` in a string would hide them.
  const plain = text.replace(/--[^\n]*|\/\*[^*]*\*\//g, " ");
  // The SET of an UPDATE may begin a string.
  const code = `${text};${plain};${withoutBlockComments(plain)}`
    .replace(/('\s*update\s[^;]*?\|\|\s*'\s*)set\b/gi, "$1");
  const isDynamic = code.split(EXECUTE).slice(1).some((rest) =>
    !isTrigger || !isVisible(rest, code)
  );
  return {
    sets: isDynamic || SETS.test(code) || settingFunctions().test(code),
    holds: HOLDS.test(code),
  };
}

/** Puts a space for each comment, also inside strings, which may hold code. */
function withoutBlockComments(text: string): string {
  let code = "";
  let from = 0;
  for (const { index } of text.matchAll(/\/\*/g)) {
    if (index < from) continue;
    const end = endOfComment(text, index, true);
    if (end === OPEN) break;
    code += `${text.slice(from, index)} `;
    from = end;
  }
  return code + text.slice(from);
}

/** Whether `rest` begins with a visible statement, or with a variable to which `code` assigns nothing else. */
function isVisible(rest: string, code: string): boolean {
  const name = /^\s*(\w+)\s*(?:;|using|into)/i.exec(rest)?.[1];
  if (name === undefined) return VISIBLE.test(rest);
  const assigns =
    `\\b${name}\\b[\\w\\s]*(?::?=|default)(?!\\s*${name}\\s*\\|\\|)|\\b(?:into|for|foreach)\\s[\\w\\s,]*\\b${name}\\b`;
  const values = code.split(RegExp(assigns, "i")).slice(1);
  return values.length > 0 && values.every((value) => VISIBLE.test(value));
}

export function mergeEffects(one: StateEffects, other: StateEffects): StateEffects {
  return { sets: one.sets || other.sets, holds: one.holds || other.holds };
}

export function hasEffects({ sets, holds }: StateEffects): boolean {
  return sets || holds;
}

/** The changes that the keywords of a DO block suggest, those for one transaction included. */
export function changesOfCode(code: string): readonly SessionChange[] {
  const maySet = /search_path|set_config|set\s+(?:\w+\s+){0,2}(?:role|schema|authorization|all)\b/i;
  return [
    ...(maySet.test(code) ? [setToUnknown(undefined)] : []),
    ...(/(?:[;']|\b(?:begin|then|else|loop))\s*set\s/i.test(code) ? [setToUnknown("*")] : []),
    ...(/datestyle/i.test(code) ? [setToUnknown("datestyle")] : []),
    ...(/\b(?:create|alter|drop)\b/i.test(code) ? [{ kind: "ddl" } as const] : []),
  ];
}
