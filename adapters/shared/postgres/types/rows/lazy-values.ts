/**
 * Leaves large texts, documents and arrays unread, for a caller that converts them piece by piece.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { UnreadValue } from "../../../../../src/model/result-limit.ts";
import type { TypeMap } from "../type-map.ts";
import { delimiterOf, ELEMENT_TYPES, JSON_TYPE, JSONB } from "../type-oids.ts";
import { beginRow, readString } from "./strings.ts";
import type { ValueReader } from "./text-format.ts";
import { MIN_UNREAD_BYTES } from "../limits.ts";

/** Wraps a column's reader. A type with a parser of the user's is always read. */
export function lazyReader(type: number, types: TypeMap, read: ValueReader): ValueReader {
  const isText = read === readString;
  const own = types.ownTypes.resolve(type);
  const element = isText ? undefined : ELEMENT_TYPES.get(type) ?? own.element;
  const isDocument = !isText && [JSON_TYPE, JSONB].includes(element ?? type);
  const isBuiltIn = types.isBuiltIn(type) && types.isBuiltIn(element ?? type);
  if (!isText && !(isBuiltIn && (isDocument || element !== undefined))) return read;
  const delimiter = element === undefined ? undefined : own.delimiter ?? delimiterOf(element);
  const parse = (text: string): unknown => {
    const bytes = Buffer.from(text);
    beginRow(bytes.length);
    return read(bytes, 0, bytes.length);
  };
  return (bytes, from, to) =>
    to - from < MIN_UNREAD_BYTES
      ? read(bytes, from, to)
      : new UnreadValue(bytes.subarray(from, to), { isDocument, delimiter, parse });
}
