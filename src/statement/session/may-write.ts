/**
 * Whether a query whose result goes into session state may also write: `create temp table gone as with d as (delete …)`.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { inspect } from "../intent/contents.ts";
import { effectOf } from "../functions/effects.ts";
import { NONE } from "../functions/function-rules.ts";
import { isMark, type Span, wordAt } from "../span.ts";
import { isWriteVerb } from "../keywords.ts";

/** Whether a part of the span writes, or calls a function that may. */
export function mayWrite(span: Span, dialect: Dialect): boolean {
  for (let at = span.from; at < span.to; at++) {
    const word = wordAt(span, at);
    if (isMark(span.tokens[at + 1], "(")) {
      if (effectOf(word, dialect)?.intent === "write") return true;
    } else if (isMark(span.tokens[at - 1], "(") && isWriteVerb(word)) {
      return true;
    }
  }
  return inspect(span, { dialect, writing: NONE, reading: NONE }).finding.callsUnknown === true;
}
