/**
 * Encodes a statement for a connector that does not learn parameter types. Only the text shows what a value is for.
 *
 * @module
 */

import { isPackedColumn } from "../../../../src/model/values/packed-column.ts";
import { jsonOf } from "../../../../src/model/values/parameter-rule.ts";
import type { UntypedEncoder } from "../types/untyped-parameters.ts";
import { bytesIn } from "../types/value-text.ts";
import { withListChecks } from "./in-lists.ts";
import { firstWord, wordsIn } from "../../../../src/statement/lexer.ts";
import { scan } from "../../../../src/statement/lists.ts";
import { wordOf } from "../../../../src/statement/span.ts";

/** `replace` gives what to encode in place of a value. Throws a `TypeError` or a `RangeError` for one that cannot be encoded. */
export function untypedStatement(
  text: string,
  params: readonly unknown[],
  encode: UntypedEncoder,
  replace?: (value: unknown, index: number) => unknown,
): { readonly text: string; readonly params: (string | null)[] } {
  const json = params.some(Array.isArray) ? jsonParameters(text) : undefined;
  // Where the statement shows that it wants no `bytea`, a typed array is its numbers: `'[' || $1 || ']'`, `$1::cube`.
  const isNumbers = (value: unknown, i: number): boolean =>
    ArrayBuffer.isView(value) && !bytesIn(value) &&
    new RegExp(`\\$${i + 1}\\s*(?:::\\s*(?:text|varchar|point|cube)\\b|\\|\\|\\s*')`, "i").test(
      text,
    );
  const textOf = (given: unknown, i: number): string | null => {
    const value = replace && typeof given === "object" ? replace(given, i) : given;
    if (json?.has(i) === true && Array.isArray(value) && !isPackedColumn(value)) {
      return jsonOf(value);
    }
    return isNumbers(value, i) ? String(value) : encode(value);
  };
  return { text: withListChecks(text, params), params: params.map(textOf) };
}

/** The indexes of the parameters that are cast to `json` or `jsonb`, which would read an empty array's `{}` as an object. */
export function jsonParameters(text: string): ReadonlySet<number> {
  const found = new Set<number>();
  if (!/\bjsonb?\b/i.test(text)) return found;
  const words = scan(text, "postgres").tokens
    .map((token) => /^jsonb?$/.test(token.text) ? token.text : wordOf(token))
    .join(" ").replace(IN_PARENTHESES, " $1");
  for (const [, short, long] of words.matchAll(JSON_CAST)) found.add(Number(short ?? long) - 1);
  return found;
}

/** Returns a test for whether the parameter with an index occurs only once. In doubt it says no. */
export function usedOnce(text: string): (index: number) => boolean {
  const isOnce = new Map<string, boolean>();
  for (const [name] of text.matchAll(/\$\d+/g)) isOnce.set(name, !isOnce.has(name));
  return (index) => isOnce.get(`$${index + 1}`) === true;
}

/** A parameter in parentheses that are not those of a call. */
const IN_PARENTHESES = /(?<=[(,=<>|]|\bselect) \( (\$\d+) \)/g;
const JSON_CAST =
  / (?:\$(\d+) ::|cast \( \$(\d+) as) (?:pg_catalog \. )?jsonb?(?!\S| [.[]| array\b)/g;

/** Functions that take any type. */
const POLYMORPHIC = /^(?:jsonb?_build_(?:object|array)|to_jsonb?|concat|pg_typeof)$/;
const ENDS_SELECT_LIST = /^(?:from|where|group|order)$/;
/** A quick filter, for a statement that is no SELECT. */
const MAY_LACK_CONTEXT = /_build_|to_json|concat|pg_typeof|interval/i;

/** The indexes of the parameters to which the statement gives no type: `select $1`, `to_json($1)`, `$1 - interval …`. */
export function withoutContext(statement: string): ReadonlySet<number> {
  if (firstWord(statement, "postgres") !== "select" && !MAY_LACK_CONTEXT.test(statement)) {
    return new Set();
  }
  const words = wordsIn(statement);
  const found: number[] = [];
  // For each level of parentheses, whether its items may have any type.
  const levels = [
    words[0] === "select" && !words.some((word) => /^(?:union|intersect|except)$/.test(word)),
  ];
  for (const [i, word] of words.entries()) {
    if (word === "(" || word === "[") levels.push(POLYMORPHIC.test(words[i - 1] ?? ""));
    else if (word === ")" || word === "]") levels.pop();
    else if (ENDS_SELECT_LIST.test(word)) levels.splice(-1, 1, false);
    else if (/^\$\d/.test(word)) {
      const around = `${words[i - 1]} ${words[i + 1] ?? ";"} ${words[i + 2]}`;
      const isItem = levels.at(-1) === true && /^(?:select|[(,]) (?:as|from|[,);]) /.test(around);
      if (isItem || / [+-] interval$/.test(around)) found.push(Number(word.slice(1)) - 1);
    }
  }
  return new Set(found.length === 0 ? found : found.filter(usedOnce(statement)));
}
