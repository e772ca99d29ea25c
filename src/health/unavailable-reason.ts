/**
 * The reason why an endpoint is unavailable, kept while its circuit is not closed.
 * `endpoint.lastError` is not enough: a late answer or an answered probe clears it, and does not
 * close a circuit.
 *
 * @module
 */

import { CREDENTIALS_FAILED } from "../model/failure.ts";
import { looksLikeRestart } from "../outcomes/restart.ts";
import { isAnyUsable } from "../pool/lease.ts";
import type { ReportedErrorFields } from "../model/error.ts";
import type { CircuitEvent } from "./rules/circuit-breaker.ts";
import type { HealthEndpoint, LastError } from "./state.ts";
import { afterAnswer, type FailureRun, joinRuns } from "../model/failure-run.ts";
import { answeredAt } from "../topology/last-answer.ts";

/** An error with what the database or the network reported. */
export interface ReportedError extends LastError {
  readonly fields: ReportedErrorFields;
}

/** Records an error that the endpoint has now. */
export function recordError(endpoint: HealthEndpoint, error: ReportedError, now: number): void {
  const isOut = error.kind === "unavailable" || error.kind === "disconnected";
  endpoint.failures = isOut && !isLoginError(error)
    ? joinRuns(ownFailures(endpoint), { since: now, lastAt: now })
    : undefined;
  endpoint.lastError = error;
  endpoint.unavailableReason = error;
  endpoint.hasSeemedToRestart ||= looksLikeRestart(error, endpoint.connector);
}

/** The failures that this process has seen since the endpoint last answered it. */
export function ownFailures(endpoint: HealthEndpoint): FailureRun | undefined {
  return afterAnswer(endpoint.failures, answeredAt(endpoint));
}

/**
 * Records why a circuit opened, if no call reported a failure: for example too many slow answers.
 */
export function recordOpenReason(
  endpoint: HealthEndpoint,
  { type }: CircuitEvent,
  because: string,
): void {
  // An endpoint that an operator isolated in this process has no error.
  if (type === "isolate" && endpoint.isIsolatedHere) return;
  if (isLoginError(endpoint.lastError)) return;
  // After a failed attempt the reason is only the kind of failure, which says less than its message did.
  const saysMore = type !== "failure" && type !== "broken";
  if (saysMore || !endpoint.unavailableReason) {
    endpoint.unavailableReason = { kind: "unavailable", message: because };
  }
}

/** The endpoint's present error, or its last one if the circuit is not closed. */
export function lastErrorOf(endpoint: HealthEndpoint | undefined): LastError | undefined {
  return endpoint?.lastError ??
    (endpoint?.circuit.phase === "closed" ? undefined : endpoint?.unavailableReason);
}

export function detailsOfLastError(error: LastError | undefined): ReportedErrorFields {
  return (error as ReportedError | undefined)?.fields ?? {};
}

/** Whether the error is about this client's credentials or TLS settings. The server may serve all others. */
export function isLoginError(error: LastError | undefined): boolean {
  return error !== undefined && "fields" in error &&
    (error.kind === "misconfigured" ||
      detailsOfLastError(error).networkCode === CREDENTIALS_FAILED);
}

/** The error of the endpoint's last call or check, if no open connection could serve a call either. */
export function blockingError(
  { lastError, lacksCredentials, connector, pool }: HealthEndpoint,
): LastError | undefined {
  const isOpen = connector.transport !== "http" && isAnyUsable(pool.leases);
  return isOpen || lacksCredentials ? undefined : lastError;
}

/**
 * That error, if it is a refused login. Only the statistics count the endpoint as down for it: calls
 * still go there, and get the server's answer at once.
 */
export function refusedLogin(endpoint: HealthEndpoint): LastError | undefined {
  const error = blockingError(endpoint);
  const isFull = error?.kind === "overloaded" && detailsOfLastError(error).sqlState !== undefined;
  return isFull || isLoginError(error) ? error : undefined;
}

export function codeOf(error: LastError | undefined): string | undefined {
  const { sqlState, networkCode } = detailsOfLastError(error);
  return sqlState ?? networkCode;
}

/** Why a login was refused. Only the server's words are shown: those of an application's password function may hold a secret. */
export function refusalOf(error: LastError | undefined): string | undefined {
  const { sqlState, networkCode } = detailsOfLastError(error);
  return sqlState === undefined ? networkCode ?? error?.kind : `${sqlState}, ${error?.message}`;
}

/** How the endpoint fails, without its address or the server's words. */
export function failureOf(endpoint: HealthEndpoint): string | undefined {
  if (endpoint.health.failures === 0) return undefined;
  const code = codeOf(endpoint.lastError);
  return code === undefined || code === "SILENT"
    ? "it does not answer"
    : `connections fail (${code})`;
}

/** The error to report for several endpoints: a wrong configuration comes first. */
export function mainError<E extends { readonly kind: string }>(
  errors: readonly E[],
): E | undefined {
  return errors.find(({ kind }) => kind === "misconfigured") ?? errors[0];
}
