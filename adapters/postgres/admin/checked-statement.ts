/**
 * A statement behind a pooler, on a server whose position was checked, for connections that send one statement at a
 * time. A pooler lends another server only when the server reports that it is ready and outside a transaction, so the
 * check opens one. Where the pooler or the statement does not allow that, another endpoint has to serve it.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { PositionCheck } from "../../../src/model/place.ts";
import type { RunOptions } from "../../../src/ports.ts";
import { isRefusal, unlessRefused } from "./ask.ts";
import { placeOf, positionQuery } from "./replication-position.ts";
import type { TransactingConnection, TransactionBlocks } from "./transaction-blocks.ts";

/** Any other text may begin a transaction. */
const QUERY = /^[\s(]*(?:select|with)\b/i;
/** These cannot run in a transaction block, and return nothing that could be stale. */
const STANDS_ALONE = /^\s*(?:discard|vacuum|alter\s+system)\b[^;]*(?:;\s*)?$/i;
const MAY_BEGIN = /\b(?:begin|start)\b/i;
/** In one message the server is kept, and the text begins and ends its transactions as it does by itself. */
const PREFIX = "rollback; ";

/** What a procedure fails with that commits in a transaction block. */
export const CANNOT_COMMIT = "2D000";

/** A statement, and how to run it. `isPrefixed`: a command of the check's comes before the statement's own. */
export interface CheckedStatement<T> {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly options: RunOptions;
  readonly run: (text: string, options: RunOptions, isPrefixed: boolean) => Promise<T>;
}

/** Rejects with the check's failure or the statement's. */
export async function runChecked<T>(
  connection: TransactingConnection,
  blocks: TransactionBlocks,
  check: PositionCheck,
  { text, params, options, run }: CheckedStatement<T>,
): Promise<T> {
  if (STANDS_ALONE.test(text)) return await run(text, options, false);
  const { ask, destroy, isInTransaction } = connection;
  const { readOnly = false, prepare } = options;
  if (blocks.areRefused) throw check.decline();
  // At a higher level the statement would use the snapshot from before the wait.
  await blocks.begin(
    connection,
    `begin isolation level read committed${readOnly ? " read only" : ""}`,
  )
    .catch((error: unknown) => Promise.reject(blocks.areRefused ? check.decline() : error));
  let isPrefixed = false;
  try {
    const query = positionQuery(check);
    const told = await unlessRefused(ask(query.text, true, query.params));
    const failure = check.judge(told && placeOf(told));
    if (failure !== undefined) throw failure;
    // The prefix would end the settings.
    isPrefixed = !readOnly && options.settings === undefined && params.length === 0 &&
      !(prepare && QUERY.test(text));
    if (isPrefixed) return await run(PREFIX + text, { ...options, prepare: false }, true);
    const answer = await run(text, { ...options, readOnly: false }, false);
    await ask(readOnly ? "rollback" : "commit", false);
    return answer;
  } catch (error) {
    // After a syntax error nothing of the message has run, not even the prefix.
    const mayBeItsOwn = isPrefixed && MAY_BEGIN.test(text) && !isSyntaxError(error);
    if (!mayBeItsOwn && isInTransaction()) await ask("rollback", false).catch(destroy);
    if (isRefusal(error, [CANNOT_COMMIT]) && !isInTransaction()) throw check.decline();
    throw isPrefixed ? withoutPrefix(error) : error;
  }
}

/** 42601 is also the code of errors that are found later, when the statements before have run. */
function isSyntaxError(error: unknown): boolean {
  return error instanceof Failure && error.code === "42601" &&
    /yyerror|yyparse/.test(error.report?.routine ?? "");
}

/** The error with its position in the caller's text. */
function withoutPrefix(error: unknown): unknown {
  if (!(error instanceof Failure) || error.report?.position === undefined) return error;
  const { origin, phase, code = "", message, connection, report } = error;
  const position = error.report.position - PREFIX.length;
  return new Failure({ origin, phase, code, message, connection, report: { ...report, position } });
}
