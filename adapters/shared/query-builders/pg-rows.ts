/**
 * Parses rows and encodes parameters as the `pg` driver does, so that Drizzle and Kysely see the same values with every
 * PostgreSQL connector.
 *
 * @module
 */

import type { Field, QueryOptions, RawRow, Row } from "../../../mod.ts";
import { readArray } from "../postgres/types/arrays.ts";
import { FlawedValue } from "../../../src/model/values/parameter-rule.ts";
import { encode, PG_PARSERS, type PgTypes } from "../postgres/types/pg-values.ts";
import { compileRowBuilder, type RowBuilder } from "../postgres/types/rows/compile.ts";
import { setColumn } from "../postgres/types/set-column.ts";
import type { UntypedEncoder } from "../postgres/types/untyped-parameters.ts";

/** Parses a column value from PostgreSQL's text format. `undefined` if the column needs no parsing. */
export type PgColumnParser = ((text: string) => unknown) | undefined;

/** The default parsers of `pg`. */
export const PARSERS: Readonly<Record<number, PgColumnParser>> = {
  ...PG_PARSERS,
  // `pg` parses the elements of numeric[] as numbers, and applications rely on that.
  1231: (text) => readArray(text, Number, ","),
};

/** The types that Drizzle reads from text: date, timestamp, timestamptz, interval, arrays of these four, and numeric[]. */
// deno-fmt-ignore
export const DRIZZLE_TEXT_TYPES: ReadonlySet<number> = /* @__PURE__ */ new Set([
  1082, 1114, 1184, 1186, 1182, 1115, 1185, 1187, 1231,
]);

/**
 * Returns query options that request rows as arrays of unparsed text. `mayDecode` allows the connector to return some
 * values already parsed, provided that they equal the results of `PG_PARSERS`.
 */
export function rawOptions(mayDecode: "all" | "exceptDates"): QueryOptions {
  return Object.defineProperty({ raw: true }, "mayDecode", { value: mayDecode });
}

/** Returns a parser for each column: from `types` if given, otherwise `pg`'s default for the column's type. */
export function columnParsers(
  fields: readonly Field[],
  types?: PgTypes,
): readonly PgColumnParser[] {
  return fields.map(({ type, isoText, scriptedValue }) => {
    if (scriptedValue !== undefined) return scriptedValue;
    const parse = types === undefined ? PARSERS[type] : types.getTypeParser(type, "text");
    if (parse === String) return isoText;
    // The date parsers accept only `DateStyle` ISO, so dates are converted to that style first.
    return parse === undefined || isoText === undefined ? parse : (text) => parse(isoText(text));
  });
}

/** Parses a raw row into an array of values in column order. */
export function valuesOf(texts: RawRow, parsers: readonly PgColumnParser[]): unknown[] {
  const values = new Array<unknown>(texts.length);
  for (let i = 0; i < texts.length; i++) {
    const text = texts[i], parse = parsers[i];
    // A value that is not a string is NULL, or was already parsed by the connector.
    values[i] = typeof text !== "string" || parse === undefined ? text : parse(text);
  }
  return values;
}

/** Parses raw rows into objects keyed by column name. */
export function rowsOf(
  fields: readonly Field[],
  texts: readonly RawRow[],
  parsers: readonly PgColumnParser[],
): Row[] {
  const build = texts.length < MIN_COMPILED_ROWS ? undefined : builderOf(fields);
  return texts.map((row) => {
    const values = valuesOf(row, parsers);
    if (build !== undefined && values.length === fields.length) return build(values);
    const named: Row = {};
    for (let i = 0; i < values.length; i++) setColumn(named, fields[i]?.name ?? "", values[i]);
    return named;
  });
}

/** With fewer rows than this, looking up a compiled row builder costs more time than the builder saves. */
const MIN_COMPILED_ROWS = 8;
/** Caches compiled row builders. holdfast's driver reuses one `fields` array for all results of a statement. */
const builders = new WeakMap<readonly Field[], RowBuilder | undefined>();

function builderOf(fields: readonly Field[]): RowBuilder | undefined {
  if (!builders.has(fields)) {
    builders.set(
      fields,
      compileRowBuilder(fields.map(({ name }) => name)),
    );
  }
  return builders.get(fields);
}

/**
 * Encodes object parameters as `pg` does, and `undefined` as NULL. Bytes and an empty list are passed unchanged, so
 * that the connector can encode them for the parameter's type: a JSON column would take `{}` for an object.
 */
export function parametersOf(
  params: readonly unknown[],
  encodeObject: UntypedEncoder = encode,
): readonly unknown[] {
  return params.map((value) => {
    if (value === undefined) return null;
    if (typeof value !== "object" || ArrayBuffer.isView(value)) return value;
    if (Array.isArray(value) && value.length === 0) return [];
    try {
      return encodeObject(value);
    } catch (error) {
      // The connector refuses it too. Only that fails the transaction, which would have stored something with `pg`.
      if (error instanceof FlawedValue) return value;
      throw error;
    }
  });
}
