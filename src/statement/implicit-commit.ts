/**
 * Implicit commits: statements before which MySQL commits the open transaction. No transaction can contain
 * them, and they cannot have a token.
 *
 * @module
 */

import type { Classification, Dialect } from "../model/statement.ts";
import { isDml } from "./keywords.ts";
import { bareText, firstWords } from "./lexer.ts";
import { transactionCommand } from "./transaction-control.ts";

/**
 * Of the statements that concern the session alone, CREATE and DROP TEMPORARY do not commit, but LOCK TABLES
 * does.
 */
const TEMPORARY = /^(?:create|drop) temporary$/;
const LOCKS = /^(?:un)?lock (?:tables?$|\/\*)/;
const SET_COMMITS = /\b(?:autocommit|password|default role)\b/i;

/**
 * Further statements that end an open transaction: a new transaction, SET autocommit, SET PASSWORD (the same
 * chapter). A procedure may contain any of them.
 */
function endsOpen(text: string): boolean {
  const [word, next] = firstWords(text, "mysql", 2);
  if (word === "set") return SET_COMMITS.test(bareText(text, "mysql"));
  return word === "call" || word === "load" && next === "index" ||
    transactionCommand(text, "mysql") === "begin";
}

/** Whether a text may commit MySQL's open transaction without a COMMIT. A script may, and a text that is not understood. */
export function commitsOpen(
  dialect: Dialect,
  text: string,
  classification: Pick<Classification, "intent" | "queryType" | "statements">,
): boolean {
  if (dialect !== "mysql") return false;
  return classification.intent === "unknown" || classification.statements > 1 ||
    commitsItself(dialect, text, classification) || endsOpen(text);
}

/**
 * Whether the statement always commits by itself: schema changes, TRUNCATE, ANALYZE, LOCK TABLES and the like
 * (MySQL 8.4 manual, 15.3.3).
 */
export function commitsItself(
  dialect: Dialect,
  text: string,
  { intent, queryType }: Pick<Classification, "intent" | "queryType">,
): boolean {
  if (dialect !== "mysql") return false;
  if (isDml(queryType)) return false;
  const start = firstWords(text, dialect, 2).join(" ");
  if (intent === "ddl") return !TEMPORARY.test(start);
  return (intent === "write" && queryType === "other") || LOCKS.test(start);
}

/** The error message for such a statement with a token. */
export const COMMITS_ITSELF: string =
  "MySQL commits before this statement, whatever it belongs to (a change of the schema, TRUNCATE, LOCK TABLES and the " +
  "like): a token cannot be committed with it. Run it on its own, or with exactlyOnce: false";
