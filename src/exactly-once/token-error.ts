/**
 * Database errors about the table of idempotency keys: the key exists, or the table is missing,
 * outdated or not permitted.
 *
 * @module
 */

import { type HoldfastError, isHoldfastError, QueryError, UsageError } from "../errors.ts";
import { isNamed, names } from "./rules/table.ts";
import type { ExactlyOnceClient } from "./state.ts";

/** Whether the key exists, if the statement only inserts the key. */
export function isTaken(error: unknown): error is QueryError {
  return isQueryError(error) && (error.sqlState === "23505" || error.sqlState === "1062");
}

/**
 * Whether the key exists, if the same statement does the caller's work, which may have violated the
 * key of another table.
 */
export function isTakenBeside(client: ExactlyOnceClient, error: unknown): error is QueryError {
  if (!isTaken(error)) return false;
  const { table } = client.settings.tokens;
  return error.table === undefined
    ? names(table, error.message)
    : isNamed(table, error.table, error.schema);
}

/** The same error, or advice on a table that is missing, outdated or not permitted to this role. */
export function explained(client: ExactlyOnceClient, error: unknown): unknown {
  if (!isQueryError(error)) return error;
  const advice = adviceOn(error, client.settings.tokens.table);
  if (advice === undefined) return error;
  return new UsageError(`${advice}. Nothing was run`, { attempts: error.attempts, cause: error });
}

/**
 * As `explained`, if the same statement does the caller's work, and the error may be about another
 * table.
 */
export function explainedBeside(client: ExactlyOnceClient, error: unknown): unknown {
  if (!isQueryError(error)) return error;
  // The message names the table of a missing column only for a column that is written to.
  const text = error.sqlState === "42703"
    ? /of relation "([^"]+)"/.exec(error.message)?.[1] ?? ""
    : error.message;
  return names(client.settings.tokens.table, text) ? explained(client, error) : error;
}

/**
 * The error of a table that could not be created or updated, with the script for a role that may.
 */
export function notPrepared(
  table: string,
  changes: readonly string[],
  error: QueryError,
): QueryError {
  const script = changes.map((text) => `${text};`).join("\n");
  return reworded(error, {
    message:
      `${error.message}. The table "${table}" of tokens is not up to date: run this as a role that may change the ` +
      `schema:\n${script}`,
  });
}

/** The same error with another message or position. */
export function reworded(
  error: QueryError,
  { message = error.message, position = error.position }: Partial<QueryError>,
): QueryError {
  const { sqlState, cause, invalidInput } = error;
  const again = new QueryError(message, sqlState, {}, { cause, invalidInput });
  return Object.assign(again, error, { position });
}

/** By the SQLSTATE of PostgreSQL, and the error number of MySQL. */
function adviceOn({ sqlState }: QueryError, table: string): string | undefined {
  if (sqlState === "42P01" || sqlState === "1146") {
    return `There is no table "${table}" for tokens: make it once with db.tokens.prepare(), or by a migration with ` +
      "tokenTableSql()";
  }
  if (sqlState === "42703" || sqlState === "1054") {
    return `The table "${table}" of tokens is from an earlier version: run db.tokens.prepare()`;
  }
  if (sqlState === "42501" || sqlState === "1142") {
    return `This role may not use the table "${table}" of tokens: grant it select, insert and update on that, and ` +
      "delete to the role that prunes";
  }
  return undefined;
}

/** By its code, because two copies of the package have two classes. */
export function isQueryError(error: unknown): error is QueryError {
  return isHoldfastError(error) && error.code === "QUERY";
}

/** Whether the write may have been committed. */
export function isInDoubt(error: unknown): error is HoldfastError {
  return isHoldfastError(error) && error.executed === "unknown";
}
