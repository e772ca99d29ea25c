/**
 * Errors in the form of postgres.js.
 *
 * @module
 */

// oxlint-disable typescript/no-unsafe-declaration-merging -- the constructor assigns the fields

import {
  type AnyHoldfastError,
  ClosedError,
  isHoldfastError,
  OptionError,
  UsageError,
} from "../../../../mod.ts";
import type { ServerFields } from "../../../shared/postgres/protocol/error-fields.ts";
import { withHoldfastError, withoutCause } from "../../../shared/query-builders/driver-error.ts";
import { pgFields } from "../../../shared/query-builders/pg-fields.ts";
import { serverErrorOf } from "../statements.ts";
import type { ParsedOptions } from "./types/options.ts";

export { withHoldfastError };

/** The fields of the server's error. As in postgres.js, they can be assigned, and the usual ones are not optional. */
export type ErrorFields =
  & { -readonly [Name in Exclude<keyof ServerFields, "message">]?: string | undefined }
  & Record<
    "severity" | "severity_local" | "code" | "position" | "file" | "line" | "routine",
    string
  >;

/** The fields of the server's error, and its statement. */
export interface PostgresError extends ErrorFields {
  /** In `sql.batch()`: the index of the statement that has failed. */
  index?: number | undefined;
  /** In `sql.batch()`: whether this statement was skipped or rolled back because another one has failed. */
  skipped?: boolean | undefined;
  /** The data type that the error is about. Version 3 of postgres.js calls it `data type_name`. */
  data_type_name?: string;
  /** The statement's text. It is enumerable only with the option `debug`. */
  query: string;
  /** The statement's values. They are enumerable only with the option `debug`. */
  parameters: unknown[];
}

/** The server has refused a statement. `findHoldfastError(error)` says whether a write ran. */
export class PostgresError extends Error {
  override readonly name = "PostgresError";

  /** Takes the server's fields, or only a message. */
  constructor(fields: ServerFields | string = {}, options?: ErrorOptions) {
    super(typeof fields === "string" ? fields : fields.message, options);
    if (typeof fields !== "string") Object.assign(this, fields);
  }

  /** The enumerable fields, and the message. */
  toJSON(): Record<string, unknown> {
    return { ...this as object, message: this.message };
  }
}

/** An error that is not the server's, as postgres.js words it. */
function errorWithCode(code: string, message: string, options?: ErrorOptions): Error {
  return Object.assign(new Error(`${code}: ${message}`, options), { code });
}

/** An error with a code of postgres.js, for a statement that was not sent. */
export function refusal(code: string, message: string, advice = ""): Error {
  const original = new (code.startsWith("CONNECTION_") ? ClosedError : UsageError)(
    message + advice,
  );
  return withHoldfastError(errorWithCode(code, message), original);
}

/** Converts an error of the server or the network. Others stay as they are. */
export function toPostgresError(error: unknown): unknown {
  if (!isHoldfastError(error)) return error;
  const ofServer = serverErrorOf(error);
  if (ofServer === undefined) return toConnectionError(error);
  const { severity, code, message } = ofServer;
  const fields = Object.entries({
    severity_local: severity,
    severity,
    code,
    message,
    ...pgFields(ofServer, code) as object,
    data_type_name: ofServer.dataType,
  })
    .flatMap(([name, value]) => value === undefined ? [] : [[NAMES[name] ?? name, value] as const]);
  return withHoldfastError(new PostgresError(Object.fromEntries(fields)), error);
}

function toConnectionError(error: AnyHoldfastError): Error {
  const message = withOwnOptions(error.message);
  if (error.code === "EXHAUSTED" && error.kind === "exhausted") {
    return withHoldfastError(errorWithCode("QUEUE_TIMEOUT", message), error);
  }
  const code = error.code === "CLOSED" ? "CONNECTION_CLOSED" : error.networkCode;
  if (code === undefined) return withoutCause(error);
  return withHoldfastError(Object.assign(new Error(message), { code, errno: code }), error);
}

/** The codes of the errors to which postgres.js or Node adds the server's address. */
const HAS_ADDRESS = /^(?:CONNECTION_[A-Z]+|CONNECT_TIMEOUT|ECONNREFUSED|E(?:HOST|NET)UNREACH)$/;

/** Adds `address` and `port` to the error of a connection, if the tag's options name one server. */
export function addAddress(error: unknown, options: object): void {
  if (!(error instanceof Error) || !HAS_ADDRESS.test(Reflect.get(error, "code") as string)) return;
  const { host = [], port = [], path } = options as Partial<ParsedOptions>;
  if (path) Object.assign(error, { address: path });
  else if (host.length === 1) Object.assign(error, { address: host[0], port: port[0] });
}

/** As `toPostgresError`, for a statement that may have run out of `query_timeout`. */
export function toStatementError(error: unknown, timeoutMs: number | undefined): unknown {
  const isLate = timeoutMs !== undefined && isHoldfastError(error) && !error.sqlState &&
    (error.code === "DEADLINE" || error.kind === "timeout") && error.networkCode === undefined;
  if (!isLate) return toPostgresError(error);
  const message = `The statement did not end within query_timeout (${timeoutMs / 1000} s)`;
  const cause = cancellationOf(error);
  return withHoldfastError(errorWithCode("QUERY_TIMEOUT", message, { cause }), error);
}

/** The `cause` of a timeout in postgres.js 4. Its code 57014 would say that a write was rolled back. */
function cancellationOf({ code }: AnyHoldfastError): Error {
  if (code === "AMBIGUOUS_WRITE") {
    return errorWithCode("CANCEL_UNANSWERED", "The write may have been committed");
  }
  const message = "canceling statement due to user request";
  return new PostgresError({ severity_local: "ERROR", severity: "ERROR", code: "57014", message });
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
