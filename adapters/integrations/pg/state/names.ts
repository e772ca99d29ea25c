/**
 * Finds the names in SQL text that may stand for database objects. Each begins with a letter for its use: `r` is read,
 * `w` may be written, `f` may be called, `c` is called and not built in. In a function's source, `g` may be called, and
 * `p` is the prefix of a table that may be written. Schemas are left out, because the search path is unknown.
 *
 * @module
 */

import { effectOf } from "../../../../src/statement/functions/effects.ts";
import { isKnown } from "../../../../src/statement/functions/known-functions.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { TextCache } from "../../../../src/model/text-cache.ts";

/** Statements that evaluate no expression. This excludes DDL that fills or validates a table. */
const RUNS_NOTHING =
  /^(?:begin|start|commit|rollback|set|reset|show|drop|comment|grant|revoke|alter(?![^]*\b(?:validate|using)\b)|create(?![\w\s]*\btable\b[^]*\bas[\s(]+(?:select|with|values|table|execute)))\b/i;
/** Functions that run a string as SQL, and what `LITERALS` leaves of a nested comment. */
export const HAS_CODE: RegExp = /_to_xml|ts_stat\b|ts_rewrite|connectby|crosstab|xpath_table|\/\*/i;
const LITERALS =
  /((?:"[^"]*")+)|(')[^']*'|(?<![\w$\x80-\uffff])((\$)(?!\d)[\w\x80-\uffff]*\$)[^]*?\3|(?<![\w$.\x80-\uffff])\d+(?![\w.])|--[^\n\r]*|\/\*(?:(?!\/\*)[^])*?\*\//g;
/** A word, a quoted name or an operator. In code a quote may be unpaired, so the search also goes on inside quotes. */
const NAMES =
  /([a-z_\x80-\uffff][\w$\x80-\uffff]*)|((?:"[^"\0]*")+)|\d\w*|([-+*/<>=]{0,62}(?:[~!@#%^&|`?][-+*/<>=~!@#%^&|`?]*|[*/<>=])|[-+])/gi;
/** The text before a table, a type, or a function that is called as `row.name`. It does not match before an alias. */
const BEFORE =
  /(?<=(?:[,(.:]|\b(?:from|join|into|update|table|only|using|truncate|copy))\s*)|(?<=\bas\s*)(?:\S{1,63}|"[^"]+")\s*(?:\)|array\b)/iy;
/** What follows a qualifier, a function, and the type of an array or a literal. */
const AFTER = /\s*(?:[.([']|\$(?!\d)|e')|/iy;

/** Caches the names of plain reads and writes by their text without literals, which many statements share. */
const similar = new TextCache<readonly string[]>();

/** The names of a statement. `except` is a function that the statement itself creates and drops. */
export function namesOf(plan: Plan, except?: string): readonly string[] {
  const { text, effects = [], classification: { intent } } = plan;
  const calls = [...plan.calls ?? []];
  const bare = (except ? text.replace(/\$\w*\$/g, " ") : text).replace(LITERALS, "$1$2$4 ");
  // A quote after a backslash may or may not end its string.
  let runs = effects.length === 0, isCode = HAS_CODE.test(bare) || text.includes("\\'");
  const key = runs && !isCode ? intent + calls.join() + bare : undefined;
  const known = key ? similar.get(key) : undefined;
  if (known) return known;
  for (const one of effects) {
    const statement = text.slice(one.start, one.end);
    runs ||= !RUNS_NOTHING.test(statement) || one.verb === "alter" && callsUnknown(statement);
    isCode ||= except === undefined && /^(?:do|create)$/.test(one.verb);
    for (const name of one.calls) calls.push(name);
  }
  if (!runs) return [];
  // In a list of column definitions, a type looks like an alias.
  const isAll = isCode || /_to_record|xmltable|json_table/i.test(bare);
  const names = namesIn(isCode ? text : bare, intent === "read" ? "r" : "w", "f", isAll);
  for (const name of calls) if (effectOf(name, "postgres") === undefined) names.add(`c${name}`);
  for (const kind of except ? "wfc" : "") names.delete(kind + except);
  const all = [...names];
  if (key) similar.set(key, all);
  return all;
}

/** Whether a new default or check, which ALTER TABLE evaluates, calls a function that is not built in. */
function callsUnknown(statement: string): boolean {
  const calls = /\b(?:default|check)\b([^]*)/.exec(statement.toLowerCase())?.[1]?.match(
    /\w+(?="?\()/g,
  );
  return calls?.some((name) => !isKnown(name, undefined, "postgres")) === true;
}

/**
 * Returns the names in `text` with the prefix `use`, and those of functions also with `call`. With `isCode`, every word
 * counts, even inside a string.
 */
export function namesIn(text: string, use: string, call: string, isCode: boolean): Set<string> {
  const names = new Set<string>();
  for (let match; (match = NAMES.exec(text)) !== null;) {
    const [, word, quoted, operator] = match;
    BEFORE.lastIndex = match.index;
    AFTER.lastIndex = NAMES.lastIndex;
    // A dollar sign in a word may begin or end a string.
    const inside = quoted ? 0 : match[0].indexOf("$");
    if (isCode && inside >= 0) NAMES.lastIndex = match.index + inside + 1;
    if (operator) names.add(`r${operator}`);
    const next = AFTER.exec(text)?.[0].at(-1);
    if (next === "." || !(isCode || next || BEFORE.test(text))) continue;
    // PostgreSQL folds only ASCII letters.
    const name = word?.replace(/[A-Z]+/g, (part) => part.toLowerCase()) ??
      quoted?.slice(1, -1).replaceAll('""', '"').slice(0, 63);
    if (name) names.add(use + name).add(use + name.split("$")[0]);
    if (name && (isCode || next === "(")) names.add(call + name);
  }
  return names;
}
