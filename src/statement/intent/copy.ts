/**
 * COPY: it reads only if it copies rows to the client, and its source only reads.
 *
 * @module
 */

import { inspect, type Rules } from "./contents.ts";
import { afterParenthesis, isMark, type Span, wordAt } from "../span.ts";
import { scan } from "../lists.ts";
import { splitStatements } from "../statements.ts";
import { classified, type StatementFinding } from "./verbs.ts";
import { beginsQuery } from "../keywords.ts";

/** Classifies PostgreSQL's `COPY table (columns) | (query) TO | FROM …`. */
export function readCopy(span: Span, rules: Rules): StatementFinding {
  const source = span.from + 1;
  const isQuery = isMark(span.tokens[source], "(");
  const at = endOfSource(span);
  const toClient = wordAt(span, at) === "to" && wordAt(span, at + 1) === "stdout";
  if (!toClient) {
    // The query is not examined, because only a superuser's runs at all. A WHERE is.
    const leavesState = isQuery || inspect({ ...span, from: at }, rules).finding.leavesState;
    const because = wordAt(span, at) === "from" ? "COPY … FROM" : "COPY … TO a place on the server";
    return { ...classified("write", "copy", because), leavesState };
  }
  if (!isQuery) return classified("read", "copy", "");
  let first = source;
  while (first < at && isMark(span.tokens[first], "(")) first++;
  const { finding } = inspect({ ...span, from: source + 1, to: at - 1 }, rules);
  const understood = finding.intent !== "read" ||
    beginsQuery(wordAt(span, first));
  return understood
    ? { ...finding, queryType: "copy" }
    : classified("write", "copy", "COPY of something that is not a query");
}

function endOfSource(span: Span): number {
  let at = span.from + 1;
  while (at < span.to && !/^(?:to|from)$/.test(wordAt(span, at))) {
    at = isMark(span.tokens[at], "(") ? afterParenthesis(span, at) : at + 1;
  }
  return at;
}

/** For each COPY of a text, where its data comes from or goes to: `from stdin`, `to stdout`, … */
export function copyDirections(text: string): string[] {
  return splitStatements(scan(text, "postgres").tokens, "postgres").flatMap((span) => {
    const at = endOfSource(span);
    return wordAt(span, span.from) === "copy" ? `${wordAt(span, at)} ${wordAt(span, at + 1)}` : [];
  });
}
