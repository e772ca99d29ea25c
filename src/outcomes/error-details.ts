/**
 * Error details: what the database or the network reported about a failure, for the caller's error.
 *
 * @module
 */

import { QueryError } from "../errors.ts";
import { redact, type Secrets } from "./redact.ts";
import type { ReportedErrorFields } from "../model/error.ts";
import type { Failure } from "../model/failure.ts";

/** The details of a failure. */
export function detailsOfFailure(
  failure: Failure | undefined,
  secrets?: Secrets,
): ReportedErrorFields {
  if (!failure || failure.code === undefined) return {};
  if (failure.origin === "network") return { networkCode: failure.code };
  // A code of holdfast's own, here or in another process, is none of the database's.
  const isOurs = failure.judged !== undefined && failure.report === undefined;
  if (failure.origin !== "server" || isOurs) return {};
  const { severity, routine, where } = failure.report ?? {};
  return {
    sqlState: failure.code,
    severity,
    routine,
    ...(where === undefined ? {} : { where: redact(failure, secrets, "where") }),
  };
}

/** What ended a connection, as the `cause` of an error: the database's error, or the network's with its `code`. */
export function causeOf(failure: Failure | undefined, secrets?: Secrets): Error | undefined {
  if (!failure) return undefined;
  const message = redact(failure, secrets);
  const fields = detailsOfFailure(failure, secrets);
  return fields.sqlState === undefined
    ? Object.assign(new Error(message), { code: failure.code })
    : new QueryError(message, fields.sqlState, {}, fields);
}

/** The key of an error's function that returns its failure. As a field, the failure would be printed and cloned. */
export const FAILURE: unique symbol = Symbol.for("holdfast.failure");

/** Keeps the server's report with its values, for the entries that throw the errors of another driver. */
export function withFailure<E extends Error>(error: E, failure: Failure | undefined): E {
  if (failure?.origin !== "server") return error;
  return Object.defineProperty(error, FAILURE, { value: () => failure });
}

/** The details of an error, for another error that replaces it. */
export function detailsOfError(
  { sqlState, severity, routine, where, networkCode }: ReportedErrorFields,
): ReportedErrorFields {
  return { sqlState, severity, routine, where, networkCode };
}
