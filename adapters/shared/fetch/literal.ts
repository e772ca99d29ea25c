/**
 * Formats parameters as MySQL literals, because PlanetScale's API does not accept separate parameters.
 *
 * The quoting does not depend on the session's `sql_mode` or character set, because no backslash ever appears between
 * quotes. (NO_BACKSLASH_ESCAPES treats a backslash literally, and in GBK, Big5 or Shift-JIS its byte can be the second
 * half of a character.) A string with a backslash is sent as a hexadecimal literal with the `_utf8mb4` introducer.
 *
 * @module
 */

import { asExactNumber } from "../../../src/model/values/exact-number.ts";
import {
  flawless,
  flawOf,
  hasMethod,
  jsonOf,
  kindOf,
  LONE_SURROGATE,
} from "../../../src/model/values/parameter-rule.ts";
import { isJsonValue } from "../../../src/model/values/json-value.ts";
import { clientFailure } from "../postgres/protocol/failure.ts";
import { isDate } from "../postgres/types/is-date.ts";
import { hexOf } from "../web/hex.ts";

/** Characters that need a hexadecimal literal: backslash, and NUL and Ctrl-Z, which may be read as end of input. */
// oxlint-disable-next-line no-control-regex -- the pattern has to match control characters
const NEEDS_HEX = /[\\\0\x1a]/;

/** Also ends an array that contains itself (our choice). */
const MAX_DEPTH = 16;

const FIRST_YEAR = 0;
const LAST_YEAR = 9999;

/**
 * Returns the literal for `null`, a boolean, a finite number, a bigint, a string, a `Date` (in UTC, the time zone of
 * PlanetScale's servers), bytes or an object. An array becomes a flat list for `in (?)`, as in `@planetscale/database`.
 * Throws a `Failure` for an unsupported value; the message names the kind of value, never its content.
 */
export function literalOf(value: unknown, parameterNumber: number, depth = 0): string {
  const flaw = depth === 0 ? flawOf(value) : undefined;
  if (flaw !== undefined) {
    const code = flaw === LONE_SURROGATE ? "NOT_UNICODE" : undefined;
    throw invalidParameter(parameterNumber, `or contains ${flaw}`, code);
  }
  if (!Array.isArray(value)) return scalarLiteral(value, parameterNumber);
  if (value.length === 0) {
    throw invalidParameter(parameterNumber, "an empty array: SQL has no empty list");
  }
  if (depth === MAX_DEPTH) {
    throw invalidParameter(parameterNumber, `an array that is nested more than ${MAX_DEPTH} deep`);
  }
  return Array.from(value, (item: unknown) => literalOf(item, parameterNumber, depth + 1)).join(
    ", ",
  );
}

function scalarLiteral(value: unknown, parameterNumber: number): string {
  switch (typeof value) {
    case "string":
      return stringLiteral(value);
    case "number":
      if (!Number.isFinite(value)) {
        throw invalidParameter(parameterNumber, `${value}, which SQL does not know`);
      }
      return String(value);
    case "bigint":
      return String(value);
    case "boolean":
      return value ? "true" : "false";
    case "object":
      return value === null ? "null" : objectLiteral(value, parameterNumber);
    case "undefined":
      throw invalidParameter(parameterNumber, "undefined: pass null for SQL's NULL");
    case "symbol":
    case "function":
    default:
      throw invalidParameter(parameterNumber, `a ${typeof value}`);
  }
}

function objectLiteral(value: object, parameterNumber: number): string {
  // A plain string would be a JSON string in a comparison, or in `json_set`.
  if (isJsonValue(value)) return `json_extract(${stringLiteral(value.text)}, '$')`;
  // MySQL would read the text of a boxed `NaN` as 0.
  if (value instanceof Number) return `'${literalOf(Number(value), parameterNumber)}'`;
  if (isDate(value)) return `'${formatDate(value, parameterNumber)}'`;
  if (value instanceof ArrayBuffer) return hexLiteral(new Uint8Array(value));
  if (ArrayBuffer.isView(value)) return hexLiteral(value);
  const exact = asExactNumber(value);
  if (exact !== undefined) return exact.text;
  try {
    return stringLiteral(flawless(textOf(value)));
  } catch {
    // The error is dropped, because that of a circular reference or of a `toJSON` may quote the value.
    throw invalidParameter(
      parameterNumber,
      "an object that JSON cannot hold: convert each Map, Set, Blob or promise in it",
    );
  }
}

/**
 * An object that stands for one value, such as a decimal, a URL or a Temporal value, is sent as its text, as by
 * `@planetscale/database`. Any other is a document, whose `toString` would lose fields.
 */
function textOf(value: object): string {
  const json = hasMethod(value, "toJSON") ? value.toJSON("") : undefined;
  // An error's JSON has its message only if the application has made that enumerable.
  const isError = /^(?:Error|DOMException)$/.test(kindOf(value));
  if (typeof json === "object" || isError && Object.keys(value).includes("message")) {
    return jsonOf(value);
  }
  // oxlint-disable-next-line typescript/no-base-to-string -- the default text is recognised below
  const text = hasMethod(value, "toString") ? value.toString() : undefined;
  if (
    typeof text === "string" && !text.startsWith("[object ") &&
    (json !== undefined || isError || isWholeIn(text, value))
  ) return text;
  return typeof json === "string" ? json : jsonOf(value);
}

/** Whether an object's text is a number, or all that its fields hold. */
function isWholeIn(text: string, value: object): boolean {
  return /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i.test(text) || value instanceof String ||
    Object.values(value).every((field) => typeof field === "function" || field === text);
}

function stringLiteral(text: string): string {
  if (NEEDS_HEX.test(text)) return `_utf8mb4 ${hexLiteral(new TextEncoder().encode(text))}`;
  return `'${text.replaceAll("'", "''")}'`;
}

function formatDate(date: Date, parameterNumber: number): string {
  const year = date.getUTCFullYear();
  if (!(year >= FIRST_YEAR && year <= LAST_YEAR)) {
    throw invalidParameter(parameterNumber, "a Date outside of the years 0 to 9999");
  }
  return date.toISOString().replace("T", " ").replace("Z", "");
}

function hexLiteral(from: ArrayBufferView): string {
  return `x'${hexOf(from).slice(2)}'`;
}

function invalidParameter(parameterNumber: number, description: string, code = "PARAMETER"): Error {
  return clientFailure(
    `Parameter ${parameterNumber} is ${description}`,
    code,
    "connecting",
    "usable",
  );
}
