/**
 * Estimates the memory that a prepared statement takes in the server's backend: its parse trees and its generic plan.
 *
 * The figures are fitted to `pg_backend_memory_contexts` of PostgreSQL 15. No text shows the partitions of a table or the
 * query of a view, so they do not count.
 *
 * @module
 */

import { MAX_USUAL_TEXT } from "../../../../src/model/text-cache.ts";

const SAMPLE_LENGTH = 8_192;
const STATEMENT_BYTES = 9_000;
const CHARACTER_BYTES = 2;
/** For each column of the result. */
export const COLUMN_BYTES = 680;

/** The words that count. An estimate needs no second pass of the lexer. */
const WORDS = /,|'[^']*'|(?<![\w$.])\d|\b(?:and|or|when|join|union|default|null|true|false)\b/gi;

/** What a word of the text adds. A comma stands for an item of a list, such as a parameter. */
function bytesOf(word: string): number {
  switch (word) {
    case ",":
      return 300;
    case "and":
    case "or":
    case "when":
      return 1_500;
    case "join":
    case "union":
      return 14_000;
    default:
      // A constant takes more than a parameter.
      return 150;
  }
}

/** Without the columns of the result. */
export function planBytes(text: string): number {
  const { length } = text;
  // A bulky text is mostly one long list, which includes its middle.
  const sample = length > MAX_USUAL_TEXT
    ? text.slice(length / 2, length / 2 + SAMPLE_LENGTH)
    : text;
  const words: readonly string[] = sample.match(WORDS) ?? [];
  const ofWords = words.reduce((sum, word) => sum + bytesOf(word.toLowerCase()), 0);
  return STATEMENT_BYTES + CHARACTER_BYTES * length +
    (sample === text ? ofWords : Math.round(ofWords * length / SAMPLE_LENGTH));
}
