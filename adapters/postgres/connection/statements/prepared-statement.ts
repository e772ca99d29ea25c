/**
 * A statement that the server has described, and its Bind message.
 *
 * postgres.js runs a statement the first time and reports its parameter types and columns. From then on its work for each
 * call (a promise subclass, a microtask, four buffers, a timer phase) is left out: half of the client's CPU per query.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Field } from "../../../../src/model/result.ts";
import type { Serializers } from "../../types/array-types.ts";
import { textFor } from "../../types/parameter-text.ts";
import { BYTEA } from "../../types/type-oids.ts";
import type { RowReader } from "./row-reader.ts";
import { MessageBuffer } from "../write-buffer.ts";

/** One column, as postgres.js describes it. */
export interface StatementColumn {
  readonly name: string;
  readonly type: number;
  /** The number of the table it is one of, and its own in there; 0: of none. */
  readonly table?: number;
  readonly number?: number;
  readonly size?: number;
  readonly modifier?: number;
  readonly parser?: ((text: string) => unknown) | undefined;
}

/** What is known of a statement. */
export interface PreparedStatement {
  /** The types the parameters' values suggested when it was parsed: another mix is another plan. */
  readonly hints: readonly number[];
  /** What it is prepared as; empty: it is not. */
  readonly name: string;
  /** The parameters' types as the server settled them. */
  readonly types: readonly number[];
  readonly columns: readonly StatementColumn[];
  readonly fields: readonly Field[];
  /** The numbers of the parameters that are all a column gets, where bytes are among them (`column-values.ts`). */
  readonly columnValues?: ReadonlySet<number>;
  /** Types among the columns of which the server has to be asked before a row can be read. */
  readonly newTypes?: readonly number[] | undefined;
  /** Made for `columns` when the statement is prepared; whatever replaces `columns` replaces this as well. */
  readonly readRow?: RowReader | undefined;
}

/** A value is so foreign that only postgres.js knows what to do with it. */
export const FOREIGN = -1;

/**
 * The type a value suggests, 0 where the server is to decide; the same choice as postgres.js makes,
 * but for arrays, which it takes for their first element.
 */
export function hint(value: unknown): number {
  if (typeof value === "boolean") return 16;
  // Beyond 64 bits it can only be a numeric.
  if (typeof value === "bigint") return BigInt.asIntN(64, value) === value ? 20 : 0;
  if (typeof value !== "object" || value === null || Array.isArray(value)) return 0;
  if (value instanceof Date) return 1184;
  if (value instanceof Uint8Array) return 17;
  // postgres.js's own wrappers (`sql.json(…)`, fragments) all have a `then`.
  return "then" in value ? FOREIGN : 0;
}

/** Whether the plan was made for such parameters. */
export function fits(plan: PreparedStatement, params: readonly unknown[]): boolean {
  if (plan.hints.length !== params.length) return false;
  for (let i = 0; i < params.length; i++) {
    if (hint(params[i]) !== plan.hints[i]) return false;
  }
  return true;
}

/** No portal name, no row limit, then Sync: what follows every Bind. */
const EXECUTE_AND_SYNC = Buffer.from([69, 0, 0, 0, 9, 0, 0, 0, 0, 0, 83, 0, 0, 0, 4]);
/** Up to here three bytes per character are set aside; beyond, the length is counted first. */
const COUNT_FROM = 512;
/** Of a number below 2³¹. */
const MAX_DIGITS = 10;

/** How parameters are written. */
export interface Writing {
  readonly serializers: Serializers;
  /** Bytes for a `bytea` go as they are: as text they would be twice as long. Not where the caller writes them his way. */
  readonly sendsBytes: boolean;
  /** The integer types without a custom serializer: a number's digits are written without making a string of them. */
  readonly integerTypes: readonly number[];
}

/** Formats of a parameter (PostgreSQL manual, "Bind"): text, and what bytes are as they are. */
const [TEXT, BINARY] = [0, 1];

/** A statement with the values of its parameters. `raw`: texts go as they are, whatever their type. */
export interface BoundStatement {
  readonly plan: PreparedStatement;
  readonly params: readonly unknown[];
  readonly raw: boolean;
}

/** A parameter's value, ready for the message. */
type Written = string | number | Uint8Array | null;

let scratch: MessageBuffer | undefined;

/** As `encodeInto`, for a caller that puts other messages around it. */
export function encode(
  plan: PreparedStatement,
  params: readonly unknown[],
  writing: Writing,
  raw = false,
): Buffer {
  scratch ??= new MessageBuffer();
  encodeInto(scratch, { plan, params, raw }, writing);
  return scratch.take();
}

/**
 * Appends Bind, Execute and Sync. Throws what a serializer throws, and a `TypeError` for `undefined`, which PostgreSQL
 * has no word for; nothing is appended then.
 */
