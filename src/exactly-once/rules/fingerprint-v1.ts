/**
 * Fingerprint, version 1: a hash of the statement and its parameters, stored with the idempotency
 * key. It reveals that a key is used for other work.
 *
 * What this file computes must never change. Otherwise stored keys would be refused as reused, and
 * processes of two releases that share a table would refuse each other's keys. So this file shares
 * no code with what renders statements or encodes results, which may change.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import type { BoundText } from "../../model/transaction.ts";

/** A statement as the caller passed it. */
export interface GivenStatement extends BoundText {
  /** The source of `text` and `params`, if the `sql` tag made them. */
  readonly fragment?: Fragment | undefined;
}

/** A fragment of the `sql` tag. */
export interface Fragment {
  readonly kind: "text" | "identifier";
  readonly parts: readonly string[];
  readonly values: readonly unknown[];
}

/** The work that a key belongs to. */
export interface KeyedWork {
  /** Two kinds, because they store different results, also if a batch has one statement. */
  readonly kind: "statement" | "batch";
  readonly statements: readonly GivenStatement[];
  /** Rows are stored in the form that the caller asked for. */
  readonly raw: boolean;
  readonly dialect: Dialect;
}

/** The fingerprint of every transaction: what its function will do is not known beforehand. */
export const TRANSACTION_V1 = "transaction";

/** The form of the fingerprints of this version. */
export const FORM_V1: RegExp = /^(?:transaction|(?:batch:)?(?:raw:)?[0-9a-f]{32})$/;

/**
 * The fingerprint to store, and then the others that are valid for the same work. Release 0.1.0
 * read the body of a request with `JSON.parse`, which rounds numbers that no double can hold, and
 * stored the fingerprint of the rounded ones.
 */
export function fingerprintsV1(work: KeyedWork): readonly string[] {
  const numbers: Numbers = { isRounded: false, isMet: false };
  const exact = fingerprintOf(work, numbers);
  return numbers.isMet ? [exact, fingerprintOf(work, { isRounded: true, isMet: true })] : [exact];
}

/** How to treat numbers of a JSON body that no double can hold, and whether there was one. */
interface Numbers {
  readonly isRounded: boolean;
  isMet: boolean;
}

/**
 * The hash shows no values. It does not resist a deliberate search for two texts with the same
 * fingerprint.
 */
function fingerprintOf({ kind, statements, raw, dialect }: KeyedWork, numbers: Numbers): string {
  const told = JSON.stringify(statements.map((given) => {
    const { text, params } = given.fragment ? plainFormOf(given.fragment, dialect) : given;
    return [text, params.map((param) => paramOf(param, numbers))];
  }));
  return `${kind === "batch" ? "batch:" : ""}${raw ? "raw:" : ""}${digestV1(told)}`;
}

/** A registered symbol, so that two copies of the package recognise each other's fragments. */
const FRAGMENT: symbol = Symbol.for("holdfast.sql");

function isFragment(value: unknown): value is Fragment {
  return typeof value === "object" && value !== null && FRAGMENT in value;
}

/**
 * The text with numbered placeholders, or with those of MySQL, and a blank wherever a placeholder
 * would touch a word. Each value is one parameter, also where the values are packed to be sent.
 */
export function plainFormOf(whole: Fragment, dialect: Dialect): BoundText {
  const written: string[] = [];
  const params: unknown[] = [];
  /**
   * Whether the last part written is a placeholder's number, and whether it ends as a word does.
   */
  let isAfterNumber = false;
  let isAfterWord = false;
  const write = (text: string): void => {
    if (text === "") return;
    if (isAfterNumber && isWordPart(text.charCodeAt(0))) written.push(" ");
    written.push(text);
    isAfterNumber = false;
    isAfterWord = isWordPart(text.charCodeAt(text.length - 1));
  };
  const open = [{ of: whole, next: 0 }];
  for (let place = open.at(-1); place !== undefined; place = open.at(-1)) {
    const { of: { kind, parts, values }, next } = place;
    const isName = kind === "identifier";
    write(isName ? parts.map((name) => quoted(name, dialect)).join(".") : parts[next] ?? "");
    place.next++;
    if (isName || next >= values.length) {
      open.pop();
      continue;
    }
    const value = values[next];
    if (isFragment(value)) {
      open.push({ of: value, next: 0 });
      continue;
    }
    params.push(value);
    if (dialect === "mysql") written.push("?");
    else {
      written.push(`${isAfterWord ? " " : ""}$${params.length}`);
      isAfterNumber = true;
      isAfterWord = true;
    }
  }
  return { text: written.join(""), params };
}

function quoted(name: string, dialect: Dialect): string {
  const mark = dialect === "mysql" ? "`" : '"';
  return mark + name.replaceAll(mark, mark + mark) + mark;
}

