/**
 * Limits the size of a small cache.
 *
 * @module
 */

/** Call this after adding an entry. */
export function evictOldest<Key>(cache: Map<Key, unknown> | Set<Key>, maxSize: number): void {
  const [oldest] = cache.keys();
  if (cache.size > maxSize) cache.delete(oldest as Key);
}