export function encodeInto(
  out: MessageBuffer,
  { plan, params, raw }: BoundStatement,
  { serializers, sendsBytes, integerTypes }: Writing,
): void {
  const count = params.length;
  const written = new Array<Written>(count);
  let hasBytes = false;
  // Type, length, portal's end, name and its end, number of formats, of parameters, of result formats; each
  // parameter's format and length.
  let size = 1 + 4 + 1 + plan.name.length + 1 + 2 + 2 + 2 + 6 * count + EXECUTE_AND_SYNC.length;
  for (let i = 0; i < count; i++) {
    const value = params[i];
    const type = plan.types[i] ?? 0;
    if (isSmallNatural(value) && integerTypes.includes(type)) {
      written[i] = value;
      size += MAX_DIGITS;
      continue;
    }
    if (type === BYTEA && value instanceof Uint8Array && sendsBytes) {
      written[i] = value;
      size += value.length;
      hasBytes = true;
      continue;
    }
    const isText = raw && typeof value === "string";
    const text = written[i] = isText ? value : textOf(value, type, serializers);
    if (text !== null) {
      size += text.length < COUNT_FROM ? text.length * 3 : Buffer.byteLength(text);
    }
  }
  out.reserve(size);
  const { bytes, end: start } = out;
  bytes[start] = 66; // B
  bytes[start + 5] = 0;
  let at = putText(bytes, start + 6, plan.name);
  bytes[at++] = 0;
  at = putInt16(bytes, at, hasBytes ? count : 0);
  if (hasBytes) {
    for (const value of written) {
      at = putInt16(bytes, at, value instanceof Uint8Array ? BINARY : TEXT);
    }
  }
  at = putInt16(bytes, at, count);
  for (const value of written) at = putValue(bytes, at, value);
  at = putInt16(bytes, at, 0);
  putInt32(bytes, start + 1, at - start - 1);
  bytes.set(EXECUTE_AND_SYNC, at);
  out.end = at + EXECUTE_AND_SYNC.length;
}

/** The end of a Parse's text, no declared types, then Describe of the unnamed statement. */
const UNTYPED_AND_DESCRIBE = Buffer.from([0, 0, 0, 68, 0, 0, 0, 6, 83, 0]);

/** Appends Parse and Describe of the unnamed statement, and leaves the types of its parameters to the server. */
export function encodeParseInto(out: MessageBuffer, text: string): void {
  const most = text.length < COUNT_FROM ? text.length * 3 : Buffer.byteLength(text);
  out.reserve(6 + most + UNTYPED_AND_DESCRIBE.length);
  const { bytes, end: start } = out;
  bytes[start] = 80; // P
  bytes[start + 5] = 0;
  const at = putText(bytes, start + 6, text);
  putInt32(bytes, start + 1, at + 3 - start - 1);
  bytes.set(UNTYPED_AND_DESCRIBE, at);
  out.end = at + UNTYPED_AND_DESCRIBE.length;
}

function isSmallNatural(value: unknown): value is number {
  return typeof value === "number" && value > 0 && (value | 0) === value;
}

/** This and the four below return where the next byte goes. */
function putValue(bytes: Buffer, at: number, value: Written): number {
  if (value === null) return putInt32(bytes, at, -1);
  const from = at + 4;
  let to: number;
  if (typeof value === "number") to = putDigits(bytes, from, value);
  else if (typeof value === "string") to = putText(bytes, from, value);
  else {
    bytes.set(value, from);
    to = from + value.length;
  }
  putInt32(bytes, at, to - from);
  return to;
}

function putDigits(bytes: Buffer, at: number, value: number): number {
  let end = at;
  for (let rest = value; rest > 0; rest = rest / 10 | 0) end++;
  for (let rest = value, to = end; rest > 0; rest = rest / 10 | 0) bytes[--to] = 48 + rest % 10;
  return end;
}

/** Up to this length a loop over ASCII is faster than a call into the runtime. */
const SHORT_TEXT = 40;

function putText(bytes: Buffer, at: number, text: string): number {
  if (text.length <= SHORT_TEXT) {
    let all = 0;
    for (let i = 0; i < text.length; i++) all |= bytes[at + i] = text.charCodeAt(i);
    if (all < 128) return at + text.length;
  }
  return at + bytes.write(text, at, "utf8");
}

function putInt32(bytes: Buffer, at: number, value: number): number {
  return putInt16(bytes, putInt16(bytes, at, value >> 16), value);
}

function putInt16(bytes: Buffer, at: number, value: number): number {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
  return at + 2;
}

function textOf(value: unknown, type: number, serializers: Serializers): string | null {
  if (value === null) return null;
  if (value === undefined) throw new TypeError("Undefined values are not allowed");
  const text = textFor(value, type, serializers);
  // What has no text of its own (a symbol, an object without a prototype) throws here.
  return typeof text === "string" ? text : `${text as string}`;
}
