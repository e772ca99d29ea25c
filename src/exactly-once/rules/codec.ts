/**
 * Serialization of the results that are stored with idempotency keys: JSON, with tags for the types
 * that JSON lacks.
 *
 * @module
 */

import { countOf, withCount } from "../../model/result.ts";
import type { StoredRows } from "../../model/row-texts.ts";
import { ExactNumber } from "../../model/values/exact-number.ts";
import { hexOf } from "../../model/values/spelling.ts";
import { hasDateTag } from "../../model/values/parameter-rule.ts";
import { temporalName } from "../../model/values/temporal.ts";
import type { Runtime } from "../../ports/runtime.ts";

/** A deeper value has a circular reference, or is not worth storing (our choice). */
const MAX_DEPTH = 100;

type Json = null | boolean | number | string | Json[] | { readonly [key: string]: Json };

/** The value cannot be stored. The message names the place in it and what stands there. */
export class Unkeepable extends Error {}

/** Stored texts cannot be parsed: the connector has no parsers, one has thrown, or the runtime lacks Temporal. */
export class Unparsable extends Error {}

/** The value as text. Throws an {@link Unkeepable}. */
export function encode(value: unknown): string {
  return JSON.stringify(toJson(value, "value", 0));
}

/** A result as text, with the database's texts in place of its rows. */
export function encodeTexts(result: object, rows: StoredRows): string {
  return JSON.stringify(tagged("texts", toJson([result, rows], "value", 0)));
}

/**
 * Whether `decode` would give the value back with all its classes, in every release and runtime. Of a subclass of `Date` it
 * makes a `Date`, and a Temporal value needs a runtime that has Temporal.
 */
export function isPlain(value: unknown, depth = 0): boolean {
  if (typeof value === "function" || typeof value === "symbol" || depth > MAX_DEPTH) return false;
  if (typeof value !== "object" || value === null || value instanceof ExactNumber) return true;
  const prototypes = prototypesOf(value);
  if (isDate(value)) return prototypes === 2;
  if (value instanceof Uint8Array) return prototypes === ("readUInt8" in value ? 4 : 3);
  return prototypes <= (Array.isArray(value) ? 2 : 1) &&
    Object.values(value).every((one) => isPlain(one, depth + 1));
}

/** They are counted, because those of another realm are other objects. */
function prototypesOf(value: object): number {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null ? 0 : 1 + prototypesOf(prototype);
}

/** How the runtime makes objects whose types this code does not know. */
export interface Makers {
  /** From milliseconds since 1970. */
  readonly dateOf: (epochMs: number) => unknown;
  readonly temporalOf?: Runtime["temporalOf"];
  readonly bufferOf: (bytes: Uint8Array) => Uint8Array;
  /** Absent: no connector of the client parses stored texts. */
  readonly rowsOf?: ((rows: StoredRows) => unknown[]) | undefined;
}

/** The value of a text that `encode` made. */
export function decode(text: string, makers: Makers): unknown {
  return fromJson(JSON.parse(text) as Json, makers);
}

function toJson(value: unknown, path: string, depth: number): Json {
  if (depth > MAX_DEPTH) throw new Unkeepable(`${path} is more than ${MAX_DEPTH} deep`);
  switch (typeof value) {
    case "boolean":
    case "string":
      return value;
    case "number":
      if (Object.is(value, -0)) return tagged("number", "-0");
      return Number.isFinite(value) ? value : tagged("number", String(value));
    case "bigint":
      return tagged("bigint", String(value));
    case "undefined":
      return tagged("undefined", null);
    case "function":
    case "symbol":
      throw new Unkeepable(`${path} is a ${typeof value}`);
    case "object":
      return value === null ? null : objectToJson(value, path, depth);
  }
}

