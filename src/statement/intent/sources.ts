/**
 * The sources of each query in a statement, and the unknown functions that it calls.
 *
 * The effect of a user's own functions is unknown. A query that reads some table counts as a read, as in
 * `select st_distance(a, b) from places`: a replica refuses writes in any case, and `writingFunctions` lists
 * functions that must never run there. A query that reads no table and calls an unknown function counts as a
 * write: `select place_order($1)` is how procedures are called, and a read may run twice.
 *
 * A query is the statement itself, each branch of a UNION, each part of a WITH and each subquery of FROM. A
 * subquery inside an expression belongs to the query around it.
 *
 * @module
 */

import { type Finding, READS } from "../finding.ts";
import { isMark, isName, isWord, type Span, wordAt } from "../span.ts";
import { beginsQuery } from "../keywords.ts";

/** One pair of parentheses, or the statement itself. */
interface Scope {
  /** Whether the scope is a query of its own. If not, its contents count for the scope around it. */
  readonly isQuery: boolean;
  /** The name of the WITH part that the scope defines. */
  readonly defines: string | undefined;
  /** Whether the scope contains a SELECT. Only then does FROM name tables, unlike that of `extract(year from a)`. */
  selects: boolean;
  /** Whether the present branch, or one before it, reads a table. */
  readsTable: boolean;
  earlierReadsTable: boolean;
  unknownCall: string;
}

/** The state of reading one statement. */
export interface Sources {
  readonly scopes: Scope[];
  /** The names that WITH has defined, and whether each reads a table. */
  readonly made: Map<string, boolean>;
  hasWith: boolean;
  lastName: string | undefined;
}

/** The state at the start of a statement. */
export function startSources(span: Span): Sources {
  const outermost = scope(true, wordAt(span, span.from) === "table");
  return { scopes: [outermost], made: new Map(), hasWith: false, lastName: undefined };
}

function scope(isQuery: boolean, readsTable: boolean, defines?: string): Scope {
  return {
    isQuery,
    defines,
    selects: false,
    readsTable,
    earlierReadsTable: false,
    unknownCall: "",
  };
}

/** Handles an opening parenthesis at `at`. */
export function openScope(sources: Sources, span: Span, at: number): void {
  const before = wordAt(span, at - 1);
  const defines = before === "as" || before === "materialized" ? sources.lastName : undefined;
  const first = span.tokens[at + 1];
  const query = beginsQuery(wordAt(span, at + 1)) || isMark(first, "(");
  const isQuery = query && (defines !== undefined || standsAlone(sources, span, at));
  sources.scopes.push(scope(isQuery, isWord(first, "table"), defines));
}

/** Whether a query at this position is one of its own, and not part of an expression. */
function standsAlone(sources: Sources, span: Span, at: number): boolean {
  if (at === span.from || /^(?:from|join|union|except|intersect)$/.test(wordAt(span, at - 1))) {
    return true;
  }
  if (wordAt(span, at - 1) === "all") return isBranching(wordAt(span, at - 2));
  return isMark(span.tokens[at - 1], "(") && sources.scopes.at(-1)?.isQuery === true;
}

/** Handles a closing parenthesis. */
export function closeScope(sources: Sources): Finding {
  const inner = sources.scopes.length > 1 ? sources.scopes.pop() : undefined;
  const outer = sources.scopes.at(-1);
  if (!inner || !outer) return READS;
  const readsTable = inner.readsTable || inner.earlierReadsTable;
  if (inner.defines !== undefined) sources.made.set(inner.defines, readsTable);
  outer.readsTable ||= readsTable;
  if (inner.isQuery) return judge(inner);
  outer.unknownCall ||= inner.unknownCall;
  return READS;
}

/** Handles the end of the statement, and parentheses that were never closed. */
export function endSources(sources: Sources): Finding {
  while (sources.scopes.length > 1) {
    const found = closeScope(sources);
    if (found !== READS) return found;
  }
  const [outermost] = sources.scopes;
  return outermost ? judge(outermost) : READS;
}

function judge({ unknownCall, readsTable }: Scope): Finding {
  if (unknownCall === "" || readsTable) return READS;
  const because = `reads no table and calls ${unknownCall}(), which is not known to only read`;
  return { intent: "write", leavesState: false, because, feared: true };
}

/** Handles a call of an unknown function. */
export function addUnknownCall(sources: Sources, name: string): void {
  const scope = sources.scopes.at(-1);
  if (scope) scope.unknownCall ||= name;
}

/** Handles a word or a name: FROM and its sources, UNION, WITH and its names. */
export function readSource(sources: Sources, span: Span, at: number): Finding {
  const word = wordAt(span, at);
  const scope = sources.scopes.at(-1);
  if (!scope) return READS;
  if (word === "select") scope.selects = true;
  else if (word === "join" || word === "from" && scope.selects && isClause(span, at)) {
    scope.readsTable ||= namesTable(span, at + 1, sources.made);
  } else if (word === "with") sources.hasWith = true;
  else if (isBranching(word) && scope.isQuery) return branch(scope);
  else if (sources.hasWith && isWithName(span, at)) {
    sources.lastName = span.tokens[at]?.text ?? "";
    if (!sources.made.has(sources.lastName)) sources.made.set(sources.lastName, false);
  }
  return READS;
}

/** Whether FROM is a clause, unlike in `a is distinct from b` or `from rows from (f())`. */
function isClause(span: Span, at: number): boolean {
  return wordAt(span, at - 1) !== "distinct" &&
    !(wordAt(span, at + 1) === "rows" && wordAt(span, at + 2) === "from");
}

function isBranching(word: string): boolean {
  return word === "union" || word === "except" || word === "intersect";
}

function branch(scope: Scope): Finding {
  const found = judge(scope);
  scope.earlierReadsTable ||= scope.readsTable;
  scope.readsTable = false;
  scope.unknownCall = "";
  return found;
}

/** Whether FROM or JOIN is followed by a table, and not by a function, a subquery or a bare WITH name. */
export function namesTable(span: Span, start: number, made: ReadonlyMap<string, boolean>): boolean {
  let at = start;
  while (wordAt(span, at) === "only" || wordAt(span, at) === "lateral") at++;
  const first = span.tokens[at];
  if (at >= span.to || !first || !isName(first)) return false;
  let qualified = false;
  while (isMark(span.tokens[at + 1], ".") && isName(span.tokens[at + 2])) {
    at += 2;
    qualified = true;
  }
  if (isMark(span.tokens[at + 1], "(")) return false;
  return qualified || (made.get(first.text) ?? !isWord(first, "dual"));
}

/** Whether this position defines a part of a WITH: `name as (` or `name (column, …) as (`. */
function isWithName(span: Span, at: number): boolean {
  const before = span.tokens[at - 1];
  if (!isWord(before, "with") && !isWord(before, "recursive") && !isMark(before, ",")) return false;
  return isWord(span.tokens[at + 1], "as") || isMark(span.tokens[at + 1], "(");
}
