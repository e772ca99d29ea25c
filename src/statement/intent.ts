/**
 * The intent of one statement. Its first word decides, and for one that begins like a read, its contents.
 *
 * @module
 */

import type { QueryType } from "../model/statement.ts";
import { inspect, type Rules } from "./contents.ts";
import { add, writing } from "./finding.ts";
import { readCopy } from "./copy.ts";
import { readExplain } from "./explain.ts";
import { isMark, type Span, wordAt } from "./span.ts";
import { evaluatedIn, isHeld, mayCreateTemporary, writesSettings } from "./session/clauses.ts";
import {
  classified,
  notUnderstood,
  readVerb,
  type StatementFinding,
  TRANSACTION,
} from "./verbs.ts";
import { beginsQuery, isWriteVerb } from "./keywords.ts";

/** Classifies one statement. Never throws: a statement that it does not understand is `unknown`. */
export function readStatement(span: Span, rules: Rules): StatementFinding {
  const first = span.tokens[span.from];
  if (isMark(first, "(")) return readQuery(span, rules);
  if (first?.kind === "executable") return notUnderstood("begins with a comment that MySQL runs");
  if (first?.kind !== "word") return notUnderstood("does not begin with a known word");
  if (beginsQuery(first.text)) return readQuery(span, rules);
  if (isWriteVerb(first.text)) return readWrite(span, rules, first.text);
  switch (first.text) {
    case "replace":
      return rules.dialect === "mysql" ? readWrite(span, rules, "insert") : unknownWord(first.text);
    case "explain":
      return readExplain(span, rules, readStatement);
    case "describe":
    case "desc":
      return rules.dialect === "mysql"
        ? readExplain(span, rules, readStatement)
        : unknownWord(first.text);
    case "show":
      return readShow(span, rules);
    case "help":
      return rules.dialect === "mysql" ? READS : unknownWord(first.text);
    case "copy":
      return rules.dialect === "postgres" ? readCopy(span, rules) : unknownWord(first.text);
    case "declare":
      return rules.dialect === "postgres"
        ? withEvaluated(readDeclare(span), span, rules)
        : unknownWord(first.text);
    default:
      return withEvaluated(readOther(span, rules, first.text), span, rules);
  }
}

const READS: StatementFinding = classified("read", "other", "");

function unknownWord(word: string): StatementFinding {
  return notUnderstood(`begins with ${word.slice(0, 40).toUpperCase()}, which is not known`);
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
  const writes = writing(queryType.toUpperCase());
  const { finding } = inspect(span, rules);
  // The statement's own verb is the reason. Its contents only add the session state that it leaves.
  const grave = finding.intent === "unknown" ? add(writes, finding) : writes;
  const leavesState = finding.leavesState || writesSettings(span);
  const doubt = finding.callsUnknown === true ? { callsUnknown: true as const } : {};
  return { ...grave, ...doubt, leavesState, queryType };
}

/** Classifies SHOW. PostgreSQL shows a setting; MySQL shows many things, some of them state of the connection. */
function readShow(span: Span, rules: Rules): StatementFinding {
  const rest = [wordAt(span, span.from + 1), wordAt(span, span.from + 2)];
  const own = rules.dialect === "mysql" &&
    (rest.some((word) => /^(?:warnings|errors|profiles?)$/.test(word)) || rest[0] === "count");
  if (!own) return READS;
  return { ...READS, intent: "session", because: "reads what its connection remembers" };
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

/** Classifies DECLARE. A cursor ends with its transaction, unless it is declared WITH HOLD. */
function readDeclare(span: Span): StatementFinding {
  return classified("session", "session", "opens a cursor on its connection", isHeld(span));
}

function readOther(span: Span, rules: Rules, word: string): StatementFinding {
  const reading = readVerb(word, rules.dialect);
  if (reading === undefined) return unknownWord(word);
  const next = wordAt(span, span.from + 1);
  const third = wordAt(span, span.from + 2);
  switch (word) {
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
      // `set local.name = …` sets a variable of the application.
      if (
        rules.dialect === "mysql" ||
        isMark(span.tokens[span.from + (next === "session" ? 3 : 2)], ".")
      ) return reading;
      if (next === "local") {
        return { ...reading, leavesState: false, because: "sets for a transaction" };
      }
      return next === "constraints" || next === "transaction" ||
          next === "session" && third === "transaction"
        ? TRANSACTION
        : reading;
    default:
      return reading;
  }
}
