/**
 * Session state: what a statement leaves on its session or reads there, such as a lock, a setting, a temporary
 * table, or the last value of a sequence. `classify` says whether a connection may go to another caller; this
 * file says what the caller itself would lose.
 *
 * @module
 */

import { isWriteVerb } from "../keywords.ts";
import type { Dialect } from "../../model/statement.ts";
import { stateOf } from "../functions/effects.ts";
import { createsTemporary, isHeld, queryIn, selectsIntoTemporary } from "./clauses.ts";
import { UNLOCKS } from "./locks.ts";
import { mayWrite } from "./may-write.ts";
import { readMysqlSet, readMysqlVariables } from "./mysql-variables.ts";
import { namesTable } from "../intent/sources.ts";
import { isOwnSequence, isTemporarySlot } from "../functions/session-arguments.ts";
import { afterParenthesis, isMark, isName, isWord, type Span, wordAt } from "../span.ts";
import type { SessionMemory, SessionState, SessionUse } from "./session-use.ts";
import { isReserved } from "../functions/calls.ts";

/** A statement without any use of session state. */
export const WORKS: SessionUse = { by: "", works: true };
/** BEGIN and COMMIT use nothing of what was set before them. */
const CONTROLS: SessionUse = { by: "", works: false };

/** Reads one statement. `text` is the whole text that its tokens are from. */
export function readSessionUse(span: Span, text: string, dialect: Dialect): SessionUse {
  const word = wordAt(span, span.from);
  const next = wordAt(span, span.from + 1);
  const isMysql = dialect === "mysql";
  switch (word) {
    case "set":
      return isMysql ? readMysqlSet(span) : readPostgresSet(next);
    case "listen":
      return isMysql ? WORKS : leaves("listen", "LISTEN");
    case "prepare":
      return next === "transaction" ? CONTROLS : leaves("prepared", "PREPARE");
    case "load":
      return isMysql ? WORKS : leaves("other", "LOAD");
    case "use":
      return leaves("setting", "USE");
    case "lock":
      // PostgreSQL's LOCK ends with the transaction, and is refused outside of one.
      return isMysql ? leaves("lock", "LOCK TABLES") : WORKS;
    case "flush":
      return holdsTables(span) ? leaves("lock", "FLUSH TABLES … WITH READ LOCK") : WORKS;
    case "handler":
      return hasWord(span, "open") ? leaves("cursor", "HANDLER … OPEN") : WORKS;
    case "get":
      return leaves("variable", "GET DIAGNOSTICS");
    case "declare":
      return readDeclare(span, dialect);
    case "create":
      return readCreate(span, dialect);
    case "show":
      return isMysql ? readMysqlShow(span) : WORKS;
    default:
      if (/^(?:begin|start|commit|end|savepoint|release)$/.test(word)) return CONTROLS;
      return isQuery(span) ? readQuery(span, text, dialect) : WORKS;
  }
}

function isQuery(span: Span): boolean {
  return /^(?:select|values|with|insert|update|delete|merge|replace)$/.test(
    wordAt(span, span.from),
  ) || isMark(span.tokens[span.from], "(");
}

/** `next` is the word after SET. */
function readPostgresSet(next: string): SessionUse {
  if (next === "constraints" || next === "transaction") return CONTROLS;
  return leaves("setting", next === "local" ? "SET LOCAL" : "SET");
}

function readDeclare(span: Span, dialect: Dialect): SessionUse {
  return isHeld(span)
    ? leaves("cursor", "DECLARE … WITH HOLD", mayWrite(queryIn(span), dialect))
    : WORKS;
}

function readCreate(span: Span, dialect: Dialect): SessionUse {
  return createsTemporary(span)
    ? leaves("temporary", "CREATE TEMPORARY …", mayWrite(queryIn(span), dialect))
    : WORKS;
}

function leaves(state: SessionState, by: string, works = false): SessionUse {
  return { leaves: state, by, works };
}

function callLeaves(state: SessionState, name: string, works = false): SessionUse {
  return { leaves: state, by: `${name}()`, works, isCall: true };
}

function hasWord(span: Span, word: string): boolean {
  for (let at = span.from; at < span.to; at++) if (isWord(span.tokens[at], word)) return true;
  return false;
}

function holdsTables(span: Span): boolean {
  return hasWord(span, "with") && hasWord(span, "lock") || hasWord(span, "export");
}

function readMysqlShow(span: Span): SessionUse {
  const first = wordAt(span, span.from + 1);
  const readsWarnings = /^(?:warnings|errors|profiles?)$/.test(first) ||
    first === "count" && /^(?:warnings|errors)$/.test(wordAt(span, span.to - 1));
  return readsWarnings
    ? { reads: "warnings", by: `SHOW ${first.toUpperCase()}`, works: true }
    : WORKS;
}

