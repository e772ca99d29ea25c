/**
 * Parses JSON without losing the precision of numbers. Other languages write 64-bit ids and decimals as JSON numbers,
 * which `JSON.parse` rounds to the nearest double.
 *
 * @module
 */

import { ExactNumber } from "../../../src/model/values/exact-number.ts";

/**
 * A fast test for numbers that may lose precision: 16 digits or a three-digit exponent, after a character that can
 * precede a JSON number. A false match inside a string only costs time.
 */
const MAY_LOSE_PRECISION = /[[,:\s]-?(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})/;

/**
 * The escapes, the quotes, and the numbers from `1e400` on in length. A pattern for a whole string fails at some
 * millions of escapes, on Bun without an error.
 */
const TOKENS = /\\.|"|-?\d[\d.eE+-]{4,}/g;

/** Like `JSON.parse`, but returns `undefined` for a text that is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** RFC 8259, section 6. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/**
 * Parses a request body. Every number that a double would change is an `ExactNumber`.
 *
 * The text is parsed only once, because two copies of a megabyte of small objects can fill a Worker's heap. Such a number
 * is parsed as `[1e999,"digits"]`: no other `Infinity` is left, and an array is valid exactly where a number is.
 */
export function parseExactly(text: string): unknown {
  if (!MAY_LOSE_PRECISION.test(text) && !/^-?\d/.test(text)) return JSON.parse(text);
  const marked = replaceInexact(text, (token) => NUMBER.test(token) ? `[1e999,"${token}"]` : token);
  const root: Holder = { value: JSON.parse(marked) };
  const holders = marked.length === text.length ? [] : [root];
  for (let holder = holders.pop(); holder !== undefined; holder = holders.pop()) {
    for (const key of Array.isArray(holder) ? holder.keys() : Object.keys(holder)) {
      const one = holder[key];
      if (Array.isArray(one) && one[0] === Infinity) {
        holder[key] = new ExactNumber(stripZeroFraction(String(one[1])));
      } else if (typeof one === "object" && one !== null) holders.push(one as Holder);
    }
  }
  return root["value"];
}

const sources = new WeakMap<object, string>();

/**
 * Parses the value of a JSON column. An integer that a double would change is an `ExactNumber`. A fraction is rounded,
 * because programs calculate with it.
 */
export function parseDocument(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (typeof value === "object" && value !== null) {
    if (!MAY_LOSE_PRECISION.test(text)) return value;
    sources.set(value, text);
  }
  return holdsLargeNumber(value, 0) ? withExactIntegers(value, text) : value;
}

/** The text of an object or array from `parseDocument`, if it may have long numbers. The text has the digits of fractions too. */
export function sourceOf(document: object): string | undefined {
  return sources.get(document);
}

/** Replaces the numbers that a double would change. */
function replaceInexact(text: string, replace: (token: string) => string): string {
  let isInString = false;
  return text.replace(TOKENS, (token) => {
    if (token === '"') isInString = !isInString;
    else if (!isInString && !roundTrips(token)) return replace(token);
    return token;
  });
}

/**
 * Replaces, in the `value` of `text`, the integers that have changed. It parses the text again with those in quotes. A
 * reviver would get their digits too, but takes twice as long.
 */
function withExactIntegers(value: unknown, text: string): unknown {
  const quoted = replaceInexact(text, (token) => isInteger(token) ? `"${token}"` : token);
  if (quoted.length === text.length) return value;
  const root: Holder = { value };
  // Iterative, because `JSON.parse` takes any depth.
  const pairs: [Holder, Holder][] = [[root, { value: JSON.parse(quoted) }]];
  for (const [holder, ofQuoted] of pairs) {
    for (const key of Object.keys(holder)) {
      const one = holder[key], other = ofQuoted[key];
      if (typeof one === "object" && one !== null) pairs.push([one as Holder, other as Holder]);
      else if (typeof one === "number" && typeof other === "string") {
        holder[key] = new ExactNumber(stripZeroFraction(other));
      }
    }
  }
  return root["value"];
}

/** An object or an array of a document. */
type Holder = Record<string, unknown>;

/** A deeper document counts as one with a large number, which only costs time (our choice). */
const MAX_SEARCH_DEPTH = 100;

/** Whether a value has a number beyond the safe integers. This is faster than a search of its text. */
function holdsLargeNumber(value: unknown, depth: number): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return false;
  if (depth > MAX_SEARCH_DEPTH) return true;
  if (Array.isArray(value)) {
    if (typeof value.at(0) === "number" && areSmallNumbers(value)) return false;
    for (let i = 0; i < value.length; i++) {
      if (typeof value[i] !== "string" && holdsLargeNumber(value[i], depth + 1)) return true;
    }
    return false;
  }
  for (const key in value) {
    const one: unknown = value[key as keyof object];
    if (typeof one !== "string" && holdsLargeNumber(one, depth + 1)) return true;
  }
  return false;
}

/** A loop of its own, in which the engine need not allocate each double of a vector. */
function areSmallNumbers(items: readonly unknown[]): boolean {
  for (let i = 0; i < items.length; i++) {
    const one = items[i];
    if (typeof one !== "number" || Math.abs(one) > Number.MAX_SAFE_INTEGER) return false;
  }
  return true;
}

function isInteger(token: string): boolean {
  return !/[.eE]/.test(token) || !normalize(token).includes("e-");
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
