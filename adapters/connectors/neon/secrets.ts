/**
 * The credentials of a call. A connection serves one call, but the pool may open it on behalf of another. So the
 * application's functions are called for the connection's first statement, which runs in its caller's context.
 *
 * @module
 */

import {
  changed,
  CREDENTIALS_FAILED,
  type Failure,
  NO_CALLER,
} from "../../../src/model/failure.ts";
import type { OutcomeKind } from "../../../src/model/outcome.ts";
import type { ConnectOptions } from "../../../src/ports/connector.ts";
import { withinDeadline } from "../../shared/postgres/connecting/connect-deadline.ts";
import { credentialsFailure } from "../../shared/postgres/protocol/failure.ts";
import { inEmptyContext } from "../../shared/runtimes/outside-request.ts";
import { frameworkSignal } from "../../shared/fetch/framework-signal.ts";
import type { NeonTarget, Password } from "./options.ts";

/** The resolved credentials of a call. */
export interface Secrets {
  readonly password: string | undefined;
  /** A JWT, which replaces the password in HTTP requests. */
  readonly authToken: string | undefined;
  /** Why a health check has no credentials. It is sent all the same, because a refusal shows that Neon is reachable. */
  readonly lacking?: Failure;
  /**
   * The connection string for HTTP requests, including the password. The first request builds and caches the string,
   * because encoding it for every request would be a large part of a call's CPU time.
   */
  connectionString?: string;
}

/** Returns credentials that all connections can share, or `undefined` if the password or the token is a function. */
export function fixedSecrets({ password, authToken }: NeonTarget): Secrets | undefined {
  const isFixed = typeof password !== "function" && typeof authToken !== "function";
  return isFixed ? { password, authToken } : undefined;
}

/** Calls the application's password and token functions, within the connect timeout. Rejects with a `Failure`. */
export async function resolveSecrets(
  target: NeonTarget,
  options: ConnectOptions,
): Promise<Secrets> {
  const [password, authToken] = await Promise.all([
    // The source of a password may be down for a moment, so that call is retried.
    secretOf(target.password, "unavailable", options),
    secretOf(target.authToken, "misconfigured", options),
  ]);
  if (typeof target.authToken === "function" && !isToken(authToken)) {
    const reason =
      "authToken returned no token. Return the caller's JWT, or use a client without authToken";
    throw ofCaller(credentialsFailure(reason), "misconfigured");
  }
  return { password, authToken };
}

/** The credentials of a health check. It has a caller's token only if a call waits for its answer. Never rejects. */
export function healthCheckSecrets(target: NeonTarget, options: ConnectOptions): Promise<Secrets> {
  const { authToken: given, password } = target;
  const authToken = typeof given === "function" && options.isForCall !== true
    ? () => inEmptyContext(given)
    : given;
  return resolveSecrets({ ...target, authToken }, options).catch((lacking: Failure) => ({
    password: typeof password === "string" ? password : undefined,
    authToken: undefined,
    lacking,
  }));
}

/** Whether the value can be sent as a token. `fetch` would quote an invalid header value in its error. */
export function isToken(value: unknown): boolean {
  return typeof value === "string" && /^[\x21-\x7e]+$/.test(value);
}

/** A refused login says nothing about the endpoint if other callers have other credentials. */
export function blameCaller(
  failure: Failure,
  { authToken }: NeonTarget,
  secrets: Secrets | undefined,
  isHealthCheck: boolean,
): Failure {
  const isRefused = failure.phase === "connecting" && failure.code?.startsWith("28") === true;
  if (!isRefused || (typeof authToken !== "function" && !secrets?.lacking)) return failure;
  if (isHealthCheck) return ofCaller(secrets?.lacking ?? failure, "misconfigured", NO_CALLER);
  return failure.judged ? failure : ofCaller(failure, "misconfigured");
}

function ofCaller(failure: Failure, kind: OutcomeKind, code = failure.code): Failure {
  const judged = { kind, scope: "client", executed: "no" } as const;
  return changed(failure, { code, passOn: failure.passOn, judged });
}

async function secretOf(
  secret: Password | undefined,
  kind: OutcomeKind,
  options: ConnectOptions,
): Promise<string | undefined> {
  if (typeof secret !== "function") return secret;
  try {
    return await withinDeadline(options, Promise.resolve().then(secret));
  } catch (thrown) {
    throw frameworkSignal(thrown) ?? ofCaller(credentialsFailure(thrown), kind, CREDENTIALS_FAILED);
  }
}
