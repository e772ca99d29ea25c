/**
 * Recognises Temporal's values, also those of a polyfill.
 *
 * @module
 */

import { kindOf } from "./parameter-rule.ts";

/** The name of the value's class, such as `Instant`. `undefined` unless it is a value of Temporal. */
export function temporalName(value: unknown): string | undefined {
  return typeof value === "object" ? /^Temporal\.(.+)/.exec(kindOf(value))?.[1] : undefined;
}
