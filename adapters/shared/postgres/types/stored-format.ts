/**
 * What is stored beside the texts of rows, for an idempotency key.
 *
 * @module
 */

import type { Field } from "../../../../src/model/result.ts";
import type { OutputSettings } from "./date-styles.ts";
import { type TimeZone, timeZoneOf } from "./time-zone.ts";
import { zoneOfOption } from "./timestamp-zone.ts";
import type { TransformColumn } from "./transform.ts";

/** What the session and the catalog said about the texts. It is stored, so fields may only be added. */
export interface TextFormat {
  readonly dateStyle: string | undefined;
  /** Empty or absent if it was not known. */
  readonly timeZone: string | undefined;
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
    timeZone: timeZone.name,
    columns: columns.map(({ name, type, table, number }) => {
      const { element, delimiter } = arrayOf(type) ?? {};
      return { name, type, table, number, ...element !== undefined && { element, delimiter } };
    }),
  };
}

/** The columns of a connector that knows no more than their names and types. */
export function plainColumns(fields: readonly Field[]): TextFormat["columns"] {
  return fields.map(({ name, type }) => ({ name, type, table: 0, number: 0 }));
}

/** The zone of the stored `timestamp`s. Where none was stored, the first call has read them in the zone of its process. */
export function storedZone(format: unknown): TimeZone {
  const name = (format as TextFormat | undefined)?.timeZone;
  return name ? timeZoneOf(name) : zoneOfOption("local");
}
