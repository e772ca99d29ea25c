/**
 * How the arrays of PostgreSQL's own types are read and written.
 *
 * @module
 */

import { readArray, writeArray } from "./arrays.ts";
import { knownText } from "./parameter-text.ts";
import { delimiterOf, ELEMENT_TYPES } from "./type-oids.ts";

/** Text → value and value → text, by type number; postgres.js keeps such tables. */
export type Parsers = Readonly<Record<number, ((text: string) => unknown) | undefined>>;
export type Serializers = Readonly<Record<number, ((value: unknown) => unknown) | undefined>>;

/** One entry of postgres.js's `types` option. */
export interface TypeEntry {
  readonly to: number;
  readonly from: number[];
  readonly serialize: (value: unknown) => unknown;
  readonly parse: (text: string) => unknown;
}

/** Entries for all of them, or for those of some elements, over the elements' own ways of reading and writing. */
export function arrayTypes(
  parsers: Parsers,
  serializers: Serializers,
  elements?: ReadonlySet<number>,
): Record<string, TypeEntry> {
  const types: Record<string, TypeEntry> = {};
  for (const [array, element] of ELEMENT_TYPES) {
    if (elements?.has(element) === false) continue;
    const parse = parsers[element];
    const serialize = serializers[element] ?? knownText;
    const delimiter = delimiterOf(element);
    types[`array${array}`] = {
      to: array,
      from: [array],
      parse: (text) => readArray(text, parse, delimiter),
      serialize: (value) => Array.isArray(value) ? writeArray(value, serialize, delimiter) : value,
    };
  }
  return types;
}
