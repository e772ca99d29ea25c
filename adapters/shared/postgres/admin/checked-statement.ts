/**
 * Checks that the server behind a pooler has reached a WAL position, and then runs a statement on the same server. This
 * module serves connections that cannot pipeline statements.
 *
 * A pooler may switch servers between transactions, so the check opens a transaction. If the pooler or the statement
 * does not allow a transaction, the check is declined and another endpoint has to run the statement.
 *
 * @module
 */

import { changed, Failure } from "../../../../src/model/failure.ts";
import type { PositionCheck } from "../../../../src/model/replication-position.ts";
import type { RunOptions } from "../../../../src/ports/connector.ts";
import { beginsQuery } from "../../../../src/statement/keywords.ts";
import { firstWord, firstWords } from "../../../../src/statement/lexer.ts";
import { statementTexts } from "../../../../src/statement/statements.ts";
import { controlOf } from "../../../../src/statement/transaction-control.ts";
import { isRefusal, unlessRefused } from "./internal-query.ts";
import { positionQuery, readServerPosition } from "./replication-position.ts";
import type { TransactingConnection, TransactionBlocks } from "./transaction-blocks.ts";

/**
 * Prepended to a statement to end the check's transaction within the same protocol message. The pooler cannot switch
 * servers in the middle of a message, and the statement's own transaction commands work as usual.
 */
const PREFIX = "rollback; ";

/** The SQLSTATE of a procedure that commits inside a transaction block. */
export const CANNOT_COMMIT = "2D000";

/** A statement, and the function that runs it. `run` receives `isPrefixed` as true if {@link PREFIX} was prepended. */
export interface CheckedStatement<T> {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly options: RunOptions;
  readonly run: (text: string, options: RunOptions, isPrefixed: boolean) => Promise<T>;
}

/** Checks the position, then runs the statement. Rejects with the `Failure` of either step. */
export async function runChecked<T>(
  connection: TransactingConnection,
  blocks: TransactionBlocks,
  check: PositionCheck,
  { text, params, options, run }: CheckedStatement<T>,
): Promise<T> {
  if (skipsCheck(text)) return await run(text, options, false);
  const { runQuery, destroy, isInTransaction } = connection;
  const { readOnly = false, prepare } = options;
  if (blocks.areRefused) throw check.decline();
  // Use READ COMMITTED. At a higher level the statement would reuse the check's snapshot, which is taken before the
  // server has caught up with the position.
  await blocks.begin(
    connection,
    `begin isolation level read committed${readOnly ? " read only" : ""}`,
  )
    .catch((error: unknown) => Promise.reject(blocks.areRefused ? check.decline() : error));
  let isPrefixed = false;
  try {
    const query = positionQuery(check);
    const positionResult = await unlessRefused(runQuery(query.text, true, query.params));
    const failure = check.judge(positionResult && readServerPosition(positionResult));
    if (failure !== undefined) throw failure;
    // A statement with session settings gets no prefix, because the prefix's rollback would reset those settings.
    isPrefixed = !readOnly && options.settings === undefined && params.length === 0 &&
      !(prepare && beginsQuery(firstWord(text, "postgres")));
    if (isPrefixed) return await run(PREFIX + text, { ...options, prepare: false }, true);
    const answer = await run(text, { ...options, readOnly: false }, false);
    await runQuery(readOnly ? "rollback" : "commit", false);
    return answer;
  } catch (error) {
    // Roll back the check's transaction, but not a transaction that the caller's text began. After a syntax error not
    // even the prefix has run, so the open transaction is still the check's.
    const mayBeCallersTransaction = isPrefixed && !isSyntaxError(error) &&
      controlOf(text, "postgres").commands.includes("begin");
    if (!mayBeCallersTransaction && isInTransaction()) {
      await runQuery("rollback", false).catch(destroy);
    }
    if (isRefusal(error, [CANNOT_COMMIT]) && !isInTransaction()) throw check.decline();
    throw isPrefixed ? withoutPrefix(error) : error;
  }
}

/** Whether the text is one command that cannot run in a transaction block, and returns no data that could be stale. */
function skipsCheck(text: string): boolean {
  const [word, next] = firstWords(text, "postgres", 2);
  return (word === "discard" || word === "vacuum" || word === "alter" && next === "system") &&
    statementTexts(text, "postgres").length === 1;
}

/**
 * Whether the parser rejected the text before any of it ran. SQLSTATE 42601 alone does not prove that, because the
 * server can also raise it after earlier statements of the text have run.
 */
function isSyntaxError(error: unknown): boolean {
  return error instanceof Failure && error.code === "42601" &&
    /yyerror|yyparse/.test(error.report?.routine ?? "");
}

/** Adjusts the error's position so that it refers to the caller's text. */
function withoutPrefix(error: unknown): unknown {
  if (!(error instanceof Failure) || error.report?.position === undefined) return error;
  const { code = "", report } = error;
  const position = error.report.position - PREFIX.length;
  return changed(error, { code, report: { ...report, position } });
}
