/**
 * The HTTP header `Retry-After` (RFC 9110, 10.2.3).
 *
 * @module
 */

/** The delay in milliseconds. A date counts only if `now` is given, because the two clocks may differ. */
export function readRetryAfter(header: string | null, now: number = NaN): number | undefined {
  const text = header?.trim() ?? "";
  const ms = /^\d{1,9}(?:\.\d+)?$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - now;
  return Number.isNaN(ms) ? undefined : Math.max(0, ms);
}
