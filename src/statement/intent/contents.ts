/**
 * The contents of a statement that begins like a read: parts that write, locks, function calls.
 *
 * A `SELECT` alone says little, because a CTE, a lock or a function in it may write.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { add, CALLS_UNKNOWN, type Finding, READS, session, writing } from "../finding.ts";
import { findEffect, isListed, type Listed } from "../functions/function-rules.ts";
import { isCall, isReserved } from "../functions/calls.ts";
import { isLocal } from "../functions/session-arguments.ts";
import { isKnown } from "../functions/known-functions.ts";
import { beginsQuery } from "../keywords.ts";
import { isMark, isName, isWord, type Span, type Token, wordAt } from "../span.ts";
import {
  addUnknownCall,
  closeScope,
  endSources,
  openScope,
  readSource,
  startSources,
} from "./sources.ts";
import { selectsIntoTemporary } from "../session/clauses.ts";

/** What the caller says about the text: its dialect, and the caller's own functions. */
export interface Rules {
  readonly dialect: Dialect;
  readonly writing: Listed;
  readonly reading: Listed;
  /** Collects the names of the called functions, but for built-in ones that only read. */
  readonly calls?: string[];
}

/** What a statement contains. */
export interface Contents {
  readonly finding: Finding;
  /** The verb of the statement itself, after its WITH: `select`, `insert`, … */
  readonly verb: string;
}

const VERBS: ReadonlySet<string> = new Set(
  ["select", "values", "table", "insert", "update", "delete", "merge", "replace"],
);

/** Finds the contents of a statement, in one pass over its tokens. */
export function inspect(span: Span, rules: Rules): Contents {
  const { tokens, from, to } = span;
  const sources = startSources(span);
  const parentheses: number[] = [];
  let opened = 0;
  let finding = READS;
  let verb = "";
  for (let at = from; at < to; at++) {
    const token = tokens[at];
    if (!token) break;
    const { kind, text } = token;
    if (kind === "word" && !(at > 0 && isMark(tokens[at - 1], "."))) {
      if (VERBS.has(text)) {
        if (sources.scopes.length === 1) verb ||= text;
        if (writes(span, at, rules.dialect)) {
          finding = add(finding, writing(`contains ${text.toUpperCase()}`));
        }
      } else finding = add(finding, findClause(span, at, rules.dialect));
      finding = add(finding, readSource(sources, span, at));
    } else if (kind === "quoted") finding = add(finding, readSource(sources, span, at));
    else if (isMark(token, "(")) {
      parentheses.push(at);
      openScope(sources, span, at);
    } else if (isMark(token, ")")) {
      opened = parentheses.pop() ?? 0;
      finding = add(finding, closeScope(sources));
    } else if (rules.dialect === "mysql") finding = add(finding, findMysqlState(token));
    // `U&"…" UESCAPE '!' (…)`
    const isEscaped = kind === "encoded" && isWord(tokens[at + 1], "uescape");
    const next = isEscaped ? at + 3 : at + 1;
    if (next < to && isMark(tokens[next], "(") && isName(token)) {
      const called = findCall(span, at, opened, rules);
      if (typeof called === "object") finding = add(finding, called);
      else if (called !== "") {
        addUnknownCall(sources, called);
        finding = add(finding, CALLS_UNKNOWN);
      }
    }
  }
  return { finding: add(finding, endSources(sources)), verb };
}

const ASSIGNS: Finding = session("sets a variable of its connection", true);
const VARIABLE: Finding = session("uses a variable of its connection", false);
const EXECUTABLE: Finding = {
  intent: "unknown",
  leavesState: true,
  because: "holds a comment that MySQL runs, depending on its version",
};

/** Finds MySQL's user variables, and the comments that it runs. */
function findMysqlState(token: Token): Finding {
  if (isMark(token, ":=")) return ASSIGNS;
  if (token.kind === "variable" && !token.text.startsWith("@@")) return VARIABLE;
  return token.kind === "executable" ? EXECUTABLE : READS;
}

/**
 * Whether the word begins a part that writes. In PostgreSQL a column may be called `delete`, so the word that
 * must follow is checked too. In MySQL these words are reserved, but INSERT() and REPLACE() are functions.
 */
function writes(span: Span, at: number, dialect: Dialect): boolean {
  const word = wordAt(span, at);
  const next = span.tokens[at + 1];
  if (beginsQuery(word)) return false;
  if (dialect === "mysql") return !isMark(next, "(") && !isWord(span.tokens[at - 1], "for");
  // Such a part begins after a parenthesis or a WITH. After AS the word can only be a column's new name.
  if (isWord(span.tokens[at - 1], "as")) return false;
  if (word === "insert" || word === "merge") return isWord(next, "into");
  if (word === "delete") return isWord(next, "from");
  if (word !== "update" || isWord(span.tokens[at - 1], "for")) return false;
  if (!isName(next)) return false;
  return next?.kind !== "word" || MAY_BE_TABLES.has(next.text) || !isReserved(next.text);
}

/** Keywords of `keywords.ts` that may also be a table's name. */
const MAY_BE_TABLES: ReadonlySet<string> = new Set(["only", "values", "between", "by"]);

/** Finds row locks and INTO. */
function findClause(span: Span, at: number, dialect: Dialect): Finding {
  const word = wordAt(span, at);
  const locks = word === "for"
    ? /^(?:update |share |key share$|no key$)/.test(
      `${wordAt(span, at + 1)} ${wordAt(span, at + 2)}`,
    )
    : word === "lock" && dialect === "mysql" && wordAt(span, at + 1) === "in";
  if (locks) return writing("locks the rows it reads");
  if (word !== "into") return READS;
  if (dialect === "mysql") {
    return span.tokens[at + 1]?.kind === "variable" ? ASSIGNS : writing("contains INTO");
  }
  const before = wordAt(span, at - 1);
  if (before === "insert" || before === "merge") return READS;
  return {
    intent: "ddl",
    leavesState: selectsIntoTemporary(span, at),
    because: "SELECT INTO makes a table",
  };
}

/**
 * What the function call at a name does. Returns the name for an unknown function, and an empty text if there
 * is no call.
 */
function findCall(span: Span, at: number, opened: number, rules: Rules): Finding | string {
  const token = span.tokens[at];
  if (!token) return "";
  if (token.kind === "encoded") return writing("calls a function whose name is encoded");
  const name = token.text;
  const qualified = isMark(span.tokens[at - 1], ".");
  if (!qualified && token.kind === "word" && isReserved(name)) return "";
  const schema = qualified ? span.tokens[at - 2]?.text : undefined;
  const effect = findEffect(name, schema, rules.dialect, rules.writing);
  if (!effect && (isKnown(name, schema, rules.dialect) || !isCall(span, at, opened))) return "";
  rules.calls?.push(name);
  if (isListed(rules.reading, name, schema)) return "";
  if (!effect) return name;
  return name === "set_config" && isLocal(span, at) ? { ...effect, leavesState: false } : effect;
}
