/**
 * Prepares statement parameters for RPC to the Durable Object that holds the connection pool. Values that contain
 * functions, such as a `toJSON` property, are refused: RPC turns functions into stubs, so `JSON.stringify` would give a
 * different result in the Durable Object than in the Worker.
 *
 * @module
 */

import { asExactNumber, ExactNumber } from "../../../../src/model/values/exact-number.ts";
import { isJsonValue, JsonValue } from "../../../../src/model/values/json-value.ts";
import { nonValueOf } from "../../../../src/model/values/parameter-rule.ts";

/** Values nested deeper than this are refused, which also stops the recursion on circular values. */
const MAX_DEPTH = 100;

/** The key of the `Map` in which RPC carries an `sql.json()`. A pool object of an older version refuses any `Map`. */
const JSON_TEXT = "holdfast.json";

/**
 * Returns false if the value contains something that is no data, or is nested too deeply. A fragment would lose its mark
 * on the way. The runtime rejects other uncloneable values, and the object's connector checks the rest.
 */
export function isCloneable(value: unknown): boolean {
  return hasNoFunction(value, 0, new Set());
}

/** The recursion of `isCloneable`. `checked` holds the objects already accepted, so that each is visited only once. */
function hasNoFunction(value: unknown, depth: number, checked: Set<object>): boolean {
  if (nonValueOf(value) !== undefined) return false;
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return true;
  if (checked.has(value)) return true;
  if (depth > MAX_DEPTH) return false;
  const children: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  const hasPassed = children.every((one) => hasNoFunction(one, depth + 1, checked));
  if (hasPassed) checked.add(value);
  return hasPassed;
}

/**
 * Converts a value that passed `isCloneable` for RPC. Objects without a prototype are copied because the runtime
 * rejects them. A `Uint8Array` over part of a buffer is copied because the runtime would send the whole buffer.
 */
export function toCloneable(value: unknown): unknown {
  return copyOnce(value, new Map());
}

/** The reverse of `toCloneable`. It changes arrays and plain objects in place. */
export function fromCloneable(params: readonly unknown[]): readonly unknown[] {
  const holders = new Set<object>([params]);
  for (const holder of holders) {
    for (const [key, value] of Object.entries(holder) as [string, unknown][]) {
      if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) continue;
      const text: unknown = value instanceof Map ? value.get(JSON_TEXT) : undefined;
      const original = typeof text === "string" ? new JsonValue(text) : asExactNumber(value);
      if (original === undefined) holders.add(value);
      else Reflect.set(holder, key, original);
    }
  }
  return params;
}

/** The form in which RPC carries the number. `replaceExactNumbers` gives it its class again. */
export function plainCopyOf(number: ExactNumber): object {
  return Object.fromEntries(Object.entries(number));
}

function copyOnce(value: unknown, copies: Map<object, unknown>): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array) {
    return value.byteLength < value.buffer.byteLength ? new Uint8Array(value) : value;
  }
  if (copies.has(value)) return copies.get(value);
  const copy = copyOf(value, copies);
  copies.set(value, copy);
  return copy;
}

function copyOf(value: object, copies: Map<object, unknown>): unknown {
  if (Array.isArray(value)) return value.map((one) => copyOnce(one, copies));
  if (value instanceof ExactNumber) return plainCopyOf(value);
  if (isJsonValue(value)) return new Map([[JSON_TEXT, value.text]]);
  const prototype: unknown = Object.getPrototypeOf(value);
  // A class instance is left unchanged: the runtime clones or rejects it.
  if (prototype !== null && prototype !== Object.prototype) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [name, copyOnce(one, copies)]),
  );
}
