/**
 * The session's locks that a statement takes and releases, wherever in it the calls stand.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { stateOf } from "../functions/effects.ts";
import { tokenize } from "../lexer.ts";
import { isMark, isName, type Span, type Token, wordAt } from "../span.ts";
import type { SessionUse } from "./session-use.ts";

/** The functions that release such a lock. */
export const UNLOCKS: RegExp =
  /^(?:pg_advisory_unlock(?:_shared|_all)?|release_lock|release_all_locks)$/;

/**
 * Reads one statement.
 *
 * @param calls the functions that the classification has found it to run
 */
export function readLocks(
  span: Span,
  calls: readonly string[],
  text: string,
  dialect: Dialect,
): Pick<SessionUse, "locks" | "unlocks"> {
  const names = [...calls, ...unclassifiedCalls(span, text, dialect)]
    .map((name) => name.toLowerCase());
  if (names.some((name) => UNLOCKS.test(name))) return { unlocks: true };
  const name = names.find((one) => stateOf(one, dialect) === "lock");
  return name === undefined ? {} : { locks: `${name}()` };
}

/** Whether the function returns at once if another session has the lock. Only its caller learns the outcome. */
export function isTry(by: string): boolean {
  return by.startsWith("pg_try_");
}

/** The calls in a DO block, and in MySQL's statements that evaluate expressions. */
function unclassifiedCalls(span: Span, text: string, dialect: Dialect): string[] {
  const verb = wordAt(span, span.from), tokens = span.tokens.slice(span.from, span.to);
  if (dialect === "mysql") return /^(?:do|set|call)$/.test(verb) ? namesCalledIn(tokens) : [];
  if (verb !== "do") return [];
  return tokens.filter(({ kind }) => kind === "string").flatMap(({ start, end }) =>
    namesCalledIn(tokenize(contentOf(text.slice(start, end)), dialect).tokens)
  );
}

function namesCalledIn(tokens: readonly Token[]): string[] {
  return tokens.filter((token, at) => isName(token) && isMark(tokens[at + 1], "("))
    .map(({ text }) => text);
}

/** The code between the quotes of a string. */
export function contentOf(literal: string): string {
  if (!literal.startsWith("$")) {
    return literal.slice(literal.indexOf("'") + 1, -1).replaceAll("''", "'");
  }
  const quoteLength = literal.indexOf("$", 1) + 1;
  return literal.slice(quoteLength, -quoteLength);
}