function objectToJson(value: object, path: string, depth: number): Json {
  if (Array.isArray(value)) {
    // `Array.from` also visits the holes of an array.
    const items = Array.from(value, (one, at) => toJson(one, `${path}[${at}]`, depth + 1));
    const count = countOf(value);
    return count === undefined ? items : tagged("rows", [items, count]);
  }
  // Not a tag of its own, which a process of an earlier release would refuse.
  if (value instanceof ExactNumber) return tagged("number", value.text);
  if (isDate(value)) return tagged("date", value.getTime());
  if (value instanceof Uint8Array) {
    // By a method that only a Buffer has: the class is not known here.
    return tagged("readUInt8" in value ? "buffer" : "bytes", hexOf(value));
  }
  const name = temporalName(value);
  if (name) return tagged("temporal", [name, (value as { toJSON(): string }).toJSON()]);
  const prototype: unknown = Object.getPrototypeOf(value);
  // Not by identity: under Jest, what Node makes (`response.json()`) has another `Object.prototype`.
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    throw new Unkeepable(`${path} is an object of a class`);
  }
  const entries = Object.entries(value).map(([key, one]): [string, Json] => [
    key,
    // A key may be data, which the error message must not show.
    toJson(one, /^\w{1,40}$/.test(key) ? `${path}.${key}` : `${path}.*`, depth + 1),
  ]);
  const plain = Object.fromEntries(entries);
  return TAG in plain ? tagged("object", plain) : plain;
}

/** The key that marks a tag, as opposed to an object of the caller. */
const TAG = "$holdfast";

function tagged(tag: string, is: Json): Json {
  return { [TAG]: tag, is };
}

function fromJson(json: Json, makers: Makers): unknown {
  if (typeof json !== "object" || json === null) return json;
  if (Array.isArray(json)) return json.map((one) => fromJson(one, makers));
  const tag = json[TAG];
  if (tag === undefined) return fromEntries(json, makers);
  return fromTagged(tag as string, json["is"] ?? null, makers);
}

/** A value that JSON has no form for, from its tag and its content. */
function fromTagged(tag: string, is: Json, makers: Makers): unknown {
  const text = typeof is === "string" ? is : "";
  switch (tag) {
    case "number":
      return /^(?:-0|NaN|-?Infinity)$/.test(text) ? Number(text) : new ExactNumber(text);
    case "bigint":
      return BigInt(text);
    case "undefined":
      return undefined;
    case "date":
      return makers.dateOf(Number(is ?? Number.NaN));
    case "temporal":
      return madeTemporal(is as [string, string], makers);
    case "bytes":
      return bytesOf(text);
    case "buffer":
      return makers.bufferOf(bytesOf(text));
    case "object":
      return fromEntries(is as { readonly [key: string]: Json }, makers);
    case "rows": {
      const [rows, count] = fromJson(is, makers) as [unknown[], number];
      return withCount(rows, count);
    }
    case "texts": {
      const [result, rows] = fromJson(is, makers) as [object, StoredRows];
      return { ...result, rows: parsed(rows, makers) };
    }
    default:
      throw new Unkeepable("A later version has stored the value");
  }
}

function madeTemporal([name, text]: readonly [string, string], makers: Makers): unknown {
  const value = makers.temporalOf?.(name, text);
  if (!value) throw new Unparsable();
  return value;
}

function parsed(rows: StoredRows, { rowsOf }: Makers): unknown[] {
  try {
    if (rowsOf) return rowsOf(rows);
  } catch {
    // A parser's message may show the value.
  }
  throw new Unparsable();
}

function fromEntries(json: { readonly [key: string]: Json }, makers: Makers): unknown {
  return Object.fromEntries(Object.entries(json).map(([key, one]) => [key, fromJson(one, makers)]));
}

function isDate(value: object): value is { getTime(): number } {
  return hasDateTag(value) && "getTime" in value;
}

function bytesOf(hex: string): Uint8Array {
  return Uint8Array.from({ length: hex.length / 2 }, (_, at) => {
    return Number.parseInt(hex.slice(2 * at, 2 * at + 2), 16);
  });
}
