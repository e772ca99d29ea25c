/**
 * Converts scripted rows to raw rows, which Drizzle, Kysely and `holdfast/pg` ask for: texts in PostgreSQL's format,
 * in columns with the type that the values suggest.
 *
 * @module
 */

import type { Answer, Field, Row } from "../../../src/model/result.ts";
import { MAX_DIMENSIONS, writeArray } from "../../shared/postgres/types/arrays.ts";
import { writeInstant } from "../../shared/postgres/types/dates.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import {
  BOOL,
  BYTEA,
  ELEMENT_TYPES,
  INT8,
  JSONB,
  TIMESTAMPTZ,
} from "../../shared/postgres/types/type-oids.ts";
import { hexOf } from "../../shared/web/hex.ts";

/** The type of the columns of `rows()`. */
export const TEXT = 25;
const INT4 = 23;
const FLOAT8 = 701;

/** The array types of the elements that JSON cannot hold. */
const ARRAY_TYPES: ReadonlyMap<number, number> = new Map([
  [BYTEA, 1001],
  [INT8, 1016],
  [TIMESTAMPTZ, 1185],
]);

/** Converts the rows of a result to arrays of texts. */
export function withRawRows(answer: Answer<never>): Answer<never> {
  const columns = answer.fields.map((field) =>
    columnOf(field, answer.rows.map((row: Row) => row[field.name] ?? null))
  );
  const rows = answer.rows.map((_, at) => columns.map(({ texts }) => texts[at]));
  return { ...answer, fields: columns.map(({ field }) => field), rows: rows as never[] };
}

function columnOf(
  declared: Field,
  values: readonly unknown[],
): { readonly field: Field; readonly texts: readonly (string | null)[] } {
  const type = declared.type === TEXT ? typeOfAll(values) : declared.type;
  const isInferred = type !== declared.type;
  const write = isInferred && type === JSONB ? jsonText : (value: unknown) => textOf(value, type);
  const texts = values.map((value) => value === null ? null : write(value));
  if (!isInferred) return { field: declared, texts };
  const byText = new Map(texts.map((text, at) => [text, values[at]]));
  const value: Field["scriptedValue"] = (text) => copyOf(byText.get(text));
  return { field: Object.defineProperty({ ...declared, type }, "scriptedValue", { value }), texts };
}

/** Values of several types fit only into JSON. */
function typeOfAll(all: readonly unknown[]): number {
  const values = all.filter((value) => value !== null);
  if (values.length > 0 && values.every(Array.isArray)) {
    return ARRAY_TYPES.get(typeOfAll(values.flat(MAX_DIMENSIONS))) ?? JSONB;
  }
  const types = new Set(values.map(typeOf));
  if (types.has(FLOAT8)) types.delete(INT4);
  const [type = TEXT] = types;
  return types.size > 1 ? JSONB : type;
}

function typeOf(value: unknown): number {
  if (typeof value === "string") return TEXT;
  if (typeof value === "boolean") return BOOL;
  if (typeof value === "bigint") return INT8;
  if (typeof value === "number") return (value | 0) === value ? INT4 : FLOAT8;
  if (isDate(value)) return TIMESTAMPTZ;
  return value instanceof Uint8Array ? BYTEA : JSONB;
}

function textOf(value: unknown, type: number): string {
  if (typeof value === "boolean") return value ? "t" : "f";
  if (isDate(value)) return writeInstant(value).replace("T", " ").replace("Z", "+00");
  if (value instanceof Uint8Array) return hexOf(value);
  const element = ELEMENT_TYPES.get(type);
  if (element !== undefined && Array.isArray(value)) {
    return writeArray(value, (item) => textOf(item, element));
  }
  return typeof value === "object" ? jsonText(value) : String(value as string);
}

function jsonText(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => typeof part === "bigint" ? `${part}` : part);
}

/** Drizzle converts nested rows in place, which must not change the script. */
function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  const isPlain = typeof value === "object" && value?.constructor === Object;
  if (!isPlain) return value;
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, copyOf(part)]));
}
