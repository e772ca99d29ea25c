/**
 * `lazy-values.ts` for connectors whose driver has made strings of the bytes.
 *
 * @module
 */

import { UnreadValue } from "../../../../../src/model/result-limit.ts";
import { delimiterOf, ELEMENT_TYPES, isJson } from "../type-oids.ts";

/** With the 1,664 columns that a row can have, shorter values come to less than 1 MB. */
const MIN_UNREAD_LENGTH = 512;

/** Parses a value, unless it is a large document or array. */
export function parseLazily(text: string, type: number, parse: (text: string) => unknown): unknown {
  const element = ELEMENT_TYPES.get(type), isDocument = isJson(element ?? type);
  if (text.length < MIN_UNREAD_LENGTH || (!isDocument && element === undefined)) return parse(text);
  const delimiter = element === undefined ? undefined : delimiterOf(element);
  return new UnreadValue(new TextEncoder().encode(text), { isDocument, delimiter, parse });
}

/** About the size of the DataRow message. */
export function rowBytes(values: readonly unknown[]): number {
  return values.reduce((sum: number, one) => {
    const value = one instanceof UnreadValue ? one.bytes : one;
    return sum + 4 + (typeof value === "string" || value instanceof Uint8Array ? value.length : 0);
  }, 7);
}