/** Functions that make a query no more than its lock: they convert the lock's result, or name its session. */
const BESIDE_LOCK =
  /^(?:coalesce|ifnull|nullif|if|convert|bool_and|bool_or|pg_backend_pid|connection_id)$/;
/** Functions whose result is of use without the state that they leave. */
const ALSO_ANSWERS = /^(?:set_limit|isn_weak)$/;
const MEMORY: ReadonlyMap<string, SessionMemory> = new Map([
  ["currval", "sequence"],
  ["lastval", "sequence"],
  ["last_insert_id", "insertId"],
  ["found_rows", "rows"],
  ["row_count", "rows"],
]);
/** Keywords before a parenthesis that are not in the tables of `keywords.ts`. */
const NO_CALL = /^(?:exists|filter|over|insert|materialized|recursive|row|rows|set|interval|cast)$/;
const ADVANCES = /^(?:nextval|setval)$/;

/** How a query uses its session. */
interface Found {
  readonly dialect: Dialect;
  readonly text: string;
  /** The names that its WITH defines. */
  readonly made: ReadonlyMap<string, boolean>;
  /** The positions of the sources of FROM and JOIN. */
  readonly sources: Set<number>;
  /** The first function that takes a lock. */
  lock: string;
  /** The position after the arguments of the last lock. */
  lockEnd: number;
  /** Whether the query does more than take locks: it reads rows, writes, or calls something else. */
  isLarger: boolean;
  unlocks: boolean;
  sets: SessionUse | undefined;
  /** The settings that it passes to `set_config`, as they are written. */
  readonly settings: Set<string>;
  reads: SessionUse | undefined;
  /** Whether the query contains something that may use a setting: a table, a call, a write. */
  mayUseSetting: boolean;
  /** Whether the query itself creates the state that it reads. */
  createsState: boolean;
}

function readQuery(span: Span, text: string, dialect: Dialect): SessionUse {
  const found: Found = {
    dialect,
    text,
    made: withNames(span),
    sources: new Set(),
    lock: "",
    lockEnd: 0,
    isLarger: false,
    unlocks: false,
    sets: undefined,
    settings: new Set(),
    reads: undefined,
    mayUseSetting: false,
    createsState: false,
  };
  const lists = [false];
  for (let at = span.from; at < span.to; at++) {
    if (wordAt(span, at) === "into" && dialect === "postgres" && selectsIntoTemporary(span, at)) {
      return leaves("temporary", "SELECT INTO TEMPORARY", mayWrite(span, dialect));
    }
    if (precedesSource(span, at, lists)) {
      found.sources.add(at + 1);
      if (namesTable(span, at + 1, found.made)) noteWork(found, at);
    }
    noteKeyword(span, at, found);
    if (isMark(span.tokens[at + 1], "(") && isName(span.tokens[at])) {
      noteSettingName(span, at, found);
      at = readCall(span, at, found);
    }
  }
  return useOf(span, found);
}

/** Records a keyword by which the query reads rows, writes or returns them. */
function noteKeyword(span: Span, at: number, found: Found): void {
  const word = wordAt(span, at);
  if (word === "from" || word === "join") {
    found.isLarger ||= at >= found.lockEnd && found.made.has(span.tokens[at + 1]?.text ?? "");
  } else if (word === "where") found.isLarger ||= at >= found.lockEnd && found.sources.size > 0;
  else if ((isWriteVerb(word) || word === "replace") && wordAt(span, at - 1) !== "for") {
    noteWork(found, at);
  } else if (word === "returning") found.createsState = true;
}

/** Records which settings the query changes, and whether it reads one of them afterwards. */
function noteSettingName(span: Span, at: number, found: Found): void {
  const { settings, text } = found;
  if (isWord(span.tokens[at], "current_setting")) {
    found.mayUseSetting ||= settings.has(argumentOf(span, at, text));
  }
  if (isWord(span.tokens[at], "set_config")) settings.add(argumentOf(span, at, text));
}

/** The use that counts: a lock comes first, then state that the query reads, then state that it sets. */
function useOf(span: Span, found: Found): SessionUse {
  const { dialect, text, sources } = found;
  if (found.lock !== "" && !found.unlocks) {
    return callLeaves("lock", found.lock, found.isLarger || callsSource(span, sources, dialect));
  }
  const variables = dialect === "mysql" ? readMysqlVariables(span) : undefined;
  const reads = found.reads ?? variables?.reads;
  if (reads && !found.createsState && !isOwnSequence(span, text)) return reads;
  if (variables?.answers) {
    return { ...variables.answers, works: mayWrite(span, dialect) };
  }
  const sets = found.mayUseSetting ? undefined : found.sets ?? variables?.sets;
  return sets ? { ...sets, works: sets.works || found.createsState } : WORKS;
}

