/**
 * Functions that make rows with certain names. In one loop for all statements the engine looks up each name by its
 * string; in a function of its own the row's shape is a constant.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Row } from "../../../../src/model/result.ts";
import { malformed } from "../../protocol/backend.ts";
import type { ValueReader } from "./text-format.ts";

/** Makes a row of its values. */
export type RowBuilder = (values: readonly unknown[]) => Row;
/** Reads the row whose first value's length stands at `from`. */
export type RowReader = (
  bytes: Buffer,
  from: number,
  end: number,
  readers: readonly ValueReader[],
) => Row;

/** The engine takes long to optimize a reader of more columns, and inlines few of its calls. */
const MAX_READER_COLUMNS = 32;
/** V8 makes a hash table of an object literal with more properties, but not of what a constructor fills. */
const MAX_LITERAL_COLUMNS = 127;
/** Most characters in the sources that are remembered; then all are forgotten. */
const MAX_SOURCE_LENGTH = 1_048_576;

/** By their source, for all connections: the engine optimizes each function once. */
const compiled = new Map<string, unknown>();
let sourceLength = 0;
/** workerd, and Node with `--disallow-code-generation-from-strings`, compile nothing at run time. */
let mayCompile = true;

/** `undefined`: there can be none for these names, or in this runtime. */
export function compileRowBuilder(names: readonly string[]): RowBuilder | undefined {
  const keys = literalsOf(names);
  return keys && compile(
    keys.length <= MAX_LITERAL_COLUMNS
      ? `return (v) => ({${keys.map((key, i) => `${key}: v[${i}]`).join()}});`
      : `function Row(v) {${keys.map((key, i) => `this[${key}] = v[${i}];`).join("")}}
      Row.prototype = Object.prototype; return (v) => new Row(v);`,
  ) as RowBuilder | undefined;
}

/** The same with a call of its own for each column's reader. `variant` tells lists of readers apart, so that each call sees one. */
export function compileRowReader(
  names: readonly string[],
  variant: readonly number[],
): RowReader | undefined {
  const keys = names.length <= MAX_READER_COLUMNS ? literalsOf(names) : undefined;
  if (keys === undefined) return undefined;
  const reads = keys.map((_, i) =>
    `n = b[at] << 24 | b[at + 1] << 16 | b[at + 2] << 8 | b[at + 3]; at += 4;
    if (n < -1 || n > end - at) throw malformed();
    const v${i} = n < 0 ? null : readers[${i}](b, at, at += n);`
  );
  return compile(`/* ${variant.join()} */ return (b, at, end, readers) => { let n; ${reads.join("")}
    if (at > end) throw malformed();
    return {${keys.map((key, i) => `${key}: v${i}`).join()}}; };`) as RowReader | undefined;
}

/** JSON's string is a string literal of JavaScript, whatever it holds (ECMAScript 2019). */
function literalsOf(names: readonly string[]): string[] | undefined {
  // A transform may return anything for a name.
  const arePlain = names.every((name) => typeof name === "string" && name !== "__proto__");
  return mayCompile && arePlain ? names.map((name) => JSON.stringify(name)) : undefined;
}

function compile(source: string): unknown {
  if (compiled.has(source)) return compiled.get(source);
  if ((sourceLength += source.length) > MAX_SOURCE_LENGTH) {
    compiled.clear();
    sourceLength = source.length;
  }
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- our own words, numbers, and string literals
    const factory = new Function("malformed", `"use strict"; ${source}`) as (
      fail: unknown,
    ) => unknown;
    compiled.set(source, factory(malformed));
  } catch {
    mayCompile = false;
  }
  return compiled.get(source);
}
