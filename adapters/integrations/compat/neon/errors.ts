/**
 * Errors in the form of Neon's driver.
 *
 * @module
 */

// oxlint-disable typescript/no-unsafe-declaration-merging -- `toNeonError` assigns the fields

import { type HoldfastError, isHoldfastError } from "../../../../mod.ts";
import { withHoldfastError, withoutCause } from "../../../shared/query-builders/driver-error.ts";
import { type PgErrorFields, pgFields } from "../../../shared/query-builders/pg-fields.ts";
import { serverErrorOf } from "../statements.ts";

/** The fields of the server's error. */
export interface NeonDbError extends PgErrorFields {
  /** Why there is no response: the error of the network, or the reason of a signal. */
  sourceError: Error | undefined;
}

/** A statement has failed. `code` is PostgreSQL's, and `findHoldfastError(error)` says whether a write ran. */
export class NeonDbError extends Error {
  override readonly name = "NeonDbError";
}

/** The mistakes of a program, and what its own functions throw, stay as they are. */
export function toNeonError(error: unknown): unknown {
  if (!isHoldfastError(error)) return error;
  if (["USAGE", "OPTION"].includes(error.code)) return withoutCause(error);
  const ofServer = serverErrorOf(error);
  const isUnanswered = ofServer === undefined &&
    !["QUERY", "PARAMETER", "NO_ENDPOINT"].includes(error.code);
  const message = isUnanswered
    ? `Error connecting to database: ${
      error.code === "ABORTED" ? String(error.cause) : error.message
    }`
    : (ofServer ?? error).message;
  return Object.assign(withHoldfastError(new NeonDbError(message), error), {
    ...pgFields(ofServer ?? {}, ofServer?.code),
    sourceError: isUnanswered ? sourceOf(error) : undefined,
  });
}

/** What Node's `fetch` would have thrown. */
function sourceOf(error: HoldfastError): unknown {
  const { code, cause, networkCode } = error;
  if (code === "ABORTED" && cause !== undefined) return cause;
  const source = new Error((cause instanceof Error ? cause : error).message);
  if (networkCode === undefined) return source;
  return new TypeError("fetch failed", { cause: Object.assign(source, { code: networkCode }) });
}