/** Letters, digits, `_`, `$`, and everything beyond ASCII. */
function isWordPart(code: number): boolean {
  return code >= 128 || code === 36 || code === 95 || (code >= 48 && code <= 57) ||
    (code >= 65 && code <= 90) || (code >= 97 && code <= 122);
}

type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

function paramOf(param: unknown, numbers: Numbers): string {
  try {
    return writtenOf(param, 0, numbers);
  } catch {
    // A circular reference, or a bigint in an object of a class. Whether the value can be sent is
    // for the driver to decide.
    return kindOf(param);
  }
}

/** Each array around a text doubles the escapes in it, so a deeper one was never stored. */
const MAX_ARRAY_DEPTH = 24;

function writtenOf(param: unknown, depth: number, numbers: Numbers): string {
  // The same texts as below, without a call of `JSON.stringify`.
  if (typeof param === "boolean" || Number.isFinite(param) && param !== 0) return String(param);
  if (Array.isArray(param)) {
    if (depth > MAX_ARRAY_DEPTH) throw new RangeError("The array is too deep");
    return JSON.stringify(Array.from(param, (one) => writtenOf(one, depth + 1, numbers)));
  }
  // The next call with the key may come from a runtime that has no Buffer.
  const plain = param instanceof Uint8Array ? new Uint8Array(param) : param;
  const json = jsonOf(plain, 0, numbers);
  // A value that only the driver understands is identified by its type and its JSON, if it has any.
  return json === undefined ? kindOf(param) + JSON.stringify(param) : JSON.stringify(json);
}

function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}

const MAX_DEPTH = 100;

/**
 * JSON with tags for the types that JSON lacks; `undefined`: the value holds something without such
 * a form.
 */
function jsonOf(value: unknown, depth: number, numbers: Numbers): Json | undefined {
  if (depth > MAX_DEPTH) return undefined;
  switch (typeof value) {
    case "boolean":
    case "string":
      return value;
    case "number":
      if (Number.isFinite(value) && !Object.is(value, -0)) return value;
      return tagged("number", Object.is(value, -0) ? "-0" : String(value));
    case "bigint":
      return tagged("bigint", String(value));
    case "undefined":
      return tagged("undefined", null);
    case "function":
    case "symbol":
      return undefined;
    case "object":
      return value === null ? null : objectOf(value, depth, numbers);
  }
}

/** Marks a number of a JSON body that no double can hold. */
const EXACT: symbol = Symbol.for("holdfast.exactNumber");

function objectOf(value: object, depth: number, numbers: Numbers): Json | undefined {
  if (EXACT in value && "text" in value) {
    numbers.isMet = true;
    return numbers.isRounded
      ? jsonOf(Number(value.text), depth, numbers)
      : tagged("exact", String(value.text));
  }
  if (Array.isArray(value)) {
    const items: Json[] = [];
    for (const one of value as readonly unknown[]) {
      const json = jsonOf(one, depth + 1, numbers);
      if (json === undefined) return undefined;
      items.push(json);
    }
    return items;
  }
  if (kindOf(value) === "[object Date]" && "getTime" in value) {
    return tagged("date", (value as Date).getTime()); // by its tag, as one from another realm counts too
  }
  if (value instanceof Uint8Array) {
    const hex = Array.from(value, (byte) => byte.toString(16).padStart(2, "0")).join("");
    return tagged("readUInt8" in value ? "buffer" : "bytes", hex);
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== null && prototype !== Object.prototype) return undefined;
  const plain: Record<string, Json> = {};
  for (const [key, one] of Object.entries(value)) {
    const json = jsonOf(one, depth + 1, numbers);
    if (json === undefined) return undefined;
    Object.defineProperty(plain, key, { value: json, enumerable: true });
  }
  return "$holdfast" in plain ? tagged("object", plain) : plain;
}

function tagged(tag: string, is: Json): Json {
  return { $holdfast: tag, is };
}

/** 32 hexadecimal digits: four times FNV-1a over UTF-16 units, each with its own seed and the finalizer of MurmurHash3. */
export function digestV1(text: string): string {
  const { length } = text;
  let a = 0x9e3779b9 ^ length, b = 0x85ebca6b ^ length;
  let c = 0xc2b2ae35 ^ length, d = 0x27d4eb2f ^ length;
  for (let at = 0; at < length; at++) {
    const code = text.charCodeAt(at);
    a = mixed(a, code);
    b = mixed(b, code);
    c = mixed(c, code);
    d = mixed(d, code);
  }
  return [a, b, c, d].map(finalDigits).join("");
}

function mixed(hash: number, code: number): number {
  const h = Math.imul(hash ^ code, 0x01000193);
  return h ^ (h >>> 15);
}

function finalDigits(hash: number): string {
  let h = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return ((h ^ (h >>> 16)) >>> 0).toString(16).padStart(8, "0");
}
