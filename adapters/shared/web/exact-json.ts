/**
 * Parses JSON without losing the precision of numbers. Other languages write 64-bit ids and decimals as JSON numbers,
 * which `JSON.parse` rounds to the nearest double.
 *
 * @module
 */

import { randomUuid } from "../runtimes/prerender.ts";

/**
 * Marks an `ExactNumber` for the code in `src/`, which cannot import the class. That code fingerprints a call's
 * parameters to detect an idempotency key that is reused with different values.
 */
const EXACT: symbol = Symbol.for("holdfast.exactNumber");

/** A JSON number that a double cannot represent, kept as text. Connectors send the text as the parameter value. */
export class ExactNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
    Object.defineProperty(this, EXACT, { value: true });
  }

  toString(): string {
    return this.text;
  }

  /** Serialises as a JSON number if the runtime has `JSON.rawJSON`, and otherwise (Node 20) as a string. */
  toJSON(): unknown {
    return rawJson()?.(this.text) ?? this.text;
  }
}

/** A function, because a bundler keeps a property that is read at the top level. */
function rawJson(): ((text: string) => unknown) | undefined {
  return (JSON as { readonly rawJSON?: (text: string) => unknown }).rawJSON;
}

/** Whether a parameter has an `ExactNumber` inside a JSON object, and the runtime lacks `JSON.rawJSON` to write it. */
export function isUnwritable(value: unknown): boolean {
  if (rawJson() !== undefined || typeof value !== "object" || value === null) return false;
  // An array may become a PostgreSQL array, whose elements are sent as text and need no `JSON.rawJSON`.
  const isDocument = !Array.isArray(value) && !(value instanceof ExactNumber);
  return isDocument ? holdsExact(value) : Object.values(value).some(isUnwritable);
}

function holdsExact(value: unknown): boolean {
  if (value instanceof ExactNumber) return true;
  return typeof value === "object" && value !== null && Object.values(value).some(holdsExact);
}

/**
 * A fast test for numbers that may lose precision: 16 digits or a three-digit exponent, after a character that can
 * precede a JSON number. A false match inside a string only costs time.
 */
const MAY_LOSE_PRECISION = /[[,:\s]-?(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})/;

/** Matches the strings and numbers of valid JSON. Strings are matched so that digits inside them are skipped. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Like `JSON.parse`, but returns `undefined` for a text that is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

let mark: string | undefined;

/** Like `JSON.parse`, but returns an `ExactNumber` for each number in an object or array that would be rounded. */
export function parseExactly(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (!MAY_LOSE_PRECISION.test(text)) return value;
  // Turn each number that would be rounded into a string with a prefix, and parse again. The prefix is random so that
  // no input string starts with it, and is created lazily because Workers forbid random values at module level.
  const prefix = mark ??= randomUuid();
  let isChanged = false;
  const marked = text.replace(TOKENS, (token) => {
    if (token.startsWith('"') || roundTrips(token)) return token;
    isChanged = true;
    return `"${prefix}${token}"`;
  });
  if (!isChanged) return value;
  return JSON.parse(
    marked,
    (_, one: unknown) =>
      typeof one === "string" && one.startsWith(prefix)
        ? new ExactNumber(stripZeroFraction(one.slice(prefix.length)))
        : one,
  ) as unknown;
}

const sources = new WeakMap<object, string>();

/**
 * Parses the value of a JSON column and rounds its numbers, as other drivers do. If precision may have been lost, the
 * source text is kept for {@link sourceOf}, so that the document can be serialised exactly.
 */
export function parseDocument(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (typeof value === "object") {
    if (value !== null && MAY_LOSE_PRECISION.test(text)) sources.set(value, text);
    return value;
  }
  // A top-level 64-bit integer that would be rounded is returned as a string, like the value of a bigint column.
  return typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d{16,20}$/.test(text) &&
      !roundTrips(text)
    ? text
    : value;
}

/** Returns the source text of a document from `parseDocument`, if parsing may have rounded one of its numbers. */
export function sourceOf(document: object): string | undefined {
  return sources.get(document);
}

/** Whether a JSON number keeps its value when it is parsed to a double and printed again. */
function roundTrips(token: string): boolean {
  // A double always preserves fifteen significant digits.
  if (token.length <= 15 && !/e/i.test(token)) return true;
  const number = Number(token);
  if (String(number) === token) return true;
  return Number.isFinite(number) && normalize(token) === normalize(String(number));
}

/** Normalises a number to `<digits>e<exponent>`, without sign or leading and trailing zeros. */
function normalize(token: string): string {
  const [mantissa = "", exponent = "0"] = token.slice(token.startsWith("-") ? 1 : 0).split(/e/i);
  const [whole = "", fraction = ""] = mantissa.split(".");
  const digits = whole + fraction;
  let from = 0;
  let to = digits.length;
  while (from < to && digits[from] === "0") from++;
  while (to > from && digits[to - 1] === "0") to--;
  if (from === to) return "0";
  const power = Number(exponent) - fraction.length + digits.length - to;
  return `${digits.slice(from, to)}e${power}`;
}

/** Removes an all-zero fraction such as `.00`, which an integer column would reject. */
function stripZeroFraction(token: string): string {
  return /^-?\d+\.0+$/.test(token) ? token.slice(0, token.indexOf(".")) : token;
}
