/**
 * Finds the holdfast client of an equal configuration, for the entries that stand in for a driver.
 *
 * @module
 */

import { evictOldest } from "../postgres/protocol/evict-oldest.ts";

/** Deeper objects are compared by identity, which also ends a cycle. */
const MAX_DEPTH = 6;

const ids = new WeakMap<object, number>();
let lastId = 0;

/**
 * Serializes a value for a key: plain data by content, because programs write or copy it for each client; the rest by
 * identity, as `#1`.
 */
export function configKey(value: unknown, depth: number = MAX_DEPTH): string {
  if (typeof value === "string" || value instanceof Uint8Array) return JSON.stringify(value);
  if (Object(value) !== value) return String(value);
  const object = value as Record<string, unknown>;
  const prototype = Reflect.getPrototypeOf(object);
  const isPlain = Array.isArray(value) || prototype === null || prototype === Object.prototype;
  if (isPlain && depth > 0) {
    const fields = Object.getOwnPropertyNames(object).sort();
    return `{${fields.map((name) => `${name}:${configKey(object[name], depth - 1)}`).join()}}`;
  }
  if (!ids.has(object)) ids.set(object, ++lastId);
  return `#${ids.get(object)}`;
}

/** Finds or creates an entry of a cache that keeps those that were used last. */
export function recentEntry<Entry>(
  cache: Map<string, Entry>,
  key: string,
  create: () => Entry,
  maxSize: number,
): Entry {
  const entry = cache.get(key) ?? create();
  cache.delete(key);
  cache.set(key, entry);
  evictOldest(cache, maxSize);
  return entry;
}
