/**
 * Recognises `Date` parameters.
 *
 * @module
 */

import { hasDateTag } from "../../../../src/model/values/parameter-rule.ts";

/**
 * Whether the value is a `Date`, even from another realm. Under Jest, dates from `structuredClone` or `fs.stat` fail
 * `instanceof Date`.
 */
export function isDate(value: unknown): value is Date {
  if (value instanceof Date) return true;
  return typeof value === "object" && value !== null && "getTime" in value &&
    hasDateTag(value);
}
