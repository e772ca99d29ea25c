/**
 * Finds the values of parameters in a database's message, in every form in which it may write them.
 *
 * @module
 */

import { isPackedColumn } from "../model/values/packed-column.ts";
import { quietly } from "../model/quietly.ts";
import { hexOf } from "../model/values/spelling.ts";
import { hasDateTag } from "../model/values/parameter-rule.ts";
import { temporalName } from "../model/values/temporal.ts";

/** The depth to which the values of objects and arrays are searched. */
const MAX_DEPTH = 5;

/** The most bytes searched for. A message shows them as hexadecimal digits and cannot hold more. */
const MAX_BYTES = 2_048;

/** A key that may also be a column's name. Other keys (an address, a number) count as data. */
const PLAIN_KEY = /^[A-Za-z_]\w*$/;

/**
 * A longer value is recognised by its beginning. PostgreSQL shortens values to 64 bytes, which are at least 16
 * characters.
 */
const KEY_LENGTH = 16;

/** After so many comparisons, all that follows the beginning of a long value counts as that value. */
const MAX_COMPARED = 10_000_000;

/** A sparse array: for each index of `text` below `limit`, the longest value that begins there. `param` counts from 1. */
export function findValues(
  text: string,
  params: readonly unknown[],
  limit: number,
): { readonly end: number; readonly param: number }[] {
  const found: ReturnType<typeof findValues> = [];
  const searched = text.slice(0, limit + KEY_LENGTH);
  const seen = new Set<string>();
  let compared = 0;
  params.forEach((param, index) =>
    textsOf(param, (value) => {
      const key = value.slice(0, KEY_LENGTH);
      if (key === "" || !searched.includes(key) || seen.has(value)) return;
      seen.add(value);
      for (let at = -1, end = 0; end < text.length;) {
        at = searched.indexOf(key, at + 1);
        if (at < 0 || at >= limit) break;
        end = compared > MAX_COMPARED && value !== key ? text.length : at + key.length;
        while (end - at < value.length && text[end] === value[end - at]) end++;
        compared += end - at;
        if (end > (found[at]?.end ?? 0)) found[at] = { end, param: index + 1 };
      }
    })
  );
  return found;
}

/** Calls `found` with each text of `value`; the same one may come more than once. */
function textsOf(value: unknown, found: (text: string) => void, depth = 0): void {
  if (typeof value === "string") {
    textsOfString(value, found);
    if (/^\s*[{[(]/.test(value)) textsOfElements(value, found);
  } else if (typeof value === "bigint" || Number.isFinite(value)) found(String(value));
  else if (isPackedColumn(value)) value[1].forEach((one) => textsOf(one, found));
  else if (typeof value === "object" && value !== null) textsOfObject(value, found, depth);
  // A boolean has only two values and reveals nothing, like NaN and infinity. Other types cannot be parameters.
}

function textsOfString(value: string, found: (text: string) => void): void {
  found(value);
  // The text's forms inside a JSON document, an array, an SQL literal or an identifier.
  const escaped = JSON.stringify(value).slice(1, -1);
  if (escaped !== value) found(escaped);
  if (value.includes("\\")) found(value.replace(/['\\]/g, "$&$&"));
  if (value.includes('"')) found(value.replaceAll('"', '""'));
  if (value.includes("'")) {
    found(value.replaceAll("'", "''"));
    found(escaped.replaceAll("'", "\\'"));
  }
}

/** A quoted element, with the colon if it is a key, or a bare one. The bound keeps the pattern's stack small. */
const ELEMENT = /"([^"\\]*(?:\\[^][^"\\]*){0,10000})"?(\s*:)?|[^"{}[\](),]+/g;

/** The text of an array, a range, a row or JSON, as `pg` and ORMs send them. An error may quote one element. */
function textsOfElements(value: string, found: (text: string) => void): void {
  for (const [bare, quoted, colon] of value.matchAll(ELEMENT)) {
    const element = quoted?.includes("\\")
      ? attempted(() => JSON.parse(`"${quoted}"`) as string) || quoted.replace(/\\([^])/g, "$1")
      : quoted ?? bare.trim();
    if (!(colon ? PLAIN_KEY : /^(?:null|true|false)$/i).test(element)) {
      textsOfString(element, found);
    }
  }
}

function textsOfObject(value: object, found: (text: string) => void, depth: number): void {
  if (isDate(value)) return textsOfDate(value, found);
  // As PostgreSQL writes it.
  if (temporalName(value)) {
    found(`${value as unknown as string}`.replace("T", " ").replace("Z", ""));
  }
  if (value instanceof ArrayBuffer) value = new Uint8Array(value);
  if (value instanceof Uint8Array) return found(hexOf(value.subarray(0, MAX_BYTES)));
  if (depth === 0) found(attempted(() => JSON.stringify(value)));
  if (depth === MAX_DEPTH) return;
  for (const [key, inner] of Object.entries(value)) {
    if (!Array.isArray(value) && !PLAIN_KEY.test(key)) textsOfString(key, found);
    textsOf(inner, found, depth + 1);
  }
}

function isDate(value: object): value is { toISOString(): string } {
  return hasDateTag(value) && "toISOString" in value;
}

function textsOfDate(value: { toISOString(): string }, found: (text: string) => void): void {
  const iso = attempted(() => value.toISOString());
  found(iso);
  // PostgreSQL's own form. How many digits of the fraction it shows depends on trailing zeros.
  found(iso.slice(0, "2026-11-23T10:20:30.400".length).replace("T", " "));
}

/** The text of a value; none for one that has no text (an invalid date, a circular object, a bigint in JSON). */
function attempted(write: () => string): string {
  return quietly(write) ?? "";
}
