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

/**
 * The engine inlines only a few calls for a row, so these types are read without one: the size of a value, and the expression
 * that reads it once `at` is behind it.
 */
const INLINE = {
  bool: [1, "bytes[at - 1] === 116"], // the text `t`
  int4: [4, "view.getInt32(at - 4)"],
  float8: [8, "view.getFloat64(at - 8)"],
} as const;
export type InlineType = keyof typeof INLINE;

/** The engine takes long to optimize a reader of very many columns (our choice). */
const MAX_READER_COLUMNS = 128;
/**
 * Elsewhere a constructor makes the rows. After a large result V8 would allocate a literal's objects in the old
 * generation (pretenuring), which takes up to 50 % more CPU time; and it makes a hash table of a literal with 128 properties.
 */
const usesLiterals = "Bun" in globalThis;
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
  return keys && compile(rowFunction("v", "", keys, (i) => `v[${i}]`)) as RowBuilder | undefined;
}

/** The same with code of its own for each column. `variant` tells lists of readers apart, so that each call sees one. */
export function compileRowReader(
  names: readonly string[],
  inline: readonly (InlineType | undefined)[],
  variant: readonly number[],
): RowReader | undefined {
  const keys = names.length <= MAX_READER_COLUMNS ? literalsOf(names) : undefined;
  if (keys === undefined) return undefined;
  const columns = inline.map(columnSource).join("");
  const body = `/* ${variant.join()} */ const view = viewOf(bytes); let n; ${columns}`;
  const source = rowFunction("bytes, at, end, readers", body, keys, (i) => `v${i}`);
  return compile(source) as RowReader | undefined;
}

function columnSource(type: InlineType | undefined, i: number): string {
  const [size, value] = type === undefined ? [] : INLINE[type];
  const inline = size === undefined
    ? ""
    : `if (n === ${size}) at += ${size}, v${i} = ${value}; else`;
  return `let v${i} = null;
    if ((at += 4) > end || (n = view.getInt32(at - 4)) > end - at) throw malformed();
    ${inline} if (n >= 0) v${i} = readers[${i}](bytes, at, at += n);
    else if (n < -1) throw malformed();`;
}

/** Source that returns a function, which runs `body` and then makes a plain object. */
function rowFunction(
  parameters: string,
  body: string,
  keys: readonly string[],
  valueAt: (i: number) => string,
): string {
  if (usesLiterals) {
    const members = keys.map((key, i) => `${key}: ${valueAt(i)}`);
    return `return (${parameters}) => {${body} return {${members.join()}}; };`;
  }
  const stores = keys.map((key, i) => `this[${key}] = ${valueAt(i)};`);
  // Debuggers and the engine's error messages show the constructor's name.
  return `const Row = function Object(${parameters}) {${body} ${stores.join("")}};
    Row.prototype = Object.prototype; return (${parameters}) => new Row(${parameters});`;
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
    const factory = new Function("malformed", "viewOf", `"use strict"; ${source}`) as (
      ...helpers: unknown[]
    ) => unknown;
    compiled.set(source, factory(malformed, viewOf));
  } catch {
    mayCompile = false;
  }
  return compiled.get(source);
}

/** The rows of a chunk share a view, which keeps the last buffer alive. One above this size holds a single row, and is not kept. */
const MAX_VIEWED_BYTES = 1_048_576;
let viewed: { readonly bytes: Buffer; readonly view: DataView } | undefined;

function viewOf(bytes: Buffer): DataView {
  if (viewed?.bytes === bytes) return viewed.view;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length <= MAX_VIEWED_BYTES) viewed = { bytes, view };
  return view;
}
