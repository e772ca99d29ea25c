/**
 * Rows and parameters as the query builders' usual drivers read and write them, whatever connector is below.
 *
 * @module
 */

import type { Field, RawRow, Row } from "../../mod.ts";
import { readArray } from "../postgres/types/arrays.ts";
import { encode, PG_PARSERS, type PgTypes } from "../postgres/types/pg-values.ts";
import { setColumn } from "../postgres/types/set-column.ts";

/** Text → value; `undefined`: it stays text. */
export type Reader = ((text: string) => unknown) | undefined;

const PARSERS: Readonly<Record<number, Reader>> = {
  ...PG_PARSERS,
  // numeric[]: `pg` makes numbers of them, and programs count with those.
  1231: (text) => readArray(text, Number, ","),
};

/** How each column is read. */
export function readersOf(fields: readonly Field[], types?: PgTypes): readonly Reader[] {
  return fields.map(({ type, isoText }) => {
    const read = types === undefined ? PARSERS[type] : types.getTypeParser(type, "text");
    // The parsers of the query builders know the DateStyle ISO only.
    return read === undefined || isoText === undefined ? read : (text) => read(isoText(text));
  });
}

/** A row of texts → its values, in their order. */
export function valuesOf(texts: RawRow, readers: readonly Reader[]): unknown[] {
  return texts.map((text, i) => {
    const read = readers[i];
    return text === null || read === undefined ? text : read(text);
  });
}

/** Rows of texts → rows of values by name. */
export function rowsOf(
  fields: readonly Field[],
  texts: readonly RawRow[],
  readers: readonly Reader[],
): Row[] {
  return texts.map((row) => {
    const named: Row = {};
    for (const [i, value] of valuesOf(row, readers).entries()) {
      setColumn(named, fields[i]?.name ?? "", value);
    }
    return named;
  });
}

/** Parameters of a `raw` call. Bytes go as they are, so that the connector may write them by the column's type. */
export function parametersOf(params: readonly unknown[]): readonly unknown[] {
  return params.map((value) => {
    if (value === undefined) return null;
    return typeof value !== "object" || ArrayBuffer.isView(value) ? value : encode(value);
  });
}
