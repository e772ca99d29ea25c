/**
 * The intent of one statement. Its first word decides, and for one that begins like a read, its contents.
 *
 * @module
 */

import type { QueryType } from "../../model/statement.ts";
import { inspect, type Rules } from "./contents.ts";
import { writing } from "../finding.ts";
import { readCopy } from "./copy.ts";
import { readExplain } from "./explain.ts";
import { isMark, type Span, wordAt } from "../span.ts";
import { evaluatedIn, isHeld, mayCreateTemporary, writesSettings } from "../session/clauses.ts";
import {
  classified,
  notUnderstood,
  readVerb,
  type StatementFinding,
  TRANSACTION,
} from "./verbs.ts";
import { beginsQuery, isWriteVerb } from "../keywords.ts";

/** Classifies one statement. Never throws: a statement that it does not understand is `unknown`. */
export function readStatement(span: Span, rules: Rules): StatementFinding {
  const first = span.tokens[span.from];
  if (isMark(first, "(")) return readQuery(span, rules);
  if (first?.kind === "executable") return notUnderstood("begins with a comment that MySQL runs");
  if (first?.kind !== "word") return notUnderstood("does not begin with a known word");
  const word = first.text;
  if (beginsQuery(word)) return readQuery(span, rules);
  if (isWriteVerb(word)) return readWrite(span, rules, word);
  if (word === "explain") return readExplain(span, rules, readStatement);
  if (rules.dialect === "mysql") {
    if (word === "replace") return readWrite(span, rules, "insert");
    if (word === "describe" || word === "desc") return readExplain(span, rules, readStatement);
    if (word === "show" && showsSession(span)) {
      return classified("session", "other", "reads what its connection remembers");
    }
  } else if (word === "copy") return readCopy(span, rules);
  const byVerb = readVerb(word, rules.dialect);
  return byVerb
    ? withEvaluated(withClauses(byVerb, span, rules), span, rules)
    : notUnderstood(`begins with ${word.slice(0, 40).toUpperCase()}, which is not known`);
}

/** Classifies SELECT, VALUES, TABLE, WITH, and a parenthesis before one of them. */
function readQuery(span: Span, rules: Rules): StatementFinding {
  let at = span.from;
  while (at < span.to && isMark(span.tokens[at], "(")) at++;
  if (!beginsQuery(wordAt(span, at))) {
    return notUnderstood("does not begin with a known word");
  }
  const { finding, verb } = inspect(span, rules);
  return { ...finding, queryType: queryTypeOf(verb) };
}

function queryTypeOf(verb: string): QueryType {
  if (isWriteVerb(verb)) return verb;
  return verb === "replace" ? "insert" : "select";
}

function readWrite(
  span: Span,
  rules: Rules,
  queryType: "insert" | "update" | "delete" | "merge",
): StatementFinding {
  const { finding } = inspect(span, rules);
  // The statement's own verb is the reason. Its contents only add the session state that it leaves.
  const grave = finding.intent === "unknown" ? finding : writing(queryType.toUpperCase());
  const leavesState = finding.leavesState || writesSettings(span);
  const doubt = finding.callsUnknown ? { callsUnknown: finding.callsUnknown } : undefined;
  return { ...grave, ...doubt, leavesState, queryType };
}

/** Whether MySQL's SHOW is about the state of the connection. */
function showsSession(span: Span): boolean {
  const rest = [wordAt(span, span.from + 1), wordAt(span, span.from + 2)];
  return rest.some((word) => /^(?:warnings|errors|profiles?)$/.test(word)) || rest[0] === "count";
}

/** Adds the session state and the unknown calls of what a utility statement evaluates. */
function withEvaluated(own: StatementFinding, span: Span, rules: Rules): StatementFinding {
  const part = evaluatedIn(span), calls: string[] = [];
  if (part.from >= part.to) return own;
  const { leavesState, callsUnknown } = inspect(part, { ...rules, calls }).finding;
  // The clauses of an ALTER look like unknown calls: `using gist (a)`.
  if (!leavesState && wordAt(span, span.from) === "alter") return own;
  for (const name of calls) rules.calls?.push(name);
  return {
    ...own,
    ...callsUnknown && { callsUnknown },
    leavesState: own.leavesState || leavesState,
  };
}

/** Corrects what the first word says by the words that follow. */
function withClauses(reading: StatementFinding, span: Span, rules: Rules): StatementFinding {
  const next = wordAt(span, span.from + 1);
  switch (wordAt(span, span.from)) {
    case "declare":
      // A cursor ends with its transaction, unless it is declared WITH HOLD.
      return { ...reading, leavesState: isHeld(span) };
    case "create":
      return mayCreateTemporary(span)
        ? { ...reading, leavesState: true, because: "makes something that lives on its connection" }
        : reading;
    case "prepare":
    case "start":
      return next === "transaction" ? TRANSACTION : reading;
    case "drop":
      return next === "prepare" ? { ...reading, intent: "session", queryType: "session" } : reading;
    case "set":
      return rules.dialect === "mysql" ? reading : withScopeOfSet(reading, span);
    default:
      return reading;
  }
}

/** Corrects the finding for a PostgreSQL SET that ends with its transaction. */
function withScopeOfSet(reading: StatementFinding, span: Span): StatementFinding {
  const next = wordAt(span, span.from + 1);
  // `set local.name = …` sets a variable of the application.
  if (isMark(span.tokens[span.from + (next === "session" ? 3 : 2)], ".")) return reading;
  if (next === "local") {
    return { ...reading, leavesState: false, because: "sets for a transaction" };
  }
  const isOfTransaction = next === "constraints" || next === "transaction" ||
    next === "session" && wordAt(span, span.from + 2) === "transaction";
  return isOfTransaction ? TRANSACTION : reading;
}
