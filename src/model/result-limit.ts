/**
 * Limits the size of a result while it arrives, for the HTTP API. A connector that cannot do this returns all rows.
 *
 * @module
 */

import type { Failure } from "./failure.ts";
import type { Executed } from "./outcome.ts";
import type { Field, Result, Row, ValueFormat } from "./result.ts";

/**
 * Gets each row of one result, with its size on the wire, and returns what the connector keeps in its place, if anything.
 * `decode(true)` may return {@link UnreadValue}s. If it throws a `Failure`, the connector cancels the statement.
 */
export type RowFilter = (bytes: number, decode: (isLazy: boolean) => Row) => Row | undefined;

/** The last row that a `RowFilter` returns of a result that is too large. */
export const TOO_MANY_ROWS: Row = {}, TOO_MANY_BYTES: Row = {};

/** The limit of a call's results. */
export interface ResultLimit {
  /** A connector applies the parts for which it knows the types. */
  readonly values?: ValueFormat | undefined;
  /** A larger row is never decoded, so the connector need not hold it. */
  readonly maxRowBytes: number;
  /** The server may stop after so many rows; 0: the statement has to run to its end. */
  readonly maxFetchRows: number;
  readonly maxRows: number;
  /** Called at the first row of each result, in each attempt. */
  open(fields: readonly Field[]): RowFilter;
  /** The failure for an HTTP response that is too large to parse. `executed` is what the connector knows. */
  refuse(executed: Executed, excess?: Row): Failure;
  /** The limit for one statement of a batch. */
  at(index: number): ResultLimit;
  /** The results will be stored with an idempotency key. Returns a check that throws if one is too large. */
  store(maxLength: number): (result: Result<unknown>) => void;
}

/** A large value in PostgreSQL's text format. Parsed, a document or an array can take twenty times the memory. */
export class UnreadValue {
  /** Valid only until the `RowFilter` returns. */
  readonly bytes: Uint8Array;
  readonly form: ValueForm;

  constructor(bytes: Uint8Array, form: ValueForm) {
    this.bytes = bytes;
    this.form = form;
  }
}

/** How to read an {@link UnreadValue}. */
export interface ValueForm {
  /** Whether the value, or each element of an array, is JSON. */
  readonly isDocument: boolean;
  /** Between the elements of an array; `undefined`: it is no array. */
  readonly delimiter: string | undefined;
  /** Parses any text of the column's type. */
  readonly parse: (text: string) => unknown;
}
