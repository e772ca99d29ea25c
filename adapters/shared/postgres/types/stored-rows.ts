/**
 * Parses the texts of rows that were stored with an idempotency key, without a connection.
 *
 * @module
 */

import type { Row } from "../../../../src/model/result.ts";
import type { StoredRows } from "../../../../src/model/row-texts.ts";
import type { DriverOptions } from "../../../../src/ports/connector.ts";
import { readArray } from "./arrays.ts";
import { newRow, setColumn } from "./set-column.ts";
import { plainColumns, storedZone, type TextFormat } from "./stored-format.ts";
import type { Transform } from "./transform.ts";
import { type CustomType, type DateOptions, TypeMap } from "./type-map.ts";

/** A connector's options that shape values. */
interface Parsers extends DateOptions {
  readonly types?: Readonly<Record<string, CustomType>> | undefined;
  /** The stored names of the columns are transformed already. */
  readonly transform?: Pick<Transform, "value" | "row"> | undefined;
}

/** The rows, as the connector with these options has returned them. Parsers and transforms may throw. */
export function parseStoredRows(
  { types = {}, transform, ...dates }: Parsers,
  { fields, texts, format }: StoredRows,
  options: DriverOptions,
): Row[] {
  const { columns = plainColumns(fields), dateStyle } = (format ?? {}) as Partial<TextFormat>; // as `formatOf` made it
  const codecs = new TypeMap(types, { dateStyle, timeZone: storedZone(format) }, dates);
  const parsers = columns.map(({ type, element, delimiter }) => {
    const parse = codecs.codecOf(type)?.decodeText;
    if (parse !== undefined || element === undefined) return parse;
    return (text: string) => readArray(text, codecs.codecOf(element)?.decodeText, delimiter);
  });
  const valueFormat = options.limit?.values ?? options.values;
  return texts.map((ofRow) => {
    const row = newRow(options);
    for (const [i, column] of columns.entries()) {
      const text = ofRow[i] ?? null, parse = parsers[i];
      const value = text === null || parse === undefined ? text : parse(text);
      setColumn(row, column.name, transform?.value ? transform.value(value, column) : value);
    }
    const made = transform?.row && !Array.isArray(row) ? transform.row(row) : row;
    return valueFormat?.correct?.(made, fields, (i) => ofRow[i]) ?? made;
  });
}
