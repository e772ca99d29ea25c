/**
 * Keyword patterns that detect session state in SQL that holdfast does not parse: function bodies and `do` blocks. The
 * patterns err towards matching. A false positive only keeps a client from using replicas, whereas a false negative
 * loses its session state.
 *
 * Each pattern must be valid in both JavaScript and PostgreSQL.
 *
 * @module
 */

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

/** `dynamic` matches SQL whose text is known only at run time. */
export function patterns(): Record<"sets" | "holds" | "dynamic" | "comment", string> {
  // The start of a statement, including inside a block or a string passed to `execute`.
  const start = String.raw`(?:^|[;'$]|\b(?:begin|then|else|loop)\b)\s*`;
  // The arguments of a transaction-local `set_config()`.
  const local = String.raw`[^()]*(?:\([^()]*\)[^()]*)*,\s*true\s*\)`;
  return {
    sets: [
      start +
      String
        .raw`(?:set\s+(?!\s|(?:local|constraints|transaction)\b)|load\s+'|reset\s|discard\s+all)`,
      String.raw`\bset_config"?\s*\((?!${local})`,
      String.raw`\b(?:${SETTING.replaceAll(" ", "|")}|set_user|update\s+\S*pg_settings)\b`,
    ].join("|"),
    holds: [
      String.raw`advisory_(?:un)?lock|\b(?:un)?listen\b|\bwith\s+hold\b|\bpg_temp\w*"?\.`,
      String.raw`\b(?:create|replace|local|global|into)\s+temp(?:orary)?\b`,
      start + String.raw`prepare\s`,
    ].join("|"),
    dynamic: String.raw`\bexecute\b(?!\s+(?:function|procedure|on)\b)`,
    comment: String.raw`--[^\n]*|/\*[^*]*\*/`,
  };
}

const compiled = /* @__PURE__ */ lazy(() => {
  const { sets, holds, dynamic, comment } = patterns();
  return [RegExp(`${sets}|${dynamic}`, "i"), RegExp(holds, "i"), RegExp(comment, "g")] as const;
});

/**
 * Returns the effects that the keywords in `text` suggest. The text is searched with comments removed, because a
 * comment may separate two keywords. It is also searched unchanged, because a `--` inside a string starts no comment.
 */
export function effectsByKeywords(text: string): StateEffects {
  const [maySet, mayHold, comments] = compiled();
  const both = `${text};${text.replace(comments, " ")}`;
  return { sets: maySet.test(both), holds: mayHold.test(both) };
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
