/**
 * Transaction control: which transactions the statements of a text begin and end. The core and the adapters recognise
 * transaction commands here: by a plan's `control`, or without a plan by `transactionCommand`.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isDml } from "./keywords.ts";
import { isWord, type Span, wordAt, wordsOf } from "./span.ts";
import { splitStatements } from "./statements.ts";
import { firstWord, firstWords, tokenize, type Tokens } from "./lexer.ts";

/** A transaction command in any spelling: `begin` is also START TRANSACTION, `commit` is END, and `rollback` is ABORT. */
export type TransactionCommand =
  | "begin"
  | "commit"
  | "rollback"
  | "savepoint"
  | "release"
  | "rollback to"
  | "set transaction"
  | "set constraints"
  | "prepare transaction"
  | "commit prepared"
  | "rollback prepared"
  | "xa";

/** The effect of a text on transactions. */
export interface TransactionControl {
  /** The text begins a transaction and does not end it. */
  readonly leavesOpen: boolean;
  /** The text ends a transaction that it did not begin. */
  readonly endsOther: boolean;
  /** The text begins or ends a transaction, or may do so. */
  readonly movesBoundary: boolean;
  /** A statement that needs a transaction which the text did not begin: `SET CONSTRAINTS`, `SAVEPOINT`. */
  readonly needsOther: string | undefined;
  /** For each statement; `undefined` for one that is no transaction command. */
  readonly commands: readonly (TransactionCommand | undefined)[];
  /** If the text is a single BEGIN: its words in lower case, with one space between them. */
  readonly loneBegin: string | undefined;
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
  const spans = splitStatements(tokens, dialect);
  const commands = spans.map((span) => commandIn(span, dialect));
  for (const span of spans) {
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
  const [first] = spans;
  const loneBegin = complete && first && spans.length === 1 && commands[0] === "begin"
    ? wordsOf(tokens.slice(first.from, first.to)).join(" ")
    : undefined;
  return { leavesOpen: isOpen, endsOther, movesBoundary, needsOther, commands, loneBegin };
}

/** Reads a whole text, for a caller that has no plan. */
export function controlOf(text: string, dialect: Dialect): TransactionControl {
  return readTransactionControl(tokenize(text, dialect), dialect);
}

/** The command of a text's first statement. Only the start of the text is read. */
export function transactionCommand(text: string, dialect: Dialect): TransactionCommand | undefined {
  const first = firstWord(text, dialect);
  // Most texts are a query or a write, or have one word.
  if (isDml(first) || first.length === text.length) return commandOf(dialect, first);
  const [word, next, third] = firstWords(text, dialect, 3);
  return commandOf(dialect, word, next, third);
}

function commandIn(span: Span, dialect: Dialect): TransactionCommand | undefined {
  const { from } = span;
  return commandOf(dialect, wordAt(span, from), wordAt(span, from + 1), wordAt(span, from + 2));
}

function commandOf(
  dialect: Dialect,
  word = "",
  next = "",
  third = "",
): TransactionCommand | undefined {
  switch (word) {
    case "begin":
    case "savepoint":
    case "release":
    case "xa":
      return word;
    case "start":
      return next === "transaction" ? "begin" : undefined;
    case "commit":
      return next === "prepared" ? "commit prepared" : word;
    case "rollback":
      if (next === "prepared") return "rollback prepared";
      return next === "to" || third === "to" ? "rollback to" : word;
    case "end":
      return dialect === "postgres" ? "commit" : undefined;
    case "abort":
      return dialect === "postgres" ? "rollback" : undefined;
    case "prepare":
      return next === "transaction" ? "prepare transaction" : undefined;
    case "set":
      return next === "transaction" || next === "constraints" ? `set ${next}` : undefined;
    default:
      return undefined;
  }
}

/** What one statement does to the transaction. */
export function stepOf(span: Span, dialect: Dialect): Step {
  const command = commandIn(span, dialect);
  switch (command) {
    case "begin":
      return "begins";
    case "commit":
    case "rollback":
      return endOf(span);
    case "prepare transaction":
      return "ends";
    case "savepoint":
    case "release":
    case "rollback to":
      return { inside: command.toUpperCase() };
    case "set transaction":
    case "set constraints":
      return dialect === "mysql" ? "none" : { inside: command.toUpperCase() };
    case "xa": {
      const next = wordAt(span, span.from + 1);
      if (next === "start" || next === "begin") return "begins";
      return next === "recover" ? "none" : "ends";
    }
    // A prepared transaction belongs to no connection.
    case "commit prepared":
    case "rollback prepared":
    case undefined:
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
