/**
 * Encodes the parameters of a `typed` request, which the HTTP API converts for their PostgreSQL types.
 *
 * @module
 */

import { hasMethod, jsonOf } from "../../../src/model/values/parameter-rule.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import { withoutContext } from "../../shared/postgres/sql/untyped-statement.ts";
import { MAX_DIMENSIONS } from "../../shared/postgres/types/arrays.ts";
import { documentText } from "../../shared/postgres/types/codecs.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import { bytesIn, parameterText } from "../../shared/postgres/types/value-text.ts";
import type { TypedParameter } from "../../shared/api-format/typed-values.ts";
import { isPackedColumn } from "../../../src/model/values/packed-column.ts";

const ISO_LENGTH = 24;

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
    if (text === null || typeof value === "string") return text;
    if (typeof value === "number") return Number.isFinite(value) ? value : ["number", text];
    if (isPackedColumn(value)) {
      const column = { text: "", params: value[1] };
      return ["column", typedParameters(column, JSON.parse(text) as (string | null)[], hasZone)];
    }
    if (Array.isArray(value)) {
      return !hasZone && areDates(value)
        ? ["array", jsonOf(value), null, "dates"]
        : arrayParameter(value, text);
    }
    if (bytesIn(value) !== undefined) return ["bytes", text];
    if (hasMethod(value, "toPostgres") && !isDate(value)) return withDocument(value, text);
    // Elsewhere these stay undeclared, because a declared type is refused in places where its text is accepted.
    if (typeof value === "boolean" && needsType(i)) return value;
    if (typeof value === "bigint" && needsType(i)) return ["bigint", text];
    if (!isDate(value) || hasZone) return text;
    if (needsType(i)) return ["date", value.toISOString()];
    // With a year of four digits the text is that of `toJSON`, which takes longer.
    return ["array", text.length === ISO_LENGTH ? `"${text}"` : jsonOf(value), null, "dates"];
  });
}

function areDates(array: readonly unknown[]): boolean {
  const items = array.flat(MAX_DIMENSIONS);
  return items.some(isDate) && items.every((one) => one === null || isDate(one));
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
