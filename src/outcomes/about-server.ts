/**
 * Failed logins: whether a failed connect says anything about the health of the server. One that only concerns
 * the login does not, because the server may serve clients that are connected already.
 *
 * @module
 */

import { CREDENTIALS_FAILED, type Failure } from "../model/failure.ts";
import type { Dialect } from "../model/statement.ts";
import type { Connector } from "../ports/connector.ts";
import { classifyFailure } from "./classify-failure.ts";

/** Codes of failures before the client reaches the server: name lookup and credentials. */
const BEFORE_SERVER: ReadonlySet<string> = new Set([
  CREDENTIALS_FAILED,
  "ENOTFOUND",
  "ENODATA",
  "EAI_AGAIN",
  "EAI_FAIL",
  "EAI_NODATA",
  "EAI_NONAME",
]);

/**
 * Whether the failure is about the server. An expired certificate, a changed password or a token service that
 * is down say nothing about its health.
 */
export function isAboutServer(failure: Failure, dialect: Dialect): boolean {
  if (failure.phase !== "connecting") return true;
  if (failure.code !== undefined && BEFORE_SERVER.has(failure.code)) return false;
  const { kind, scope } = classifyFailure(failure, dialect);
  return scope === "endpoint" && kind !== "misconfigured";
}

/**
 * Whether the failure may only show that a function of the application ran outside a call: the function threw, or the
 * login was refused with what it returned.
 */
export function mayLackCaller(
  failure: Failure,
  { mayNeedCaller, dialect, transport }: Connector,
): boolean {
  if (mayNeedCaller !== true) return false;
  const { code, origin, phase } = failure;
  if (code === CREDENTIALS_FAILED) return true;
  const isRefused = classifyFailure(failure, dialect).kind === "misconfigured";
  if (transport !== "http") return isRefused && origin === "server";
  // An error of the application's `fetch` itself has no code of the network. PlanetScale's connector calls that `FETCH`.
  const isOfFetch = origin === "network" && phase === "sent" && (code ?? "FETCH") === "FETCH";
  return isRefused || isOfFetch;
}
