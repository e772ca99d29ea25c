/**
 * Reads what a statement does with advisory locks. A plain call is a `select` of one lock function and nothing else, so
 * its key can be computed on one connection and the lock taken on another.
 *
 * @module
 */

import { LOCKING, UNLOCKING } from "../../../../src/statement/functions/effects.ts";
import { tokenize } from "../../../../src/statement/lexer.ts";
import { contentOf } from "../../../../src/statement/session/locks.ts";
import {
  afterParenthesis,
  isMark,
  isWord,
  type Span,
  type Token,
  wordAt,
} from "../../../../src/statement/span.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { splitStatements } from "../../../../src/statement/statements.ts";

/** `xact` takes a lock of the transaction, which needs no second connection. */
export type LockAction = "lock" | "try" | "unlock" | "unlock all" | "xact";

/** A plain call of a lock function. */
export interface LockCall {
  readonly action: LockAction;
  readonly name: string;
  readonly isShared: boolean;
  /** The name of the result's column. */
  readonly column: string;
  /** Whether the result is cast to `text`, as Prisma needs it for `void`. */
  readonly isText: boolean;
  /** The statement with the same parameters, which selects an array in place of the call: the timeouts, then the key. */
  readonly keyText: string;
}

/** A statement that takes or releases a session's lock in another way. `by` has its words, such as `DO`. */
export interface OtherLockUse {
  readonly action: "other";
  readonly by: string;
}

export type LockUse = LockCall | OtherLockUse;

/** A quick filter. */
const MAY_LOCK = /advisory_/i;

const TIMEOUTS_MS = ["lock_timeout", "statement_timeout"].map((name) =>
  `(extract(epoch from pg_catalog.current_setting('${name}')::interval) * 1000)::int8`
);

function actionOf(name: string): LockAction | undefined {
  if (LOCKING.split(" ").includes(name)) return name.includes("_try_") ? "try" : "lock";
  if (UNLOCKING.split(" ").includes(name)) return name.endsWith("_all") ? "unlock all" : "unlock";
  return /^pg_(?:try_)?advisory_xact_lock(?:_shared)?$/.test(name) ? "xact" : undefined;
}

const takes = (name: string): boolean => actionOf(name) === "lock" || actionOf(name) === "try";
const releases = (name: string): boolean => actionOf(name)?.startsWith("unlock") === true;
const isOfSession = (name: string): boolean => takes(name) || releases(name);

/** `session`: the plan shows a session's lock or unlock, or a DO block may have one. `maybe`: the text may name a lock function. */
export type LockHint = "session" | "maybe";

/** Does not read the text again. */
export function lockHintOf({ text, effects = [] }: Plan): LockHint | undefined {
  if (!MAY_LOCK.test(text)) return undefined;
  const isShown = effects.some(({ verb, calls }) => verb === "do" || calls.some(isOfSession));
  return isShown ? "session" : "maybe";
}

export function lockUseOf({ text, effects }: Plan): LockUse | undefined {
  const call = readPlainCall(text);
  if (call !== undefined) return call;
  // The plan of a plain write lists no calls.
  const statements = effects ?? [{ verb: "", start: 0, end: 0, calls: callsIn(text, false) }];
  for (const { verb, start, end, calls } of statements) {
    const inBlock = verb === "do" ? locksOfCode(text.slice(start, end)) : undefined;
    if (inBlock && inBlock.takesLock !== inBlock.releasesLock) return { action: "other", by: "DO" };
    const name = calls.find(isOfSession);
    if (name !== undefined) return { action: "other", by: `${name}()` };
  }
  return undefined;
}

/** What the body of a function or a DO block does with the session's locks. */
export interface LocksOfCode {
  readonly takesLock: boolean;
  readonly releasesLock: boolean;
}

export function locksOfCode(code: string): LocksOfCode {
  const calls = callsIn(code, true);
  return { takesLock: calls.some(takes), releasesLock: calls.some(releases) };
}

