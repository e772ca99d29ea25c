/**
 * Converts parameter values to the form in which `pg` sends them.
 *
 * @module
 */

import type { BindConfig } from "pg";

/**
 * Returns the parameters as strings, bytes or nulls. Bytes are copied, because the caller may modify them before they
 * are sent. Lone surrogates, which UTF-8 cannot encode, become U+FFFD, as with `pg`.
 */
export function parametersOf({ values, valueMapper }: BindConfig): readonly unknown[] {
  const given: readonly unknown[] = values ?? [];
  // A loop is needed because `map` skips the holes of a sparse array.
  const written = new Array<unknown>(given.length);
  for (let i = 0; i < given.length; i++) {
    const value: unknown = valueMapper === undefined ? given[i] : valueMapper(given[i], i);
    if (typeof value === "string") written[i] = value.toWellFormed();
    else written[i] = value instanceof Uint8Array ? new Uint8Array(value) : value ?? null;
  }
  return written;
}
