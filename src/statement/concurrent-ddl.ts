/**
 * Concurrent DDL: PostgreSQL commits it in steps, and an error leaves an invalid index or a partition half detached.
 *
 * @module
 */

import { tokenize } from "./lexer.ts";
import { isWord } from "./span.ts";

/** Whether a text is such a statement. REFRESH MATERIALIZED VIEW CONCURRENTLY is one transaction. */
export function isConcurrentDdl(text: string): boolean {
  if (!/concurrently/i.test(text)) return false;
  const { tokens } = tokenize(text, "postgres");
  return /^(?:create|drop|reindex|alter)$/.test(tokens[0]?.text ?? "") &&
    tokens.some((token) => isWord(token, "concurrently"));
}
