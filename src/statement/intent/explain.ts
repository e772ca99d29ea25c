/**
 * EXPLAIN: it only plans a statement, unless it has ANALYZE, which runs it.
 *
 * @module
 */

import { inspect, type Rules } from "./contents.ts";
import { beginsQuery } from "../keywords.ts";
import { afterParenthesis, isMark, isName, type Span, wordAt } from "../span.ts";
import { classified, type StatementFinding } from "./verbs.ts";

/** Classifies an EXPLAIN; `readStatement` classifies the explained statement. */
export function readExplain(
  span: Span,
  rules: Rules,
  readStatement: (span: Span, rules: Rules) => StatementFinding,
): StatementFinding {
  const { at, runs } = rules.dialect === "mysql" ? readWords(span) : readOptions(span);
  const explained = { ...span, from: at };
  const verb = wordAt(span, at);
  const planned: StatementFinding = classified("read", "select", "");
  if (verb === "execute") {
    return {
      ...planned,
      intent: "session",
      // The arguments are evaluated even without ANALYZE.
      leavesState: readStatement(explained, rules).leavesState,
      because: "explains a statement prepared on its connection",
    };
  }
  const unexecuted = runs ? undefined : readPlanning(explained, rules, planned);
  if (unexecuted) return unexecuted;
  // An EXPLAIN cannot explain another one. Refusing it here also limits the nesting.
  const inner: StatementFinding = verb === "explain" || verb === "describe" || verb === "desc"
    ? { ...planned, intent: "unknown", because: "explains itself", leavesState: true }
    : readStatement(explained, rules);
  return inner.intent === "read" ? inner : {
    ...inner,
    leavesState: inner.leavesState && (runs || verb !== "create" && verb !== "declare"),
    because: `EXPLAIN ANALYZE: ${inner.because}`,
  };
}

/** What it does to plan a statement without running it. `undefined`: the EXPLAIN counts as the statement itself. */
function readPlanning(
  explained: Span,
  rules: Rules,
  planned: StatementFinding,
): StatementFinding | undefined {
  const verb = wordAt(explained, explained.from);
  const changes = /^(?:insert|replace|update|delete|merge)$/.test(verb);
  if (rules.dialect === "mysql") {
    // To plan, MySQL may run a subquery of FROM and the functions in it (manual, 15.8.2).
    return changes ? planned : { ...planned, ...inspect(explained, rules).finding };
  }
  if (!changes && !/^(?:select|values|table|with)?$/.test(verb)) return undefined;
  const { finding } = inspect(explained, rules);
  // PostgreSQL runs nothing, but it prepares for the new table of INTO, and a standby refuses that with 25006.
  return finding.intent === "ddl" ? { ...planned, ...finding } : planned;
}

interface Options {
  /** Where the explained statement begins. */
  readonly at: number;
  readonly runs: boolean;
}

function readOptions(span: Span): Options {
  const open = span.from + 1;
  const hasOptions = isMark(span.tokens[open], "(") && isName(span.tokens[open + 1]) &&
    !beginsQuery(wordAt(span, open + 1));
  if (!hasOptions) return readWords(span);
  const end = afterParenthesis(span, open);
  let runs = false;
  for (let at = open + 1; at < end; at++) {
    const token = span.tokens[at];
    // An option's name may be quoted. An encoded one could be any.
    const named = token?.kind === "encoded" ||
      (isName(token) && /^analy[sz]e$/.test(token?.text ?? ""));
    const value = span.tokens[at + 1];
    if (named && !(value?.kind !== "string" && /^(?:false|off|0)$/i.test(value?.text ?? ""))) {
      runs = true;
    }
  }
  return { at: end, runs };
}

/** Reads PostgreSQL's old syntax without parentheses, and MySQL's. */
function readWords(span: Span): Options {
  let at = span.from + 1;
  let runs = false;
  while (/^(?:analy[sz]e|verbose|extended|partitions|format)$/.test(wordAt(span, at))) {
    const word = wordAt(span, at);
    if (word === "format") at += 2;
    runs ||= word.startsWith("analy");
    at++;
  }
  return { at, runs };
}
