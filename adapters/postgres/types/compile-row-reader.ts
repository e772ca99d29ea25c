/**
 * A function that reads rows of certain columns. In one loop for all statements the engine would look up each column's
 * name by its string; in a function of its own each assignment sees one name, and becomes a plain store.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Row } from "../../../src/model/result.ts";
import { valueLengthAt } from "../protocol/backend.ts";
import type { Codec } from "./codecs.ts";
import type { TypeMap } from "./type-map.ts";

/** Reads the row whose first value's length stands at `from`. */
export type RowReader = (bytes: Buffer, from: number, end: number) => Row;
type ValueReader = (bytes: Buffer, from: number, to: number) => unknown;
type Factory = (names: string[], readers: ValueReader[], at: typeof valueLengthAt) => RowReader;
type Column = { readonly name: string; readonly type: number; parser: Codec["decodeText"] };

/** int2, int4 and oid. */
const INTEGER_TYPES: readonly number[] = [21, 23, 26];
/** V8 keeps an object with more assigned properties in a hash table anyway. */
const MAX_COLUMNS = 128;
const MAX_FACTORIES = 512;
const [MINUS, ZERO] = [45, 48];

/** By the columns' names and types, for all connections: the engine optimizes each function once. */
const factories = new Map<string, Factory>();
let compiled = 0;
/** workerd, and Node with `--disallow-code-generation-from-strings`, compile nothing at run time. */
let mayCompile = true;

/** `undefined`: there can be none for these columns, or in this runtime. */
export function compileRowReader(
  columns: readonly Column[],
  types: TypeMap,
): RowReader | undefined {
  // As keys of an object the names are interned; with other strings V8 looks each store up.
  const names = columns.flatMap(({ name }) => Object.keys({ [name]: 0 }));
  if (!mayCompile || names.length > MAX_COLUMNS || names.includes("__proto__")) return undefined;
  const key = columns.map(({ name, type }) => `${type} ${name}`).join("\0");
  const factory = factories.get(key) ?? compile(columns.length);
  if (factory === undefined) return undefined;
  if (factories.size === MAX_FACTORIES) factories.clear();
  factories.set(key, factory);
  const readers = columns.map(({ type, parser }): ValueReader => {
    if (INTEGER_TYPES.includes(type) && types.isBuiltIn(type)) return readInteger;
    return parser === undefined ? readText : (bytes, from, to) => parser(readText(bytes, from, to));
  });
  return factory(names, readers, valueLengthAt);
}

/** Names are arguments, never source. The number keeps the engine from sharing one function among equal sources. */
function compile(count: number): Factory | undefined {
  const each = (line: (i: number) => string): string =>
    Array.from({ length: count }, (_, i) => line(i)).join("");
  const constants = each((i) => `const name${i} = names[${i}], read${i} = readers[${i}];`);
  const stores = each((i) =>
    `length = lengthAt(bytes, at, end); at += 4; row[name${i}] = length < 0 ? null : read${i}(bytes, at, at += length);`
  );
  const source = `"use strict"; ${constants}
    return function readRow${++compiled}(bytes, at, end) { const row = {}; let length; ${stores} return row; };`;
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- the source holds nothing but our own words and numbers
    return new Function("names", "readers", "lengthAt", source) as Factory;
  } catch {
    mayCompile = false;
    return undefined;
  }
}

/** `toString` spends a third of its time on its arguments, and then calls `utf8Slice`. */
export function readText(
  bytes: Buffer & { utf8Slice?(from: number, to: number): string },
  from: number,
  to: number,
): string {
  return bytes.utf8Slice?.(from, to) ?? bytes.toString("utf8", from, to);
}

function readInteger(bytes: Buffer, from: number, to: number): number {
  const isNegative = bytes[from] === MINUS;
  let value = 0;
  for (let at = isNegative ? from + 1 : from; at < to; at++) {
    value = value * 10 + ((bytes[at] ?? ZERO) - ZERO);
  }
  return isNegative ? -value : value;
}
