/**
 * Reads the values out of a DataRow (PostgreSQL manual, "Message Formats").
 *
 * A prepared statement gets a function made for its columns. In one loop for all statements the engine would look up each
 * column's name by its string; in a function of its own each assignment sees one name, and becomes a plain store.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Row } from "../../../../src/model/result.ts";
import { setColumn } from "../../types/set-column.ts";
import { int32At } from "../../protocol/frames.ts";
import type { StatementColumn } from "./prepared-statement.ts";

/** Reads the row whose first value's length stands at `from`. */
export type RowReader = (bytes: Buffer, from: number) => Row;
type ValueReader = (bytes: Buffer, from: number, to: number) => unknown;
type ReaderFactory = (
  names: readonly string[],
  readers: readonly ValueReader[],
  lengthAt: typeof int32At,
) => RowReader;

/** int2, int4 and oid: postgres.js reads them as numbers. */
export const INTEGER_TYPES: readonly number[] = [21, 23, 26];
/** V8 keeps an object with more assigned properties in a hash table anyway. */
const MAX_COLUMNS = 128;
const MAX_FACTORIES = 512;
const [MINUS, ZERO] = [45, 48];

/** By the columns' names and types, for all connections: the engine optimizes each function once. */
const factories = new Map<string, ReaderFactory>();
let compiled = 0;
/** workerd, and Node with `--disallow-code-generation-from-strings`, compile nothing at run time. */
let mayCompile = true;

/** The reader for these columns. `integerTypes`: those of `INTEGER_TYPES` for which the caller has no parser. */
export function rowReaderFor(
  columns: readonly StatementColumn[],
  integerTypes: readonly number[],
): RowReader {
  const names = columns.map(({ name }) => name);
  const isUsual = names.length <= MAX_COLUMNS && !names.includes("__proto__");
  const factory = isUsual && mayCompile ? factoryFor(columns) : undefined;
  if (factory === undefined) return (bytes, from) => readValues(columns, bytes, from);
  const readers = columns.map(({ type, parser }): ValueReader => {
    if (integerTypes.includes(type)) return readInteger;
    return parser === undefined ? readText : (bytes, from, to) => parser(readText(bytes, from, to));
  });
  return factory(names, readers, int32At);
}

function factoryFor(columns: readonly StatementColumn[]): ReaderFactory | undefined {
  const key = columns.map(({ name, type }) => `${type} ${name}`).join("\0");
  let factory = factories.get(key);
  if (factory !== undefined) return factory;
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- the source holds nothing but our own words and numbers
    factory = new Function(
      "names",
      "readers",
      "lengthAt",
      sourceFor(columns.length),
    ) as ReaderFactory;
  } catch {
    mayCompile = false;
    return undefined;
  }
  if (factories.size === MAX_FACTORIES) factories.clear();
  factories.set(key, factory);
  return factory;
}

/** Names are arguments, never source. The number keeps the engine from sharing one function among equal sources. */
function sourceFor(count: number): string {
  const each = (line: (i: number) => string): string =>
    Array.from({ length: count }, (_, i) => line(i)).join("");
  return `"use strict";${each((i) => `const name${i} = names[${i}], read${i} = readers[${i}];`)}
    return function readRow${++compiled}(bytes, at) { const row = {}; let length; ${
    each((i) =>
      `length = lengthAt(bytes, at); at += 4; row[name${i}] = length < 0 ? null : read${i}(bytes, at, at += length);`
    )
  } return row; };`;
}

/** Reads a row of any columns. */
export function readValues(columns: readonly StatementColumn[], bytes: Buffer, from: number): Row {
  const row: Row = {};
  let at = from;
  for (const { name, parser } of columns) {
    const length = int32At(bytes, at);
    at += 4;
    const text = length < 0 ? null : readText(bytes, at, at += length);
    setColumn(row, name, text === null || parser === undefined ? text : parser(text));
  }
  return row;
}

/** Reads a row as the texts that the server wrote. */
export function readTexts(count: number, bytes: Buffer, from: number): (string | null)[] {
  const texts = new Array<string | null>(count);
  for (let i = 0, at = from; i < count; i++) {
    const length = int32At(bytes, at);
    at += 4;
    texts[i] = length < 0 ? null : readText(bytes, at, at += length);
  }
  return texts;
}

function readText(bytes: Buffer, from: number, to: number): string {
  return bytes.toString("utf8", from, to);
}

function readInteger(bytes: Buffer, from: number, to: number): number {
  const isNegative = bytes[from] === MINUS;
  let value = 0;
  for (let at = isNegative ? from + 1 : from; at < to; at++) {
    value = value * 10 + ((bytes[at] ?? ZERO) - ZERO);
  }
  return isNegative ? -value : value;
}
