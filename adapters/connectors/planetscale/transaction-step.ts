/**
 * Recognizes statements that begin or end a transaction.
 *
 * @module
 */

/** Whitespace and comments before the first keyword. */
const LEADING = /^(?:\s|#[^\n]*(?:\n|$)|--\s[^\n]*(?:\n|$)|\/\*(?!!|M!)[^]*?\*\/)*/;

/** `commits first`: MySQL commits before such a statement, even if it then fails (MySQL 8.4 manual, 15.3.3). */
export type TransactionStep =
  | "begins"
  | "commits"
  | "commits first"
  | "rolls back"
  | "rolls back part";

/** The statement's effect on the transaction, or `undefined` if it has none. */
export function stepOf(text: string): TransactionStep | undefined {
  const words = text.slice(LEADING.exec(text)?.[0].length ?? 0, MAX_LENGTH).toLowerCase();
  if (/^(?:begin|start\s+transaction)\b/.test(words)) return "begins";
  if (/^commit\b/.test(words)) return "commits";
  if (/^rollback\b(?!\s+(?:work\s+)?to\b)/.test(words)) return "rolls back";
  if (/^rollback\b/.test(words)) return "rolls back part";
  return /^(?:create|alter|drop|rename|truncate)\b(?!\s+temporary\b)/.test(words)
    ? "commits first"
    : undefined;
}

/**
 * Only this many characters are examined, including comments. A transaction whose BEGIN comes later in the text is not
 * tracked, and is left to the server's timeout if it is abandoned.
 */
const MAX_LENGTH = 2_000;
