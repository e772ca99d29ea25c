/**
 * One parameter that holds all values of a column of a bulk insert.
 *
 * A connector to PostgreSQL writes it as a JSON array, with the text that each value would have as a parameter of its own,
 * or `null`. A text that it would declare as `timestamptz` stands in an array of one. For a connector that encodes by type,
 * the parameter before it has the column's type.
 *
 * @module
 */

/** An array, so that checks of parameters see the values. Its mark survives a structured clone, and JSON cannot hold it. */
export type PackedColumn = readonly [mark: ReadonlySet<string>, values: readonly unknown[]];

const MARK = "holdfast.packedColumn";

/** Packs the values of a column. */
export function packColumn(values: readonly unknown[]): PackedColumn {
  return [new Set([MARK]), values];
}

/** Whether a parameter was made by {@link packColumn}. */
export function isPackedColumn(value: unknown): value is PackedColumn {
  return Array.isArray(value) && value[0] instanceof Set && value[0].has(MARK);
}
