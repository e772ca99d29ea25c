/**
 * Validates the results and errors of a cell, the compare-and-set value behind a store. A cell may be user code, so
 * these checks keep invalid values out of the shared state, and passwords out of error messages.
 *
 * @module
 */

import { isHoldfastError, StoreError } from "../../../src/errors.ts";
import type { CellValue } from "./cell.ts";

/** Returns a holdfast error unchanged, and replaces any other error with a `StoreError` that omits its message. */
export function cellError(thrown: unknown, store: string): Error {
  if (isHoldfastError(thrown)) return thrown;
  return new StoreError(
    `The ${store} store failed. The cell's error is hidden, as it may contain a password: ` +
      "throw a `StoreError` to show a reason. Nothing is shared until it is back.",
  );
}

/** Returns the value, or throws a `StoreError` if it is invalid. A non-numeric `now` would corrupt the shared state. */
export function checkedValue(reading: CellValue, store: string): CellValue {
  const { text, mark, now } = reading as Partial<Record<keyof CellValue, unknown>>;
  if (text !== undefined && typeof text !== "string") throw invalidValueError(store, "text");
  if (typeof mark !== "string") throw invalidValueError(store, "mark");
  if (!Number.isFinite(now)) throw invalidValueError(store, "now");
  return reading;
}

function invalidValueError(store: string, field: keyof CellValue): StoreError {
  return new StoreError(
    `The ${store} store's cell returned a value whose \`${field}\` is invalid: \`text\` is a text or undefined, ` +
      "`mark` a text, `now` milliseconds since 1970.",
  );
}
