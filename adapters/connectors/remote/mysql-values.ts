/**
 * Decodes MySQL's text format to the same values that `holdfast/planetscale` returns.
 *
 * @module
 */

import type { Field, Row, RowMode } from "../../../src/model/result.ts";
import { parseDocument } from "../../wire/exact-json.ts";
import { newRow, setColumn } from "../../postgres/types/set-column.ts";
import { textsOf } from "../../postgres/types/text-values.ts";
import { bytesOfHex } from "../../wire/hex.ts";

/** MySQL type codes (`field_types.h`) whose values fit in a double: TINY, SHORT, LONG, FLOAT, DOUBLE, INT24, YEAR. */
const NUMBERS: ReadonlySet<number> = new Set([1, 2, 3, 4, 5, 9, 13]);
const JSON_TYPE = 245;

/** Decodes raw text rows. Throws if a value cannot be parsed as its column's type. */
export function decodeMysql(
  fields: readonly Field[],
  rows: readonly (readonly unknown[])[],
  rowMode?: RowMode,
): Row[] {
  const readers = fields.map(readerOf);
  const texts = textsOf(fields, rows) as unknown as readonly (readonly (string | null)[])[];
  return texts.map((values) => {
    const row = newRow(rowMode);
    for (const [i, { name }] of fields.entries()) {
      const text = values[i] ?? null;
      setColumn(row, name, text === null ? null : readers[i]?.(text));
    }
    return row;
  });
}

/** Returns the function that decodes a column's values. */
function readerOf({ type, bytes }: Field): (text: string) => unknown {
  if (bytes === true) return bytesOfHex;
  if (NUMBERS.has(type)) return Number;
  return type === JSON_TYPE ? parseDocument : (text) => text;
}
