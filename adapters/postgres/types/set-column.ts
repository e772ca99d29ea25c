/**
 * How a row is filled.
 *
 * @module
 */

import type { Row, RowMode } from "../../../src/model/result.ts";

/** An empty row. A caller that asks for arrays knows that it gets them. */
export function newRow(rowMode: RowMode | undefined): Row {
  return rowMode === "array" ? [] as unknown as Row : {};
}

/** Adds the next column. One may be called `__proto__`: assigning to that would change what the row is. */
export function setColumn(row: Row, name: string, value: unknown): void {
  if (Array.isArray(row)) row.push(value);
  else if (name !== "__proto__") row[name] = value;
  else {
    const own = { value, enumerable: true, writable: true, configurable: true };
    Object.defineProperty(row, name, own);
  }
}
