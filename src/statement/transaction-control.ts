/**
 * Transaction control: which transactions the statements of a text begin and end.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isWord, type Span, wordAt } from "./span.ts";
import { splitStatements } from "./statements.ts";
import type { Tokens } from "./lexer.ts";

/** The effect of a text on transactions. */
export interface TransactionControl {
  /** The text begins a transaction and does not end it. */
  readonly leavesOpen: boolean;
  /** The text ends a transaction that it did not begin. */
  readonly endsOther: boolean;
  /** The text begins or ends a transaction, or may do so. */
  readonly movesBoundary: boolean;
  /** A statement that needs a transaction which the text did not begin: `SET CONSTRAINTS`, `SAVEPOINT`. */
  readonly needsOther?: string;
}

type Step = "begins" | "ends" | "chains" | "none" | { readonly inside: string };

/** Reads a text. In doubt, `movesBoundary` is true. */
export function readTransactionControl(
  { tokens, complete }: Tokens,
  dialect: Dialect,
): TransactionControl {
  let isOpen = false;
  let endsOther = false;
  let movesBoundary = !complete || tokens.some(({ kind }) => kind === "executable");
  let needsOther: string | undefined;
  for (const span of splitStatements(tokens, dialect)) {
    const step = stepOf(span, dialect);
    if (step === "none") continue;
    if (typeof step === "object") {
      if (!isOpen) needsOther ??= step.inside;
      continue;
    }
    movesBoundary = true;
    if (step !== "begins" && !isOpen) endsOther = true;
    isOpen = step !== "ends";
  }
  const control = { leavesOpen: isOpen, endsOther, movesBoundary };
  return needsOther === undefined ? control : { ...control, needsOther };
}

/** What one statement does to the transaction. */
export function stepOf(span: Span, dialect: Dialect): Step {
  const word = wordAt(span, span.from);
  const next = wordAt(span, span.from + 1);
  const third = wordAt(span, span.from + 2);
  switch (word) {
    case "begin":
      return "begins";
    case "start":
      return next === "transaction" ? "begins" : "none";
    case "commit":
    case "rollback":
      // A prepared transaction belongs to no connection.
      if (next === "prepared") return "none";
      if (word === "rollback" && (next === "to" || third === "to")) {
        return { inside: "ROLLBACK TO" };
      }
      return endOf(span);
    case "end":
    case "abort":
      return dialect === "postgres" ? endOf(span) : "none";
    case "prepare":
      return next === "transaction" ? "ends" : "none";
    case "savepoint":
    case "release":
      return { inside: word.toUpperCase() };
    case "set":
      if (dialect === "mysql") return "none";
      return next === "constraints" || next === "transaction"
        ? { inside: `SET ${next.toUpperCase()}` }
        : "none";
    case "xa":
      if (next === "start" || next === "begin") return "begins";
      return next === "recover" ? "none" : "ends";
    default:
      return "none";
  }
}

/** The effect of a COMMIT or ROLLBACK: `and chain` begins the next transaction at once, `and no chain` does not. */
function endOf({ tokens, from, to }: Span): Step {
  const isChained = tokens.slice(from, to).some((token, at, all) =>
    isWord(token, "chain") && !isWord(all[at - 1], "no")
  );
  return isChained ? "chains" : "ends";
}
