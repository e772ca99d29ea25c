/**
 * Estimates the memory that a prepared statement takes in the server's backend: its parse trees and its generic plan.
 *
 * The figures are fitted to `pg_backend_memory_contexts` of PostgreSQL 15. No text shows the partitions of a table or the
 * query of a view, so they do not count.
 *
 * @module
 */

import { wordsIn } from "../../../../src/statement/lexer.ts";

const STATEMENT_BYTES = 9_000;
const CHARACTER_BYTES = 2;
/** For each column of the result. */
export const COLUMN_BYTES = 680;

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
      return /^(?:['\d]|(?:default|null|true|false)$)/.test(word) ? 150 : 0;
  }
}

/** Without the columns of the result. */
export function planBytes(text: string): number {
  const ofWords = wordsIn(text).reduce((sum, word) => sum + bytesOf(word), 0);
  return STATEMENT_BYTES + CHARACTER_BYTES * text.length + ofWords;
}
