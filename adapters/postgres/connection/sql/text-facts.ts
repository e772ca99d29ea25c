/**
 * What the connector reads from a statement's text, once for each text.
 *
 * @module
 */

import { LONGEST_TEXT } from "../statements/parameter-descriptions.ts";
import { type Change, changesOf } from "./session-changes.ts";
import { hasTimeLiteral } from "./time-literals.ts";

/** Most characters in the texts that are remembered; then all are forgotten. */
const MAX_LENGTH = 1_048_576;

/** What a text says. */
export interface TextFacts {
  readonly changes: readonly Change[];
  /** Read when it is first needed: most texts with literals run once. */
  hasTimeLiteral?: boolean;
}

/** Results of pure functions, which all connections share. */
const known = new Map<string, TextFacts>();
let length = 0;

/** The facts of a text. */
export function factsOf(text: string): TextFacts {
  let facts = known.get(text);
  if (facts !== undefined) return facts;
  facts = { changes: changesOf(text) };
  if (text.length > LONGEST_TEXT) return facts;
  length += text.length;
  if (length > MAX_LENGTH) {
    known.clear();
    length = text.length;
  }
  known.set(text, facts);
  return facts;
}

/** Whether the meaning of a text is fixed when it is parsed: it must not be prepared. */
export function isFixedByParse(text: string): boolean {
  return factsOf(text).hasTimeLiteral ??= hasTimeLiteral(text);
}
