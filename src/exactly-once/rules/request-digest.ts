/**
 * The digest of the option `request`. Stored digests depend on what this computes.
 *
 * @module
 */

import { ExactNumber } from "../../model/values/exact-number.ts";
import { hexOf } from "../../model/values/spelling.ts";
import { digestV1 } from "./fingerprint-v1.ts";

/** A deeper value has a circular reference (our choice). */
const MAX_DEPTH = 100;

/** `undefined`: the value hides its content, as a `Request`, a `Map` or a promise does. All of those would be equal. */
export function digestOfRequest(request: unknown): string | undefined {
  const text = written(request, 0);
  return text === undefined ? undefined : digestV1(text).slice(0, 16);
}

/** As JSON would carry it, with the keys of objects sorted: a queue or a `jsonb` column may change their order. */
function written(value: unknown, depth: number): string | undefined {
  if (depth > MAX_DEPTH || typeof value === "function" || typeof value === "symbol") {
    return undefined;
  }
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value ?? null);
  // Rounded, as in stored digests, and as in a request that `JSON.parse` has read.
  if (value instanceof ExactNumber) return written(Number(value), depth);
  const bytes = bytesIn(value);
  if (bytes) return `x${hexOf(bytes)}`;
  const { toJSON } = value as { toJSON?: () => unknown }; // checked below
  if (typeof toJSON === "function") return written(toJSON.call(value), depth + 1);
  const entries = entriesOf(value);
  const items = entries?.map(([, one]) => written(one, depth + 1));
  if (!entries || !items || items.includes(undefined)) return undefined;
  if (Array.isArray(value)) return `[${items.join()}]`;
  return `{${entries.map(([key], at) => `${JSON.stringify(key)}:${items[at]}`).join()}}`;
}

function bytesIn(value: object): Uint8Array | undefined {
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (!ArrayBuffer.isView(value)) return undefined;
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
}

function entriesOf(value: object): (readonly [string | number, unknown])[] | undefined {
  if (Array.isArray(value)) return [...value.entries()];
  const prototype: unknown = Object.getPrototypeOf(value);
  // Not by identity: under Jest, what Node makes has another `Object.prototype`.
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return undefined;
  return Object.entries(value).filter(([, one]) => one !== undefined)
    .sort(([a], [b]) => a < b ? -1 : 1);
}
