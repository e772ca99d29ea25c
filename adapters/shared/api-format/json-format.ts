/**
 * The values of the HTTP API on PostgreSQL. They are the connector's, except where the JSON of a value would store
 * something else when a caller sends it back.
 *
 * @module
 */

import type { Field, ValueFormat } from "../../../src/model/result.ts";
import { columnValues } from "../postgres/sql/column-values.ts";
import { jsonParameters, usedOnce } from "../postgres/sql/untyped-statement.ts";
import { readArray, writeArray } from "../postgres/types/arrays.ts";
import { isoText } from "../postgres/types/date-styles.ts";
import { DAY_MS, readUtc } from "../postgres/types/dates.ts";
import { isDate } from "../postgres/types/is-date.ts";
import {
  DATE_TYPES,
  ELEMENT_TYPES,
  FLOAT8,
  isJson,
  TIMESTAMPTZ,
} from "../postgres/types/type-oids.ts";
import { declaredAs } from "../postgres/types/typed-value.ts";
import { knownText } from "../postgres/types/value-text.ts";
import { parseExactly } from "../web/exact-json.ts";
import { UnreadValue } from "../../../src/model/result-limit.ts";

const FLOAT4 = 700;

/** The format of a request without `raw`. */
export const JSON_FORMAT: ValueFormat = {
  name: "json",
  prepare: withUndeclaredBooleans,
  encode(value, type) {
    const element = ELEMENT_TYPES.get(type);
    if (element === undefined) return inputText(value, type);
    if (!Array.isArray(value)) return undefined;
    if (isJson(element)) {
      if (shapeOf(value) !== undefined) return undefined;
      return writeArray(value.map((one) => one === null ? null : JSON.stringify(one)), String);
    }
    if (!value.flat(Infinity).some((one) => inputText(one, element))) return undefined;
    return writeArray(value, (one) => inputText(one, element) ?? knownText(one));
  },
  correct(row, fields, textAt) {
    // A connector's `transform.row` may return anything.
    if (typeof row !== "object" || row === null) return row;
    for (const [i, field] of fields.entries()) {
      const key = Array.isArray(row) ? i : field.name, value: unknown = row[key];
      if (!mayDiffer(value, field)) continue;
      // Of several columns with one name, a row has the last.
      if (key !== i && fields.findLast(({ name }) => name === key) !== field) continue;
      Reflect.set(
        row,
        key,
        value instanceof UnreadValue
          ? exactWhenRead(value, field)
          : exactColumn(value, textAt(i), field),
      );
    }
    return row;
  },
};

function inputText(value: unknown, type: number): string | undefined {
  return Object.is(value, -0) && (type === FLOAT4 || type === FLOAT8) ? "-0" : undefined;
}

/** The lengths of an array's dimensions. `undefined`: no SQL array has this form, so the inner arrays are documents. */
function shapeOf(value: unknown): string | undefined {
  if (!Array.isArray(value)) return "";
  const [first, ...others] = new Set(value.map(shapeOf));
  return first === undefined || others.length > 0 ? undefined : `${value.length} ${first}`;
}

/** A boolean is declared as `bool`, which has no cast to JSON. Where a column or a cast gives the type, that decides. */
function withUndeclaredBooleans(text: string, params: readonly unknown[]): readonly unknown[] {
  if (!params.some((value) => typeof value === "boolean")) return params;
  const columns = columnValues(text), casts = jsonParameters(text), once = usedOnce(text);
  return params.map((value, i) =>
    typeof value === "boolean" && (casts.has(i) || (columns.has(i + 1) && once(i)))
      ? declaredAs(value, 0)
      : value
  );
}

function mayDiffer(value: unknown, { type }: Field): boolean {
  const element = ELEMENT_TYPES.get(type);
  const test = DATE_TYPES.includes(element ?? type) ? isDate : isJson(element ?? type) && isNumber;
  return test &&
    (value instanceof UnreadValue || (element === undefined ? test(value) : holds(value, test)));
}

function exactWhenRead({ bytes, form }: UnreadValue, field: Field): UnreadValue {
  return new UnreadValue(bytes, {
    ...form,
    parse: (text) => exactColumn(form.parse(text), text, field),
  });
}

function exactColumn(value: unknown, text: unknown, field: Field): unknown {
  if (typeof text !== "string") return value;
  const iso = field.isoText?.(text) ?? text, element = ELEMENT_TYPES.get(field.type);
  return exactValue(
    value,
    element === undefined ? iso : readArray(iso, undefined),
    element ?? field.type,
  );
}

function isNumber(value: unknown): boolean {
  return typeof value === "number";
}

function holds(value: unknown, test: (one: unknown) => boolean): boolean {
  return Array.isArray(value) ? value.some((one) => holds(one, test)) : test(value);
}

function exactValue(value: unknown, text: unknown, type: number): unknown {
  if (Array.isArray(text) && Array.isArray(value)) {
    return value.map((one, i) => exactValue(one, text[i], type));
  }
  if (typeof text !== "string") return value;
  if (!isJson(type)) return isDate(value) ? exactDate(value, text, type) : value;
  return value === Number(text) ? parseExactly(text) : value;
}

/**
 * ISO 8601 with the stored microseconds. A `date` or `timestamp` that was read in another zone than UTC gets that zone's
 * offset: the text then is the same instant as the `Date`, and has the stored time for PostgreSQL, which ignores the offset.
 */
function exactDate(date: Date, text: string, type: number): string {
  const stored = type === TIMESTAMPTZ ? date : new Date(readUtc(isoText(text, undefined)));
  // PostgreSQL has later years than a `Date`.
  if (Number.isNaN(stored.getTime())) return text;
  const microseconds = /:\d\d\.\d{3}(\d+)/.exec(text)?.[1]?.padEnd(3, "0") ?? "";
  const time = stored.toISOString().slice(0, -1) + microseconds;
  const offsetMs = stored.getTime() - date.getTime(), far = Math.abs(offsetMs);
  // ISO 8601 has no seconds in an offset, and `date-texts.ts` would apply the offset of a year with a sign.
  if (!(far > 0 && far < DAY_MS) || far % 60_000 !== 0 || /^(?:[+-]|0000)/.test(time)) {
    return `${time}Z`;
  }
  return time + (offsetMs < 0 ? "-" : "+") + new Date(far).toISOString().slice(11, 16);
}
