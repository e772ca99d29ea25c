/**
 * The commands of psql in a file's text. psql runs them itself, and the server knows none.
 *
 * @module
 */

import { QueryError } from "../errors.ts";
import type { Tokens } from "./lexer.ts";
import { scanEscaped } from "./lists.ts";
import { endOfMatch } from "./literals.ts";
import { isMark, isWord, type Token } from "./span.ts";

/** The error of a text with such a command. */
export interface PsqlCommand {
  readonly message: string;
  /** As in the server's errors: in characters, from 1. */
  readonly position: number;
}

/** pg_dump encloses a dump in these. They only keep psql from running other commands. */
const RESTRICT = /\\(?:un)?restrict[ \t]+\w+/y;
const COMMAND = /\\(?:[a-z]+|[.!?;])?/iy;
/** The line after the rows of a COPY. */
const END_OF_ROWS = /^\\\.$/m;

/** The text with spaces in place of `\restrict key` and `\unrestrict key`, so that positions in it stay the same. */
export function withoutRestrict(text: string, { tokens }: Tokens): string {
  let sql = "";
  for (const { start } of tokens.filter(isBackslash)) {
    const end = endOfMatch(text, start, RESTRICT);
    if (end > start) sql = (sql + text.slice(sql.length, start)).padEnd(end);
  }
  return sql + text.slice(sql.length);
}

/** The first command. There is none if the text is SQL with `standard_conforming_strings` off. */
export function findPsqlCommand(text: string, scanned: Tokens): PsqlCommand | undefined {
  const { tokens } = scanned;
  let verb = tokens[0];
  for (const [at, token] of tokens.entries()) {
    const { start } = token;
    if (isBackslash(token)) {
      const name = text.slice(start, endOfMatch(text, start, COMMAND));
      return scanEscaped(text, scanned) ? undefined : commandAt(text, start, name);
    }
    if (isMark(token, ";")) verb = tokens[at + 1];
    // Its rows are no SQL, so the tokens after it mean nothing.
    const rows = isWord(verb, "copy") && isWord(token, "stdin")
      ? text.slice(start).search(END_OF_ROWS)
      : -1;
    if (rows >= 0) return commandAt(text, start + rows, "\\.");
  }
  return undefined;
}

/** A syntax error, as the server would report. */
export function psqlError({ message, position }: PsqlCommand): QueryError {
  return new QueryError(message, "42601", { severity: "ERROR", position }, { kind: "statement" });
}

function commandAt(text: string, start: number, name: string): PsqlCommand {
  const before = text.slice(0, start);
  const instead = name === "\\."
    ? 'dump the rows with pg_dump --inserts, load them with "holdfast/copy"'
    : "remove it";
  return {
    message: `${name} in line ${before.split("\n").length} is a command of psql, not SQL. ` +
      `Nothing was sent: ${instead}, or run the file with psql`,
    position: before.replace(/[\ud800-\udbff]/g, "").length + 1,
  };
}

function isBackslash(token: Token): boolean {
  return isMark(token, "\\");
}
