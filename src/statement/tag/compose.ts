/**
 * Fragments that are made of names, lists and plain texts.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { INVALID_INPUT } from "../../model/error.ts";
import { keepTogether, logicalSeparator } from "./conditions.ts";
import {
  checkedText,
  Fragment,
  fragment,
  isSqlFragment,
  nested,
  render,
  type RenderContext,
  type SqlFragment,
  withRewrite,
} from "./fragment.ts";

/** `sql.identifier` */
export function identifier(...names: readonly string[]): SqlFragment {
  const usable = names.length > 0 &&
    names.every((name) => typeof name === "string" && name !== "" && !name.includes("\0"));
  if (!usable) {
    throw new UsageError(
      "sql.identifier needs one or more names, none of them empty or with a NUL",
      INVALID_INPUT,
    );
  }
  return fragment(names, [], "identifier");
}

/** `sql.join` */
export function join(items: readonly unknown[], given?: SqlFragment): SqlFragment {
  const separator = nested(given);
  if (items.length === 0) return EMPTY;
  if (separator !== undefined && !isSqlFragment(separator)) {
    throw new UsageError("The separator of sql.join is a fragment: write sql` and `");
  }
  if (separator === undefined) {
    return fragment(["", ...items.slice(1).map(() => ", "), ""], items);
  }
  const values = items.flatMap((item, at) => at === 0 ? [item] : [separator, item]);
  const joined = fragment(["", ...values.map(() => "")], values);
  return withRewrite(joined, (context) => withBounds(joined, separator, context));
}

/** If the separator is a logical operator: the same text, which records where each item begins and ends. */
function withBounds(
  { values }: SqlFragment,
  separator: SqlFragment,
  { dialect, isForDigest, joins }: RenderContext,
): SqlFragment | undefined {
  if (isForDigest) return undefined;
  const logical = logicalSeparator(render(separator, dialect).text, dialect);
  if (logical === undefined) return undefined;
  const bounds: number[] = [];
  joins.push({ separator: logical, bounds, keepTogether });
  const bound = withRewrite(EMPTY, ({ textBefore }) => void bounds.push(textBefore.length));
  const all: unknown[] = [bound];
  for (const value of values) all.push(value, bound);
  return new Fragment("text", new Array<string>(all.length + 1).fill(""), all);
}

/** `sql.raw` */
export function raw(text: string): SqlFragment {
  return fragment([checkedText(text)], []);
}

/** `sql.empty` */
export const EMPTY: SqlFragment = /* @__PURE__ */ raw("");

/** `sql.direction` */
export function direction(given: string | null | undefined): SqlFragment {
  const word: unknown = given ?? "";
  if (typeof word === "string" && /^(?:asc|desc|)$/i.test(word)) {
    return raw(word.toLowerCase() || "asc");
  }
  throw new UsageError(
    'sql.direction takes "asc" or "desc", and was given something else',
    INVALID_INPUT,
  );
}
