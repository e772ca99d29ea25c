/**
 * Parses the texts of rows that were stored with an idempotency key, without a connection.
 *
 * @module
 */

import type { Field, Row } from "../../../../src/model/result.ts";
import type { StoredRows } from "../../../../src/model/row-texts.ts";
import type { DriverOptions } from "../../../../src/ports/connector.ts";
import { readArray } from "./arrays.ts";
import type { OutputSettings } from "./date-styles.ts";
import { newRow, setColumn } from "./set-column.ts";
import type { TimestampZone } from "./timestamp-zone.ts";
import type { Transform, TransformColumn } from "./transform.ts";
import { type CustomType, TypeMap } from "./type-map.ts";

/** What the session and the catalog said about the texts. It is stored, so fields may only be added. */
export interface TextFormat extends OutputSettings {
  readonly columns: readonly ColumnFormat[];
}

interface ColumnFormat extends TransformColumn {
  /** Set if the column was read as an array of a user-defined type. */
  readonly element?: number | undefined;
  readonly delimiter?: string | undefined;
}

/** The format of a result's texts. `arrayOf` says whether a type was read as such an array. */
export function formatOf(
  columns: readonly TransformColumn[],
  { dateStyle, timeZone }: OutputSettings,
  arrayOf: (type: number) => Pick<ColumnFormat, "element" | "delimiter"> | undefined,
): TextFormat {
  return {
    dateStyle,
    timeZone,
    columns: columns.map(({ name, type, table, number }) => {
      const { element, delimiter } = arrayOf(type) ?? {};
      return { name, type, table, number, ...element !== undefined && { element, delimiter } };
    }),
  };
}

/** A connector's options that shape values. */
interface Parsers {
  readonly types?: Readonly<Record<string, CustomType>> | undefined;
  readonly timestamp?: TimestampZone | undefined;
  /** The stored names of the columns are transformed already. */
  readonly transform?: Pick<Transform, "value" | "row"> | undefined;
}

/** The rows, as the connector with these options has returned them. Parsers and transforms may throw. */
export function parseStoredRows(
  { types = {}, timestamp, transform }: Parsers,
  { fields, texts, format }: StoredRows,
  options: DriverOptions,
): Row[] {
  const { columns, ...settings } = format as TextFormat | undefined ?? defaultFormat(fields); // as `formatOf` made it
  const codecs = new TypeMap(types, settings, timestamp);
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

function defaultFormat(fields: readonly Field[]): TextFormat {
  const columns = fields.map(({ name, type }) => ({ name, type, table: 0, number: 0 }));
  return { dateStyle: undefined, timeZone: undefined, columns };
}
