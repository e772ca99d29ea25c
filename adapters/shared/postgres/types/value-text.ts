/**
 * Encodes values in PostgreSQL's text format by their JavaScript type.
 *
 * @module
 */

import { flawless, hasMethod, jsonOf } from "../../../../src/model/values/parameter-rule.ts";
import { hexOf } from "../../web/hex.ts";
import { writeArray } from "./arrays.ts";
import { writeInstant } from "./dates.ts";
import { isDate } from "./is-date.ts";

export { hexOf };

/** Returns a value's text, or `null` for NULL. Throws if the value would not arrive whole. */
export type Encoder = (value: unknown) => string | null;

/** Lets an object encode itself with `toPostgres`, by the convention of `pg`: a string from it is sent unchanged. */
export function withToPostgres(encode: Encoder): Encoder {
  const asText: Encoder = (own) =>
    own === null || own === undefined ? null : typeof own === "string" ? own : whole(own);
  const whole: Encoder = (value) =>
    typeof value === "object" && hasMethod(value, "toPostgres") && !Array.isArray(value) &&
      !isDate(value)
      ? asText(flawless(value.toPostgres(asText)))
      : encode(value);
  return whole;
}

/** Encodes for an unknown type: an array as a PostgreSQL array (never JSON), and bytes as `bytea`. */
export const parameterText: Encoder = /* @__PURE__ */ withToPostgres((value) =>
  Array.isArray(value) ? writeArray(value, parameterText) : valueText(value)
);

/** Encodes for a built-in type other than `bytea`. Bytes are treated as UTF-8 text. */
export function knownText(value: unknown): string | null {
  return typeof value === "object" ? knownObjectText(value) : valueText(value);
}

const knownObjectText = /* @__PURE__ */ withToPostgres((value) => {
  if (Array.isArray(value)) return writeArray(value, knownText);
  const bytes = bytesIn(value);
  return bytes ? textOfBytes(bytes) : valueText(value);
});

/** Returns the string to which a value was coerced. Throws a `TypeError` if that says nothing of the value. */
export function coerced(text: string): string {
  if (!text.startsWith("[object ")) return flawless(text);
  throw new TypeError(
    "This object has no text for the type: convert it, a Set to an array for example",
  );
}

/** Encodes a value that is neither null nor an array. Throws a `TypeError` if it has no text form. */
export function valueText(value: unknown): string {
  switch (typeof value) {
    case "string":
      return value;
    case "number":
    case "bigint":
    case "boolean":
      return String(value);
    case "object":
      return objectText(value ?? {});
    case "undefined":
    case "function":
    case "symbol":
    default:
      throw new TypeError(`A ${typeof value} cannot be a parameter`);
  }
}

/** The bytes of a `Uint8Array`, `ArrayBuffer` or `DataView`. Other typed arrays do not count as bytes. */
export function bytesIn(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value;
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (!(value instanceof DataView)) return undefined;
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
}

/** Decodes UTF-8. Throws a `TypeError` for invalid bytes, which a text column could not store unchanged. */
export function textOfBytes(bytes: Uint8Array): string {
  try {
    return UTF8.decode(bytes);
  } catch {
    throw new TypeError(
      "Bytes that are not valid UTF-8 cannot be stored as text: encode them, or use a column of the type bytea",
    );
  }
}

/** `ignoreBOM: true` keeps a leading byte order mark in the decoded text. */
const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

function objectText(value: object): string {
  if (isDate(value)) return writeInstant(value);
  const bytes = bytesIn(value);
  return bytes ? hexOf(bytes) : ownText(value) ?? jsonOf(value);
}

/**
 * Calls the object's custom `toString`, such as that of a `URL` or a decimal class. Returns `undefined` if the object
 * has no `toString`, or only the default that gives `[object …]`.
 */
function ownText(value: object): string | undefined {
  // An object without a prototype has no `toString`.
  if (typeof (value as { readonly toString?: unknown }).toString !== "function") return undefined;
  // oxlint-disable-next-line typescript/no-base-to-string -- the default result is detected below
  const text = String(value);
  return text.startsWith("[object ") ? undefined : flawless(text);
}