/** `hasCode`: its strings may be code too. */
function callsIn(code: string, hasCode: boolean): string[] {
  if (!MAY_LOCK.test(code)) return [];
  const { tokens } = tokenize(code, "postgres");
  return tokens.flatMap(({ kind, text, start, end }, at) => {
    if (kind === "string" && hasCode) return callsIn(contentOf(code.slice(start, end)), true);
    return isMark(tokens[at + 1], "(") ? [text] : [];
  });
}

/** Reads `[with …] select [* from] name(key)[::text] [[as] alias] [from …]`. */
function readPlainCall(text: string): LockCall | undefined {
  const { tokens, complete } = tokenize(text, "postgres");
  const [span, second] = splitStatements(tokens, "postgres");
  if (!complete || !span || second) return undefined;
  const [nameAt, otherAt] = tokens.flatMap((token, at) =>
    actionOf(token.text) && isMark(tokens[at + 1], "(") ? [at] : []
  );
  if (nameAt === undefined || otherAt !== undefined) return undefined;
  const isQualified = tokens[nameAt - 2]?.text === "pg_catalog" && isMark(tokens[nameAt - 1], ".");
  const from = isQualified ? nameAt - 2 : nameAt, to = afterParenthesis(span, nameAt + 1);
  const body = withoutSettings(span);
  const head = tokens.slice(body.from, from).map((token) => token.text).join(" ");
  const isText = head === "select" && isMark(tokens[to], "::") && isWord(tokens[to + 1], "text");
  const name = (tokens[nameAt] as Token).text, action = actionOf(name) as LockAction;
  const column = columnOf({ ...body, from: isText ? to + 2 : to }, name);
  const key = keyOf({ tokens, from: nameAt + 2, to: to - 1 }, text);
  const isPlain = (head === "select" || head === "select * from" && body === span) &&
    isMark(tokens[to - 1], ")") && (action === "unlock all") === (key.length === 0);
  if (!isPlain || column === undefined || key.length > 2) return undefined;
  const before = text.slice(0, tokens[body.from]?.start);
  const after = body === span ? "" : text.slice(tokens[body.to]?.start);
  const keyText = `${before}select array[${[...TIMEOUTS_MS, ...key].join(", ")}]::text ${after}`;
  return { action, name, isShared: name.endsWith("_shared"), column, isText, keyText };
}

/** The part between `with name as (select set_config(…) [as alias])` and `from name`, by which Kysely sets a timeout. */
function withoutSettings(span: Span): Span {
  const { tokens, from, to } = span;
  const opening = tokens.slice(from, from + 7).map(({ text }, at) => at === 1 ? "name" : text);
  if (opening.join(" ") !== "with name as ( select set_config (") return span;
  const end = afterParenthesis(span, from + 3);
  const alias = { tokens, from: afterParenthesis(span, from + 6), to: end - 1 };
  const isRead = wordAt(span, to - 2) === "from" && tokens[to - 1]?.text === tokens[from + 1]?.text;
  return isRead && columnOf(alias, "") !== undefined ? { tokens, from: end, to: to - 2 } : span;
}

/** The name that `[[as] alias]` gives a column; `undefined` if the span has anything else. */
function columnOf(span: Span, otherwise: string): string | undefined {
  if (span.from === span.to) return otherwise;
  const hasAs = wordAt(span, span.from) === "as", at = hasAs ? span.from + 1 : span.from;
  const { kind, text } = span.tokens[at] ?? {};
  if (at !== span.to - 1 || kind !== "word" && kind !== "quoted") return undefined;
  // These two words are operators.
  return !hasAs && kind === "word" && (text === "isnull" || text === "notnull") ? undefined : text;
}

/** The arguments, cast to the types of the function's parameters: one `int8`, or two of `int4`. */
function keyOf(span: Span, text: string): string[] {
  const { tokens, to } = span, parts: string[] = [];
  for (let from = span.from, at = from; from < to; from = ++at) {
    while (at < to && !isMark(tokens[at], ",")) {
      at = isMark(tokens[at], "(") ? afterParenthesis(span, at) : at + 1;
    }
    parts.push(text.slice(tokens[from]?.start, tokens[at - 1]?.end));
  }
  return parts.map((part) => `(${part})::${parts.length === 1 ? "int8" : "int4"}`);
}
