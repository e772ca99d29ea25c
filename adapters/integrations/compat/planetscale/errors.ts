/**
 * Errors as the driver throws them.
 *
 * @module
 */

import { Connection, DatabaseError } from "@planetscale/database";
import { type AnyHoldfastError, isHoldfastError } from "../../../../mod.ts";
import type { Exchange, ReadResponse } from "../../../connectors/planetscale/exchange.ts";
import { withHoldfastError, withoutCause } from "../../../shared/query-builders/driver-error.ts";

/** The mistakes of a program, and the signals of a framework, stay as they are. */
export async function toDriverError(error: unknown, { failure }: Exchange): Promise<unknown> {
  if (!isHoldfastError(error)) return error;
  if (["USAGE", "OPTION"].includes(error.code)) return withoutCause(error);
  const ofDriver = failure &&
    ("response" in failure ? await errorOfResponse(failure.response) : copyOf(failure.thrown));
  return withHoldfastError(ofDriver ?? withoutResponse(error), error);
}

/** Lets the driver read the response, so that the class, the message, `status` and `body` are its own. */
function errorOfResponse(response: ReadResponse): Promise<Error | undefined> {
  return new Connection({ host: "localhost", fetch: () => Promise.resolve(response) })
    .execute("").then(() => undefined, (error: Error) => error);
}

/** A copy of the error of `fetch`, because several requests may get the same object, such as the reason of a signal. */
function copyOf(thrown: unknown): Error {
  const { name = "Error", message = String(thrown), code, cause } = Object(thrown) as
    & Partial<Error>
    & { readonly code?: unknown };
  const options = cause === undefined ? {} : { cause };
  const error = new (name === "TypeError" ? TypeError : Error)(message, options);
  return Object.assign(error, name !== error.name && { name }, code !== undefined && { code });
}

/** For a statement that holdfast has refused or given up. Advice on the options of a call stays in holdfast's error. */
function withoutResponse({ code, executed, message }: AnyHoldfastError): DatabaseError {
  if (code === "QUERY") return databaseError(message, 400, "ABORTED");
  if (executed !== "no") {
    return databaseError("The database has not answered. The statement may have run", 503);
  }
  const isFromWait = ["UNAVAILABLE", "CIRCUIT_OPEN", "NO_ENDPOINT", "NO_PRIMARY"].includes(code);
  return databaseError(isFromWait ? message : `The statement did not run (${code})`, 503);
}

/** For each statement after the one with which a transaction was lost. The driver would commit it by itself. */
export function transactionLost(original: unknown): DatabaseError {
  const message = "The transaction has ended with an error, or was idle for too long. " +
    "Nothing more can run in it: send ROLLBACK, and begin again";
  return withHoldfastError(databaseError(message, 400, "ABORTED"), original);
}

function databaseError(message: string, status: number, code = "UNAVAILABLE"): DatabaseError {
  return new DatabaseError(message, status, { message, code });
}
