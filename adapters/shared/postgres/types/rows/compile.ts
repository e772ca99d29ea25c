/**
 * Generates a row constructor for each list of column names. A generic loop looks up every property by name, whereas
 * generated code has a constant object shape.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Row } from "../../../../../src/model/result.ts";
import { TextCache } from "../../../../../src/model/text-cache.ts";
import { malformed } from "../../protocol/backend.ts";
import type { ValueReader } from "./text-format.ts";
import { MAX_READER_COLUMNS, MAX_VIEWED_BYTES } from "../limits.ts";

/** Builds a row from its values. */
export type RowBuilder = (values: readonly unknown[]) => Row;
/** Decodes a row. `from` is the offset of the first value's length. */
export type RowReader = (
  bytes: Buffer,
  from: number,
  end: number,
  readers: readonly ValueReader[],
) => Row;

/** Compiled functions by source code. All connections share them, so the engine optimizes each only once. */
const compiled = /* @__PURE__ */ new TextCache<unknown>();
/**
 * Becomes false once `new Function` throws, as in workerd and in Node with `--disallow-code-generation-from-strings`.
 */
let mayCompile = true;

/** Returns `undefined` if a name is unsafe, or the runtime forbids code generation. */
export function compileRowBuilder(names: readonly string[]): RowBuilder | undefined {
  const keys = literalsOf(names);
  return keys && compile(rowFunction("v", "", keys, (i) => `v[${i}]`)) as RowBuilder | undefined;
}

/**
 * Compiles a function that decodes the columns and builds the row. `variant` identifies the column types and formats.
 * It is written into the source, which is the cache key, so that different types get separate functions and the calls
 * to `readers` stay monomorphic.
 */
export function compileRowReader(
  names: readonly string[],
  binaryFloats: readonly boolean[],
  variant: readonly number[],
): RowReader | undefined {
  const keys = names.length <= MAX_READER_COLUMNS ? literalsOf(names) : undefined;
  if (!keys) return undefined;
  const columns = binaryFloats.map(columnSource).join("");
  const body = `/* ${variant.join()} */ const view = viewOf(bytes); let n; ${columns}`;
  const source = rowFunction("bytes, at, end, readers", body, keys, (i) => `v${i}`);
  return compile(source) as RowReader | undefined;
}

/** A binary float8 is read in place, which saves a call and a copy of its bytes. */
function columnSource(isBinaryFloat: boolean, i: number): string {
  const inline = isBinaryFloat ? `if (n === 8) v${i} = view.getFloat64(at), at += 8; else` : "";
  return `let v${i} = null;
    if ((at += 4) > end || (n = view.getInt32(at - 4)) > end - at) throw malformed();
    ${inline} if (n >= 0) v${i} = readers[${i}](bytes, at, at += n);
    else if (n < -1) throw malformed();`;
}

/**
 * Generates source code that returns a function. That function runs `body` and then creates the row with a constructor.
 * After a large result, V8 would allocate an object literal in the old generation (pretenuring), at up to 50 % more CPU
 * time. V8 also turns a literal with 128 properties into a hash table.
 */
function rowFunction(
  parameters: string,
  body: string,
  keys: readonly string[],
  valueAt: (i: number) => string,
): string {
  const stores = keys.map((key, i) => `this[${key}] = ${valueAt(i)};`);
  // The constructor is named `Object`, so that debuggers and error messages show rows as plain objects.
  return `const Row = function Object(${parameters}) {${body} ${stores.join("")}};
    Row.prototype = Object.prototype; return (${parameters}) => new Row(${parameters});`;
}

/** Quotes the names for source code. Every JSON string is a valid JavaScript string literal (ECMAScript 2019). */
function literalsOf(names: readonly string[]): string[] | undefined {
  // The `transform` option may have returned a name that is not a string.
  const arePlain = names.every((name) => typeof name === "string" && name !== "__proto__");
  return mayCompile && arePlain ? names.map((name) => JSON.stringify(name)) : undefined;
}

function compile(source: string): unknown {
  let made = compiled.get(source);
  if (made !== undefined) return made;
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- only fixed code, numbers and string literals
    const factory = new Function("malformed", "viewOf", `"use strict"; ${source}`) as (
      ...helpers: unknown[]
    ) => unknown;
    made = factory(malformed, viewOf);
    compiled.set(source, made);
  } catch {
    mayCompile = false;
  }
  return made;
}

let viewed: { readonly bytes: Buffer; readonly view: DataView } | undefined;

function viewOf(bytes: Buffer): DataView {
  if (viewed?.bytes === bytes) return viewed.view;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length <= MAX_VIEWED_BYTES) viewed = { bytes, view };
  return view;
}
