/**
 * Runs a read-only caller's statements in a read-only transaction that is rolled back. The security boundary is the
 * database, not the classification of the SQL text.
 *
 * @module
 */

import {
  type BatchStatement,
  classify,
  type HoldfastError,
  isHoldfastError,
  QueryError,
  type Result,
  type Session,
  type Transaction,
  type TransactionOptions,
} from "../../../../mod.ts";
import type { StatementBody } from "../../../shared/api-format/statement.ts";
import type { HttpApi } from "../http-api.ts";
import { RESET_BEFORE_ROLLBACK } from "../../../../src/pool/session-reset/text.ts";
import { queryReadOnly } from "../../../../src/read-only-query.ts";
import { Refusal } from "../refusal.ts";
import { isQuery, readEach, type ReadOptions } from "./read.ts";
import { refuseWrite } from "./refuse.ts";
import { type Caller, hasScope } from "../access/scope.ts";

/** The maximum number of attempts of a read-only transaction, which is safe to retry. */
const ATTEMPTS = 3;

/**
 * Thrown to roll back the transaction while keeping its results. The client does not count it as a database failure.
 */
class RollbackWithResults extends Error {
  readonly results: readonly Result<unknown>[];
  constructor(results: readonly Result<unknown>[]) {
    super("Read");
    this.results = results;
  }
}

/** The transaction options and the row format of a read-only request. */
export type ReadOnlyRequestOptions =
  & Pick<TransactionOptions, "isolation" | "deferrable" | "timeoutMs" | "readPreference" | "signal">
  & ReadOptions;

/**
 * Runs the statements in order, for a caller without the scope `write` or one that requested `readOnly`. The statements
 * of the latter are not rejected in advance, and get the database's own errors.
 */
export async function readOnly(
  { api, session, caller }: { api: HttpApi; session: Session; caller: Caller },
  statements: readonly StatementBody[],
  options: ReadOnlyRequestOptions,
): Promise<readonly Result<unknown>[]> {
  const { dialect } = api.db;
  const isWriter = hasScope(caller, "write");
  if (isWriter && dialect !== "postgres") return await runAsBatch(session, statements, options);
  // A function that the classifier does not know could take a session-level advisory lock, which survives a rollback.
  const callsUnknown = statements
    .map(({ statement }) => isWriter ? classify(statement) : refuseWrite(statement, dialect))
    .some((one) => one.callsUnknown === true);
  const read = (tx: Transaction): Promise<readonly Result<unknown>[]> =>
    dialect === "postgres"
      ? withAdvisoryUnlock(tx, callsUnknown, () => readEach(tx, statements, options))
      : readEach(tx, statements, options);
  try {
    const single = isWriter
      ? undefined
      : await readSingle(session, statements, options, callsUnknown);
    return single ?? await rolledBack(session, options, read);
  } catch (thrown) {
    // A connector that forwards to another HTTP API cannot hold a transaction open. Send the statements as one batch,
    // which that API runs read-only.
    if (isNoSessionError(thrown)) return await runAsBatch(session, statements, options);
    if (isWriter || !isHoldfastError(thrown)) throw thrown;
    if (thrown.kind === "readOnly" || isMysqlReadOnlyError(thrown)) {
      throw new Refusal("NOT_ALLOWED", `This token may only read: ${thrown.message}`);
    }
    throw thrown;
  }
}

/** Runs a request of one query in one round trip. Returns `undefined`, with nothing sent, if it needs several. */
async function readSingle(
  session: Session,
  [only, second]: readonly StatementBody[],
  options: ReadOnlyRequestOptions,
  callsUnknown: boolean,
): Promise<readonly Result<unknown>[] | undefined> {
  const { isolation, deferrable, raw = false, limit } = options;
  if (only === undefined || second !== undefined || !isQuery(only.statement, session.dialect)) {
    return undefined;
  }
  if (isolation !== undefined || deferrable === true) return undefined;
  const read = { reset: callsUnknown ? RESET_BEFORE_ROLLBACK : undefined, raw, limit };
  const statement = { text: only.statement, params: only.params };
  const result = await queryReadOnly(session, statement, optionsOf(options), read);
  return result && [result];
}

/** Runs `read` in a read-only transaction, which is retried after an error of the client, and always rolled back. */
export async function rolledBack(
  session: Session,
  options: ReadOnlyRequestOptions,
  read: (tx: Transaction) => Promise<readonly Result<unknown>[]>,
): Promise<readonly Result<unknown>[]> {
  try {
    return await session.transaction(async (tx) => {
      throw new RollbackWithResults(await read(tx));
    }, { ...optionsOf(options), attempts: ATTEMPTS });
  } catch (thrown) {
    if (thrown instanceof RollbackWithResults) return thrown.results;
    throw thrown;
  }
}

/** The options of a read-only transaction. */
export function optionsOf(
  { isolation, deferrable, timeoutMs, readPreference, signal }: ReadOnlyRequestOptions,
): TransactionOptions {
  // An option that is `undefined` has its default.
  const options = { isolation, deferrable, timeoutMs, readPreference, signal, readOnly: true };
  return options as TransactionOptions;
}

async function runAsBatch(
  session: Session,
  statements: readonly StatementBody[],
  options: ReadOnlyRequestOptions,
): Promise<readonly Result<unknown>[]> {
  const { raw = false, limit } = options;
  const terms = { ...optionsOf(options), raw, onResult: limit.onResult };
  return await session.batch(textsOf(statements), limit.on(terms));
}

/** The statements as `batch()` takes them. */
export function textsOf(statements: readonly StatementBody[]): BatchStatement[] {
  return statements.map(({ statement, params = [] }) => ({ text: statement, params }));
}

/** Whether the error means that the connector sends single requests and cannot hold a transaction open. */
export function isNoSessionError(error: unknown): boolean {
  return error instanceof QueryError && error.sqlState === "NO_SESSION";
}

/**
 * Runs `read`, then releases session-level advisory locks, which survive a rollback. With `mayTakeLock`, `read` runs
 * under a savepoint. Otherwise a statement that takes a lock and then fails would abort the transaction, and the unlock
 * could not run.
 */
export async function withAdvisoryUnlock<T>(
  tx: Transaction,
  mayTakeLock: boolean,
  read: () => Promise<T>,
): Promise<T> {
  const unlock = () => tx.query("select pg_catalog.pg_advisory_unlock_all()");
  let refusal: Refusal | undefined;
  const readOrRefuse = () =>
    read().catch((error: unknown) => {
      if (error instanceof Refusal) refusal = error;
      throw error;
    });
  const value = await (mayTakeLock ? tx.savepoint(readOrRefuse) : read()).catch(
    async (error: unknown) => {
      // A refused result may have cost the connection, which is no reason to run the statement again.
      if (mayTakeLock) await unlock().catch((lost: Error) => Promise.reject(refusal ?? lost));
      throw refusal ?? error;
    },
  );
  await unlock();
  return value;
}

/** Whether this is MySQL's error 1792, "Cannot execute statement in a READ ONLY transaction". */
function isMysqlReadOnlyError(error: HoldfastError): boolean {
  return error instanceof QueryError && error.sqlState === "1792";
}
