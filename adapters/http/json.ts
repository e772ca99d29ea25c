/**
 * Serializes results as JSON, and enforces the limits on their size.
 *
 * @module
 */

import type { Executed, Result } from "../../mod.ts";
import type { HttpApiLimits } from "./limits/table.ts";
import { ExactNumber, sourceOf } from "../wire/exact-json.ts";
import { Refusal } from "./refusal.ts";
import { hexOf } from "../wire/hex.ts";

type ResultLimits = Pick<HttpApiLimits, "maxRows" | "maxResultBytes">;

/**
 * Serializes one result. Throws a `Refusal` if it exceeds the limits. The size of the rows is counted in UTF-16 code
 * units, which equal bytes only for ASCII.
 */
export function resultText(
  { rows, ...metadata }: Result<unknown>,
  { maxRows, maxResultBytes }: ResultLimits,
): string {
  if (rows.length > maxRows) throw tooLarge("rows");
  const parts: string[] = [];
  let size = 0;
  for (const row of rows) {
    const part = rowText(row);
    size += part.length;
    if (size > maxResultBytes) throw tooLarge("bytes");
    parts.push(part);
  }
  const begin = JSON.stringify(metadata, asJson).slice(0, -1);
  return `${begin},"rows":[${parts.join(",")}]}`;
}

/** Serializes several results. The limits apply to their total. */
export function resultsText(results: readonly Result<unknown>[], limits: ResultLimits): string {
  let { maxRows, maxResultBytes } = limits;
  const texts = results.map((result) => {
    const text = resultText(result, { maxRows, maxResultBytes });
    maxRows -= result.rows.length;
    maxResultBytes -= text.length;
    return text;
  });
  return `{"results":[${texts.join(",")}]}`;
}

/** The error for a response that exceeds the row limit or the byte limit. */
export function tooLarge(of: "rows" | "bytes", executed: Executed = "yes"): Refusal {
  return new Refusal(
    "TOO_LARGE",
    `The result has more ${of} than the limit allows: select less data, for example with LIMIT`,
    // `executed` reports whether the statement took effect. A write with RETURNING may have committed although its
    // result is too large, and the caller must not repeat that write.
    { executed },
  );
}

/**
 * Returns a callback for each result of a transaction. The callback throws once the total rows or size exceed the
 * limits, which aborts the transaction before more results are loaded. `executed` is copied into the error, and states
 * whether the statements of the aborted transaction took effect.
 */
export function totalSizeGuard(
  { maxRows, maxResultBytes }: ResultLimits,
  executed: Executed,
): (result: Result<unknown>, index: number) => void {
  let rows = 0;
  let bytes = 0;
  return (result, index) => {
    if (index === 0) rows = bytes = 0;
    rows += result.rows.length;
    if (rows > maxRows) throw tooLarge("rows", executed);
    for (const row of result.rows) bytes += estimateBytes(row as object);
    if (bytes > maxResultBytes) throw tooLarge("bytes", executed);
  };
}

/**
 * Estimates the size of a row's values as JSON. Text counts as one byte per UTF-16 code unit, and binary data twice its
 * length (hexadecimal). Numbers, booleans and nulls count as four bytes each.
 */
export function estimateBytes(row: object): number {
  let bytes = 0;
  for (const value of Object.values(row) as unknown[]) {
    if (typeof value === "string") bytes += value.length;
    else if (value instanceof Uint8Array) bytes += value.length * 2;
    else if (typeof value === "object" && value !== null) {
      bytes += rowText(value).length;
    } else bytes += 4;
  }
  return bytes;
}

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
 * because parsing and serializing would round some numbers.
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
  const source = original instanceof ExactNumber ? original.text : sourceOf(original);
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
