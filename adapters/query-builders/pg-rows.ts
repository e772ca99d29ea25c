/**
 * Rows and parameters as the query builders' usual drivers read and write them, whatever connector is below.
 *
 * @module
 */

import type { Field, QueryOptions, RawRow, Row } from "../../mod.ts";
import { readArray } from "../postgres/types/arrays.ts";
import { encode, PG_PARSERS, type PgTypes } from "../postgres/types/pg-values.ts";
import { compileRowBuilder, type RowBuilder } from "../postgres/types/rows/compile.ts";
import { setColumn } from "../postgres/types/set-column.ts";

/** Text → value; `undefined`: it stays text. */
export type Reader = ((text: string) => unknown) | undefined;

const PARSERS: Readonly<Record<number, Reader>> = {
  ...PG_PARSERS,
  // numeric[]: `pg` makes numbers of them, and programs count with those.
  1231: (text) => readArray(text, Number, ","),
};

/** The options of a raw call whose connector may give the values of `PG_PARSERS` in place of some texts. */
export function rawOptions(mayDecode: "all" | "exceptDates"): QueryOptions {
  return Object.defineProperty({ raw: true }, "mayDecode", { value: mayDecode });
}

/** How each column is read. */
export function readersOf(fields: readonly Field[], types?: PgTypes): readonly Reader[] {
  return fields.map(({ type, isoText }) => {
    const read = types === undefined ? PARSERS[type] : types.getTypeParser(type, "text");
    if (read === String) return isoText;
    // The parsers of the query builders know the DateStyle ISO only.
    return read === undefined || isoText === undefined ? read : (text) => read(isoText(text));
  });
}

/** A row of texts → its values, in their order. */
export function valuesOf(texts: RawRow, readers: readonly Reader[]): unknown[] {
  const values = new Array<unknown>(texts.length);
  for (let i = 0; i < texts.length; i++) {
    const text = texts[i], read = readers[i];
    // What is no string is NULL, or was decoded by the connector.
    values[i] = typeof text !== "string" || read === undefined ? text : read(text);
  }
  return values;
}

/** Rows of texts → rows of values by name. */
export function rowsOf(
  fields: readonly Field[],
  texts: readonly RawRow[],
  readers: readonly Reader[],
): Row[] {
  const build = texts.length < MIN_COMPILED_ROWS ? undefined : builderOf(fields);
  return texts.map((row) => {
    const values = valuesOf(row, readers);
    if (build !== undefined && values.length === fields.length) return build(values);
    const named: Row = {};
    for (let i = 0; i < values.length; i++) setColumn(named, fields[i]?.name ?? "", values[i]);
    return named;
  });
}

/** On fewer rows a compiled builder saves less than it costs to find. */
const MIN_COMPILED_ROWS = 8;
/** The driver gives all results of a statement the same list of fields. */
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

/** Parameters of a `raw` call. Bytes go as they are, so that the connector may write them by the column's type. */
export function parametersOf(params: readonly unknown[]): readonly unknown[] {
  return params.map((value) => {
    if (value === undefined) return null;
    return typeof value !== "object" || ArrayBuffer.isView(value) ? value : encode(value);
  });
}
