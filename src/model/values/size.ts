/**
 * The size of a row or of parameters.
 *
 * @module
 */

/** An estimate. It ends at `depth`, because a value may contain itself. */
export function bytesOf(value: unknown, depth = 16): number {
  if (typeof value === "string") return 8 + value.length;
  if (typeof value !== "object" || value === null || depth === 0) return 8;
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return value.byteLength;
  return Object.values(value).reduce<number>((sum, one) => sum + bytesOf(one, depth - 1), 8);
}
