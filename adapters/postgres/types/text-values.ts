/**
 * Values as PostgreSQL writes them, both ways, for what takes and gives everything as text. What comes out is what
 * `holdfast/postgres` gives, but for bytes, which are a plain `Uint8Array` and no `Buffer`.
 *
 * @module
 */

import type { Field, Row, RowMode } from "../../../src/model/result.ts";
import { isPackedColumn } from "../../../src/model/packed-column.ts";
import { decodersWith } from "./codecs.ts";
import { newRow, setColumn } from "./set-column.ts";
import { parameterText } from "./value-text.ts";

const PARSERS = decodersWith({});

/** Rows of texts as they are. Throws where they are none. */
export function textsOf(fields: readonly Field[], rows: readonly (readonly unknown[])[]): Row[] {
  for (const texts of rows) {
    if (!Array.isArray(texts) || texts.length !== fields.length) throw new TypeError(UNEVEN);
    if (!texts.every((text) => text === null || typeof text === "string")) {
      throw new TypeError(NO_TEXT);
    }
  }
  return [...rows] as unknown[] as Row[]; // whoever asks for raw rows asks for arrays
}

const UNEVEN = "The number of values in a row differs from the number of columns";
const NO_TEXT = "A value is not a text";

/** Rows of texts → rows of values. Throws where a text is not of its type. */
export function decode(
  fields: readonly Field[],
  rows: readonly (readonly unknown[])[],
  rowMode?: RowMode,
): Row[] {
  const columns = fields.map(({ name, type }) => ({ name, parse: PARSERS[type] }));
  return textsOf(fields, rows).map((texts) => {
    const row = newRow(rowMode);
    for (const [i, { name, parse }] of columns.entries()) {
      const text = texts[i] as string | null; // `textsOf` has checked it
      setColumn(row, name, text === null || parse === undefined ? text : parse(text));
    }
    return row;
  });
}

/**
 * A parameter as text. The server decides of what type it is, so an array is written as PostgreSQL's, never as
 * JSON's, and a text for a `json` column is taken for JSON. Throws a `TypeError` for what has no text.
 */
export function encode(value: unknown): string | null {
  if (value === null) return null;
  if (value === undefined) throw new TypeError("Undefined values are not allowed");
  if (isPackedColumn(value)) return JSON.stringify(value[1].map(encode));
  return parameterText(value);
}
