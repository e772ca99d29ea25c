/**
 * Serializes rows as JSON.
 *
 * @module
 */

import { sourceOf } from "../../shared/web/exact-json.ts";
import { hexOf } from "../../shared/web/hex.ts";

/** Serializes a row, or any other object, as JSON. */
export function rowText(row: unknown): string {
  documents.length = 0;
  const text = JSON.stringify(withoutBytes(row), asJson);
  return documents.length === 0
    ? text
    : text.replace(placeholders.all, (_, at: string) => documents[Number(at)] ?? "null");
}

/**
 * The original text of the JSON documents in the row being serialized. They are output as the database sent them,
 * because parsing and serializing would round long fractions.
 */
const documents: string[] = [];

/**
 * Placeholder strings that stand for `documents` during `JSON.stringify`; `rowText` then replaces them with the
 * original text. A random prefix keeps user data from matching a placeholder. The prefix is generated at first use,
 * because Workers forbid random values at module scope.
 */
const placeholders = {
  begin: "",
  all: /(?!)/g,
  add(document: string): string {
    if (this.begin === "") {
      this.begin = crypto.randomUUID();
      this.all = new RegExp(`"${this.begin}(\\d+)"`, "g");
    }
    // Line breaks are replaced because NDJSON needs each row on one line.
    return `${this.begin}${documents.push(document.replaceAll(/[\r\n]/g, " ")) - 1}`;
  },
};

/** A `JSON.stringify` replacer that writes bytes, bigints and non-finite numbers as strings, and keeps all digits. */
function asJson(this: unknown, name: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  if (Object.is(value, -0)) return placeholders.add("-0");
  // `toJSON` has already been applied to `value`.
  const original = (this as Readonly<Record<string, unknown>>)[name];
  if (typeof original !== "object" || original === null) return value;
  const source = sourceOf(original);
  if (source !== undefined) return placeholders.add(source);
  if (typeof value !== "object" || value === null) return value;
  // Bytes are replaced in their parent, because a Buffer's `toJSON` would make an array of eight times its size.
  if (Array.isArray(value)) return value.some(isBytes) ? value.map(withoutBytes) : value;
  if (!Object.values(value).some(isBytes)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, withoutBytes(one)]));
}

function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array;
}

function withoutBytes(value: unknown): unknown {
  return isBytes(value) ? hexOf(value) : value;
}
