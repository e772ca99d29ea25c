/**
 * Whether a PostgreSQL text may commit a part of its work before an error.
 *
 * @module
 */

import { isMark, isWord, type Token } from "./span.ts";
import { tokenize } from "./lexer.ts";
import { contentOf } from "./literals.ts";
import type { SessionAnalysis } from "./session/analyse.ts";

/**
 * Whether a DO block is atomic. Only COMMIT, ROLLBACK, and a CALL or DO that PL/pgSQL runs itself can end a
 * transaction there; statements run by EXECUTE cannot. In doubt the answer is no.
 */
export function isBlockWhole(text: string): boolean {
  if (!/(?:^|[\n\r/])[ \t\f\v]*do\b/i.test(text)) return false;
  const [first, body, ...rest] = tokenize(text, "postgres").tokens;
  // Other languages commit in other ways, such as `spi_commit()`.
  if (!isWord(first, "do") || body?.kind !== "string") return false;
  if (rest.some((token) => !isMark(token, ";"))) return false;
  const literal = text.slice(body.start, body.end);
  // Escapes are not decoded.
  if (!/^(?:\$|'[^\\]*$)/.test(literal)) return false;
  const { tokens, complete } = tokenize(contentOf(literal), "postgres");
  return complete && !tokens.some((token, at) => mayCommit(token, tokens[at + 1]));
}

function mayCommit(token: Token, next: Token | undefined): boolean {
  if (token.kind !== "word") return false;
  // `on conflict do nothing` runs no block.
  if (token.text === "do") return next?.kind === "string" || isWord(next, "language");
  return /^(?:commit|rollback|call)$/.test(token.text);
}

/**
 * Whether a PostgreSQL script is atomic. The server runs it as a single transaction, unless a COMMIT among its
 * statements ends that. It refuses procedures that commit there.
 */
export function isAllOrNothing({ effects = [] }: SessionAnalysis): boolean {
  return !effects.slice(0, -1).some(({ verb }) => /^(?:commit|end|prepare)$/.test(verb));
}

/**
 * Whether a text is DDL that commits in steps, so that an error leaves an invalid index or a partition half detached.
 * REFRESH MATERIALIZED VIEW CONCURRENTLY is one transaction.
 */
export function isConcurrentDdl(text: string): boolean {
  if (!/concurrently/i.test(text)) return false;
  const { tokens } = tokenize(text, "postgres");
  return /^(?:create|drop|reindex|alter)$/.test(tokens[0]?.text ?? "") &&
    tokens.some((token) => isWord(token, "concurrently"));
}
