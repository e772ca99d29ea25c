/**
 * DECLARE: whether its cursor outlasts the transaction.
 *
 * @module
 */

import { type Span, wordAt } from "./span.ts";

/** Whether the cursor is declared WITH HOLD. Its query, after FOR, may use that word as a name. */
export function isHeld(span: Span): boolean {
  for (let at = span.from; at < span.to && wordAt(span, at) !== "for"; at++) {
    if (wordAt(span, at) === "with" && wordAt(span, at + 1) === "hold") return true;
  }
  return false;
}
