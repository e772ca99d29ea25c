/**
 * Encodes the parameters of a `typed` request, which the HTTP API converts for their PostgreSQL types.
 *
 * @module
 */

import { hasMethod, jsonOf } from "../../../src/model/values/parameter-rule.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import { wordsIn } from "../../../src/statement/lexer.ts";
import { usedOnce } from "../../shared/postgres/sql/untyped-statement.ts";
import { documentText } from "../../shared/postgres/types/codecs.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import { bytesIn, parameterText } from "../../shared/postgres/types/value-text.ts";
import type { TypedParameter } from "../../shared/api-format/typed-values.ts";
import { isPackedColumn } from "../../../src/model/values/packed-column.ts";

/** `texts` are the parameters as they are encoded without a type. `hasZone`: the option `timestamp` is set. */
export function typedParameters(
  { text: statement, params }: BoundText,
  texts: readonly (string | null)[],
  hasZone: boolean,
): TypedParameter[] {
  let open: ReadonlySet<number> | undefined;
  const needsType = (i: number): boolean => (open ??= withoutContext(statement)).has(i);
  return texts.map((text, i): TypedParameter => {
    const value = params[i];
    if (text === null) return null;
    if (typeof value === "number") return Number.isFinite(value) ? value : ["number", text];
    if (isPackedColumn(value)) {
      const column = { text: "", params: value[1] };
      return ["column", typedParameters(column, JSON.parse(text) as (string | null)[], hasZone)];
    }
    if (Array.isArray(value)) return arrayParameter(value, text);
    if (bytesIn(value) !== undefined) return ["bytes", text];
    if (hasMethod(value, "toPostgres") && !isDate(value)) return withDocument(value, text);
    // Elsewhere these stay undeclared, because a declared type is refused in places where its text is accepted.
    if (typeof value === "boolean" && needsType(i)) return value;
    if (typeof value === "bigint" && needsType(i)) return ["bigint", text];
    return isDate(value) && !hasZone && needsType(i) ? ["date", value.toISOString()] : text;
  });
}

/** JSON suits every type, if the array's `text` can be made of it. */
function arrayParameter(array: readonly unknown[], text: string): TypedParameter {
  try {
    const json = jsonOf(array);
    if (parameterText(JSON.parse(json)) === text) return ["array", json];
  } catch {
    // It may still suit an array type.
  }
  return withDocument(array, text);
}

/** Both forms of a value whose text is not its JSON. Without JSON the second is empty, which a JSON column refuses. */
function withDocument(value: unknown, text: string): TypedParameter {
  let document = "";
  try {
    document = documentText(value) ?? "";
  } catch {
    // Its text suits the other types.
  }
  return document === text ? text : ["array", JSON.stringify(text), document];
}

/** Functions that take any type. */
const POLYMORPHIC = /^(?:jsonb?_build_(?:object|array)|to_jsonb?|concat|pg_typeof)$/;
const ENDS_SELECT_LIST = /^(?:from|where|group|order)$/;

/** The indexes of the parameters to which the statement gives no type: `select $1`, `to_json($1)`, `$1 - interval …`. */
function withoutContext(statement: string): ReadonlySet<number> {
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
  return new Set(found.filter(usedOnce(statement)));
}
