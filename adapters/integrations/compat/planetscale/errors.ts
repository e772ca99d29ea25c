/**
 * Errors as the driver throws them. holdfast's error is their `cause`.
 *
 * @module
 */

import { Connection, DatabaseError } from "@planetscale/database";
import { type AnyHoldfastError, isHoldfastError } from "../../../../mod.ts";
import type { Exchange, ReadResponse } from "../../../connectors/planetscale/exchange.ts";

/** The mistakes of a program, and the signals of a framework, stay as they are. */
export async function toDriverError(error: unknown, { failure }: Exchange): Promise<unknown> {
  if (!isHoldfastError(error) || ["USAGE", "OPTION"].includes(error.code)) return error;
  const ofDriver = failure &&
    ("response" in failure ? await errorOfResponse(failure.response) : copyOf(failure.thrown));
  const value = { value: error, writable: true, configurable: true };
  return Object.defineProperty(ofDriver ?? withoutResponse(error), "cause", value);
}

/** Lets the driver read the response, so that the class, the message, `status` and `body` are its own. */
function errorOfResponse(response: ReadResponse): Promise<unknown> {
  return new Connection({ host: "localhost", fetch: () => Promise.resolve(response) })
    .execute("").then(() => undefined, (error: unknown) => error);
}

/** A copy of the error of `fetch`, because several requests may get the same object, such as the reason of a signal. */
function copyOf(thrown: unknown): Error {
  const { name = "Error", message = String(thrown), code } = Object(thrown) as
    & Partial<Error>
    & { readonly code?: unknown };
  const error = name === "TypeError" ? new TypeError(message) : new Error(message);
  return Object.assign(error, name !== error.name && { name }, code !== undefined && { code });
}

/** For a statement that holdfast has refused or given up. Advice on the options of a call stays in the `cause`. */
function withoutResponse({ code, executed, message }: AnyHoldfastError): DatabaseError {
  if (code === "QUERY") return databaseError(message, 400, "ABORTED");
  if (executed !== "no") {
    return databaseError("The database has not answered. The statement may have run", 503);
  }
  const isFromWait = ["UNAVAILABLE", "CIRCUIT_OPEN", "NO_ENDPOINT", "NO_PRIMARY"].includes(code);
  return databaseError(isFromWait ? message : `The statement did not run (${code})`, 503);
}

/** For each statement after the one with which a transaction was lost. The driver would commit it by itself. */
export function transactionLost(cause: unknown): DatabaseError {
  const message = "The transaction has ended with an error, or was idle for too long. " +
    "Nothing more can run in it: send ROLLBACK, and begin again";
  return Object.assign(databaseError(message, 400, "ABORTED"), { cause });
}

function databaseError(message: string, status: number, code = "UNAVAILABLE"): DatabaseError {
  return new DatabaseError(message, status, { message, code });
}
