/**
 * Finds the parameters that are assigned directly to a column.
 *
 * The driver normally declares a byte array parameter as `bytea`; otherwise `select length($1)` would count characters.
 * But the server silently stores a `bytea` in a text column as `\x…`. So a directly assigned parameter stays
 * undeclared, and gets the column's type.
 *
 * @module
 */

import { wordsIn } from "../../../../src/statement/lexer.ts";

/** The tokens that may follow an assignment, as in `set a = $1 where …`. */
const AFTER_ASSIGNMENT: ReadonlySet<string> = new Set(
  [",", ")", ";", "", "where", "from", "returning", "when"],
);

/** One nesting level: the statement, or a pair of parentheses. `row` is a list of column values. */
interface NestingLevel {
  clause: "none" | "insert" | "values" | "set" | "row";
}

/** The numbers (1 for `$1`) of the parameters that are a column's whole value. */
export function columnValues(text: string): ReadonlySet<number> {
  const words = /insert|update/i.test(text) ? wordsIn(text) : [];
  return new Set([...assignedWords(words)].map((at) => Number(words[at]?.slice(1))));
}

/** The positions of those parameters among the words of a text. */
export function assignedWords(tokens: readonly string[]): ReadonlySet<number> {
  const found = new Set<number>();
  const outer: NestingLevel[] = [];
  let level: NestingLevel = { clause: "none" };
  for (let i = 0; i < tokens.length; i++) {
    const token = tokens[i] ?? "", before = tokens[i - 1] ?? "";
    if (token === "(") {
      outer.push(level);
      level = { clause: opensRow(level, before) ? "row" : "none" };
    } else if (token === ")") {
      level = outer.pop() ?? { clause: "none" };
    } else if (token.length > 1 && token.startsWith("$")) {
      if (isWhole(level, before, tokens[i + 1] ?? "")) found.add(i);
    } else {
      level.clause = clauseAfter(token, level.clause);
    }
  }
  return found;
}

function opensRow({ clause }: NestingLevel, before: string): boolean {
  if (clause === "values") return before === "values" || before === ",";
  // `set (a, b) = ($1, $2)`
  return clause === "set" && before === "=";
}

function isWhole({ clause }: NestingLevel, before: string, after: string): boolean {
  if (clause === "row") {
    return (before === "(" || before === ",") && (after === "," || after === ")");
  }
  return clause === "set" && before === "=" && AFTER_ASSIGNMENT.has(after);
}

function clauseAfter(token: string, clause: NestingLevel["clause"]): NestingLevel["clause"] {
  switch (token) {
    case "insert":
      return "insert";
    case "values":
      // VALUES outside an INSERT, as in `from (values ($1))`, assigns no column.
      return clause === "insert" ? "values" : clause;
    case "set":
      return "set";
    case "select":
    case "where":
    case "from":
    case "returning":
    case "when":
    case ";":
      return "none";
    default:
      return clause;
  }
}
