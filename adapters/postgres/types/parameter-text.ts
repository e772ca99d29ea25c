/**
 * Parameters as text, which is how all of them are sent.
 *
 * @module
 */

import { writeArray } from "./arrays.ts";
import type { Serializers } from "./array-types.ts";
import { BYTEA, isOwnType } from "./type-oids.ts";
import { bytesIn, textOfBytes, valueText } from "./value-text.ts";

/** For a type that is not known: an array is never JSON's, and bytes are for a `bytea`. */
export function parameterText(value: unknown): string {
  return Array.isArray(value) ? writeArray(value) : valueText(value);
}

/** For one of PostgreSQL's own types but `bytea`: bytes are the text itself. */
export function knownText(value: unknown): string {
  if (Array.isArray(value)) return writeArray(value, knownText);
  const bytes = bytesIn(value);
  return bytes === undefined ? valueText(value) : textOfBytes(bytes);
}

/** point, lseg, path, box, polygon, line, circle: their numbers may be given as an array. */
const GEOMETRIC: ReadonlySet<number> = new Set([600, 601, 602, 603, 604, 628, 718]);

/** For this type, by its own way of writing where it has one. Throws what that throws. */
export function textFor(value: unknown, type: number, serializers: Serializers): unknown {
  const serialize = serializers[type];
  // A domain may well be one over bytea.
  if (isOwnType(type)) return (serialize ?? parameterText)(value);
  const bytes = typeof value === "object" ? bytesIn(value) : undefined;
  if (type === BYTEA) return serialize?.(bytes ?? value) ?? parameterText(value);
  if (bytes !== undefined) return textOfBytes(bytes);
  if (serialize !== undefined) return serialize(value);
  return Array.isArray(value) && GEOMETRIC.has(type) ? String(value) : knownText(value);
}
