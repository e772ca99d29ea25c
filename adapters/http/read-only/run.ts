/**
 * Runs a read-only caller's statements in a read-only transaction that is rolled back. The security boundary is the
 * database, not the classification of the SQL text.
 *
 * @module
 */

import {
  type Classification,
  classify,
  type HoldfastError,
  isHoldfastError,
  QueryError,
  type Result,
  type Session,
  type Transaction,
  type TransactionOptions,
} from "../../../mod.ts";
import type { StatementBody } from "../../wire/statement.ts";
import type { HttpApi } from "../http-api.ts";
import { totalSizeGuard } from "../json.ts";
import { Refusal } from "../refusal.ts";
import { readEach, readWhole, runInOrder } from "./cursor-read.ts";
import { refuseWrite } from "./refuse.ts";
import { readSingle } from "./single-read.ts";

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
  & Pick<TransactionOptions, "isolation" | "deferrable" | "timeoutMs" | "readPreference">
  & { readonly raw?: boolean };

/** Runs the statements in order for a caller without the scope `write`. */
export async function readOnly(
  api: HttpApi,
  session: Session,
  statements: readonly StatementBody[],
  options: ReadOnlyRequestOptions,
): Promise<readonly Result<unknown>[]> {
  const { dialect } = api.db;
  const classified = statements.map(({ statement }) => refuseWrite(statement, dialect));
  const { raw = false } = options;
  const limited = { ...api.limits, raw, callsUnknown: classified.some(mayTakeLock) };
  const read = (tx: Transaction): Promise<readonly Result<unknown>[]> =>
    dialect === "postgres"
      ? withAdvisoryUnlock(
        tx,
        limited.callsUnknown,
        () => readEach(tx, statements, limited),
      )
      : runInOrder(statements, (each) => readWhole(tx, each, limited));
  try {
    return await readSingle(session, statements, optionsOf(options), limited) ??
      await rolledBack(session, options, read);
  } catch (thrown) {
    // A connector that forwards to another HTTP API cannot hold a transaction open. Send the statements as one batch,
    // which that API runs read-only.
    if (isNoSessionError(thrown)) return await runAsBatch(session, statements, options);
    if (isHoldfastError(thrown) && (thrown.kind === "readOnly" || isMysqlReadOnlyError(thrown))) {
      throw new Refusal("NOT_ALLOWED", `This token may only read: ${thrown.message}`);
    }
    throw thrown;
  }
}

/**
 * Runs statements for a caller that has the scope `write` but requested `readOnly`. No statement is rejected in
 * advance. On PostgreSQL the transaction is rolled back, and advisory locks are released.
 */
export async function readOnlyForWriter(
  api: HttpApi,
  session: Session,
  statements: readonly StatementBody[],
  options: ReadOnlyRequestOptions,
): Promise<readonly Result<unknown>[]> {
  const { dialect } = api.db;
  if (dialect !== "postgres") return await runAsBatch(session, statements, options);
  const { raw = false } = options;
  const count = totalSizeGuard(api.limits, "no");
  const needsSavepoint = statements.some(({ statement }) =>
    mayTakeLock(classify(statement, { dialect }))
  );
  try {
    return await rolledBack(
      session,
      options,
      (tx) =>
        withAdvisoryUnlock(tx, needsSavepoint, async () => {
          await tx.query("select 1");
          return await runInOrder(statements, async (each, index) => {
            const result = await readWhole(tx, each, { raw });
            count(result, index);
            return result;
          });
        }),
    );
  } catch (thrown) {
    if (isNoSessionError(thrown)) return await runAsBatch(session, statements, options);
    throw thrown;
  }
}

/**
 * Whether the statement calls a function that the SQL classifier does not know. The function could take a session-level
 * advisory lock, which survives a rollback.
 */
function mayTakeLock({ callsUnknown }: Classification): boolean {
  return callsUnknown === true;
}

async function rolledBack(
  session: Session,
  options: ReadOnlyRequestOptions,
  read: (tx: Transaction) => Promise<readonly Result<unknown>[]>,
): Promise<readonly Result<unknown>[]> {
  try {
    return await session.transaction(async (tx) => {
      throw new RollbackWithResults(await read(tx));
    }, optionsOf(options));
  } catch (thrown) {
    if (thrown instanceof RollbackWithResults) return thrown.results;
    throw thrown;
  }
}

function optionsOf(
  { isolation, deferrable, timeoutMs, readPreference }: ReadOnlyRequestOptions,
): TransactionOptions {
  return {
    ...(isolation === undefined ? undefined : { isolation }),
    ...(deferrable === undefined ? undefined : { deferrable }),
    ...(timeoutMs === undefined ? undefined : { timeoutMs }),
    ...(readPreference === undefined ? undefined : { readPreference }),
    readOnly: true,
    attempts: ATTEMPTS,
  };
}

async function runAsBatch(
  session: Session,
  statements: readonly StatementBody[],
  { isolation, deferrable, timeoutMs, readPreference, raw = false }: ReadOnlyRequestOptions,
): Promise<readonly Result<unknown>[]> {
  const texts = statements.map(({ statement, params = [] }) => ({ text: statement, params }));
  return await session.batch(texts, {
    ...(isolation === undefined ? undefined : { isolation }),
    ...(deferrable === undefined ? undefined : { deferrable }),
    ...(timeoutMs === undefined ? undefined : { timeoutMs }),
    ...(readPreference === undefined ? undefined : { readPreference }),
    readOnly: true,
    raw,
  });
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
  if (!mayTakeLock) {
    const value = await read();
    await unlock();
    return value;
  }
  try {
    return await tx.savepoint(read);
  } finally {
    await unlock();
  }
}

/** Whether this is MySQL's error 1792, "Cannot execute statement in a READ ONLY transaction". */
function isMysqlReadOnlyError(error: HoldfastError): boolean {
  return error instanceof QueryError && error.sqlState === "1792";
}
