/**
 * The database's texts of parsed rows. An idempotency key stores them if a parser returns objects of a class.
 *
 * @module
 */

import type { Field, RawRow } from "./result.ts";

/** @internal What a connector has made one row of. */
export interface RowTexts {
  readonly texts: RawRow;
  /** What else the connector needs to parse the texts in another process, as plain data. */
  readonly format?: (() => unknown) | undefined;
}

/** @internal The rows of one result, as they are stored. */
export interface StoredRows {
  readonly fields: readonly Field[];
  readonly texts: readonly RawRow[];
  /** Absent if another connector of the same dialect has stored them, which needs none. */
  readonly format: unknown;
}