/** Records a table, a write or a call. Among the arguments of a lock it only computes the lock's key. */
function noteWork(found: Found, at: number): void {
  found.mayUseSetting = true;
  found.isLarger ||= at >= found.lockEnd;
}

/** Whether a source of FROM is a function that may write: `select * from next_job(), pg_advisory_lock(1)`. */
function callsSource(span: Span, sources: ReadonlySet<number>, dialect: Dialect): boolean {
  return [...sources].some((from) => {
    if (!isName(span.tokens[from]) || !isMark(span.tokens[from + 1], "(")) return false;
    return mayWrite({ ...span, from, to: from + 2 }, dialect);
  });
}

/** The first argument of a call, in lower case because setting names ignore case. */
function argumentOf({ tokens }: Span, at: number, text: string): string {
  const token = tokens[at + 2];
  return text.slice(token?.start, token?.end).toLowerCase();
}

/**
 * Whether a source of FROM or JOIN follows this token. It is called for each token, and keeps in `lists` whether the
 * statement and each open parenthesis is within a list of sources.
 */
function precedesSource(span: Span, at: number, lists: boolean[]): boolean {
  const token = span.tokens[at], word = wordAt(span, at);
  const begins = word === "from" || word === "join";
  if (isMark(token, "(")) lists.push(false);
  else if (isMark(token, ")") && lists.length > 1) lists.pop();
  else if (begins || LIST_ENDS.test(word)) lists[lists.length - 1] = begins;
  return begins || isMark(token, ",") && lists.at(-1) === true;
}

const LIST_ENDS =
  /^(?:where|group|order|having|limit|offset|fetch|for|union|except|intersect|window|returning|set)$/;

/** Records the effect of a function call. Returns the position to continue at. */
function readCall(span: Span, at: number, found: Found): number {
  const token = span.tokens[at];
  const name = token?.text.toLowerCase() ?? "";
  if (isMark(span.tokens[at - 1], ".") && span.tokens[at - 2]?.text !== "pg_catalog") {
    noteWork(found, at);
    return at;
  }
  const state = ALSO_ANSWERS.test(name) ? undefined : stateOf(name, found.dialect);
  if (state === "setting" || state === "other") {
    found.sets ??= callLeaves(state, name);
    // The arguments of the call do not use the setting.
    const end = afterParenthesis(span, at + 1);
    found.createsState ||= span.tokens.slice(at, end).some((one) => ADVANCES.test(one.text));
    return end - 1;
  }
  if (state === "lock") noteLock(span, at, found, name);
  else if (UNLOCKS.test(name)) found.unlocks = true;
  else if (state !== "slot") noteOtherCall(span, at, found, name);
  else if (isTemporarySlot(span, at, found.text)) found.sets ??= callLeaves("other", name);
  return at;
}

function noteLock(span: Span, at: number, found: Found, name: string): void {
  found.lock ||= name;
  if (at >= found.lockEnd) found.lockEnd = afterParenthesis(span, at + 1);
}

/** Records a call that leaves no setting, lock or slot. It may read what the session remembers, or advance a sequence. */
function noteOtherCall(span: Span, at: number, found: Found, name: string): void {
  const memory = MEMORY.get(name);
  if (memory !== undefined && !found.createsState) {
    // MySQL's last_insert_id(id) sets the value that it returns.
    if (memory === "insertId" && !isMark(span.tokens[at + 2], ")")) found.mayUseSetting = true;
    else found.reads ??= { reads: memory, by: `${name}()`, works: true, isCall: true };
  } else if (ADVANCES.test(name)) {
    found.createsState = true;
    found.mayUseSetting = true;
    found.isLarger = true;
  } else if (BESIDE_LOCK.test(name)) found.mayUseSetting = true;
  else if (!found.sources.has(at) && name !== "current_setting" && !isNoCall(span, at)) {
    noteWork(found, at);
  }
}

/** Whether the name is no function call but a keyword, a type, or an alias with its columns. */
function isNoCall(span: Span, at: number): boolean {
  const token = span.tokens[at];
  const before = span.tokens[at - 1];
  if (isMark(before, ")") || isMark(before, "::") || isWord(before, "as")) return true;
  const word = wordAt(span, at);
  return token?.kind === "word" && (isReserved(word) || NO_CALL.test(word));
}

/** The names that a WITH defines. They are no tables. */
function withNames(span: Span): ReadonlyMap<string, boolean> {
  const made = new Map<string, boolean>();
  for (let at = span.from; at < span.to; at++) {
    const next = span.tokens[at + 1];
    const isPart = isMark(next, "(") || isWord(next, "materialized") || isWord(next, "not");
    const name = span.tokens[at - 1];
    if (isWord(span.tokens[at], "as") && isPart && name) made.set(name.text, false);
  }
  return made;
}
