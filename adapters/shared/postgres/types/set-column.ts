/**
 * Builds a row, as an object or an array.
 *
 * @module
 */

import type { Row } from "../../../../src/model/result.ts";
import type { DriverOptions } from "../../../../src/ports/connector.ts";

/** Creates an empty row: an array if the options request one, otherwise an object. */
export function newRow({ raw, rowMode }: DriverOptions): Row {
  return raw === true || rowMode === "array" ? [] as unknown as Row : {};
}

/** Adds a column to the row. The name `__proto__` needs `defineProperty`: an assignment would change the prototype. */
export function setColumn(row: Row, name: string, value: unknown): void {
  if (Array.isArray(row)) row.push(value);
  else if (name !== "__proto__") row[name] = value;
  else {
    const own = { value, enumerable: true, writable: true, configurable: true };
    Object.defineProperty(row, name, own);
  }
}
