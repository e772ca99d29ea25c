/**
 * The types of the errors that are not the server's.
 *
 * @module
 */

import type { PostgresError } from "../errors.ts";

/** A connection could not be opened, or has ended. */
export interface ConnectionError extends Error {
  /** What has happened. */
  code: "CONNECT_TIMEOUT" | "CONNECTION_CLOSED" | "CONNECTION_DESTROYED" | "CONNECTION_ENDED";
  /** The same as `code`. */
  errno: this["code"];
  /** The server's host, or the path of its socket. */
  address: string;
  /** The server's port. */
  port?: number | undefined;
}

/** The tag has refused or given up a call. */
export interface GenericError extends Error {
  /** The reason, such as `UNDEFINED_VALUE` or `QUERY_TIMEOUT`. */
  code: string;
}
/** The same as `GenericError`. */
export type NotSupportedError = GenericError;
/** The same as `GenericError`. */
export type AuthNotImplementedError = GenericError;

/** `postgres.Error`: each error that has a code of the server or of postgres.js. */
export type AnyError = PostgresError | ConnectionError | GenericError;
