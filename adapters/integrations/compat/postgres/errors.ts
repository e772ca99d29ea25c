/**
 * Errors in the form of postgres.js. holdfast's error is their `cause`.
 *
 * @module
 */

// oxlint-disable typescript/no-unsafe-declaration-merging -- the constructor assigns the fields

import { ClosedError, isHoldfastError, OptionError, UsageError } from "../../../../mod.ts";
import type { ServerFields } from "../../../shared/postgres/protocol/error-fields.ts";
import { pgFields } from "../../../shared/query-builders/pg-fields.ts";
import { serverErrorOf } from "../statements.ts";

/** The fields of the server's error, and its statement. */
export interface PostgresError extends Omit<ServerFields, "message"> {
  /** The SQLSTATE, such as `23505`. */
  readonly code: string;
  /** The statement's text. It is enumerable only with the option `debug`. */
  readonly query: string;
  /** The statement's values. They are enumerable only with the option `debug`. */
  readonly parameters: unknown[];
}

/** The server has refused a statement. `findHoldfastError(error)` says whether a write ran. */
export class PostgresError extends Error {
  override readonly name = "PostgresError";

  constructor(fields: ServerFields, options?: ErrorOptions) {
    super(fields.message, options);
    Object.assign(this, fields);
  }
}

/** An error with a code of postgres.js, for a statement that was not sent. */
export function refusal(code: string, message: string, advice = ""): Error {
  const cause = new (code.startsWith("CONNECTION_") ? ClosedError : UsageError)(message + advice);
  return Object.assign(new Error(`${code}: ${message}`, { cause }), { code });
}

/** Converts an error of the server or the network. Others stay as they are. */
export function toPostgresError(error: unknown): unknown {
  if (!isHoldfastError(error)) return error;
  const ofServer = serverErrorOf(error);
  if (ofServer === undefined) {
    const code = error.code === "CLOSED" ? "CONNECTION_CLOSED" : error.networkCode;
    if (code === undefined) return error;
    return Object.assign(new Error(withOwnOptions(error.message), { cause: error }), {
      code,
      errno: code,
    });
  }
  const { severity, code, message } = ofServer;
  const fields = Object.entries({
    severity_local: severity,
    severity,
    code,
    message,
    ...pgFields(ofServer, code) as object,
  })
    .flatMap(([name, value]) => value === undefined ? [] : [[NAMES[name] ?? name, value] as const]);
  return new PostgresError(Object.fromEntries(fields), { cause: error });
}

/** As `toPostgresError`, for a statement that may have run out of `query_timeout`. */
export function toStatementError(error: unknown, timeoutMs: number | undefined): unknown {
  const isLate = timeoutMs !== undefined && isHoldfastError(error) && !error.sqlState &&
    (error.code === "DEADLINE" || error.kind === "timeout") && error.networkCode === undefined;
  if (!isLate) return toPostgresError(error);
  const message = `The statement did not end within query_timeout (${timeoutMs / 1000} s)`;
  const code = "QUERY_TIMEOUT";
  return Object.assign(new Error(`${code}: ${message}`, { cause: error }), { code });
}

/** The options of `connect()` that `postgres()` has under other names. */
const OPTION_NAMES: Readonly<Record<string, string>> = {
  "pool.max": "max",
  "pool.maxPipeline": "max_pipeline",
  "execution.timeout.connectionMs": "connect_timeout",
  "keepAliveMs": "keep_alive",
  "onNotice": "onnotice",
  "url?sslnegotiation": "sslnegotiation",
  "url?channel_binding": "channel_binding",
  "url?require_auth": "require_auth",
  "url?target_session_attrs": "target_session_attrs",
};

/** The error of the `connect()` that a tag has called, with the names that the application has written. */
export function withOwnPaths(error: unknown): unknown {
  if (!(error instanceof OptionError)) return error;
  return new OptionError(error.problems.map((one) => {
    const path = one.path.replace("endpoints[0].connector.", "");
    const seconds = path in OPTION_NAMES && path.endsWith("Ms") &&
      { allowed: "seconds, up to a day", value: "another value" };
    return { ...one, ...seconds, path: OPTION_NAMES[path] ?? path.replace(/^tls\b/, "ssl") };
  }));
}

/** holdfast's driver gives advice with its option `tls`, which here is `ssl`. */
export function withOwnOptions(message: string): string {
  return message.replace('tls: "disable"', "ssl: false").replace("tls: {", "ssl: {");
}

export function rethrow(error: unknown): never {
  throw toPostgresError(error);
}

const NAMES: Readonly<Record<string, keyof ServerFields>> = {
  schema: "schema_name",
  table: "table_name",
  column: "column_name",
  constraint: "constraint_name",
  dataType: "data type_name",
  internalPosition: "internal_position",
  internalQuery: "internal_query",
};
