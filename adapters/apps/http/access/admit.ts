/**
 * Authenticates and authorizes requests.
 *
 * @module
 */

import type { HttpApi, RouteContext } from "../http-api.ts";
import type { HttpApiOptions } from "../options.ts";
import { Refusal } from "../refusal.ts";
import { type Caller, hasScope, type Scope } from "./scope.ts";
import { findToken, isValid } from "./tokens.ts";

const BEARER = /^Bearer +([^\s]+) *$/i;

/**
 * Authenticates the caller, applies the rate limit and checks that the caller has `scope`; `"token"` admits any
 * authenticated caller. Throws a `Refusal` if any step fails. `tokenIn` extracts the token from a request that has no
 * bearer token.
 */
export async function admit(
  api: HttpApi,
  c: RouteContext,
  scope: Scope | "token",
  tokenIn?: (headers: Headers) => string | undefined,
): Promise<Caller> {
  const bearer = BEARER.exec(c.req.header("authorization") ?? "")?.[1];
  const token = bearer ?? tokenIn?.(c.req.raw.headers);
  const caller = await callerOf(api, c.req.raw, token);
  api.rateLimit.charge(caller.name, Date.now());
  if (scope === "token" || hasScope(caller, scope)) return caller;
  throw new Refusal("FORBIDDEN", `This needs a token with the scope "${scope}"`);
}

/** Identifies the caller by token, or else by `options.authorize`. Throws a `Refusal` if neither succeeds. */
export async function callerOf(
  { options }: Pick<HttpApi, "options">,
  request: Request,
  token: string | undefined,
): Promise<Caller> {
  const { tokens = [], authorize } = options;
  const entry = token === undefined ? undefined : await findToken(tokens, token);
  const caller = entry ??
    (authorize === undefined ? undefined : await callAuthorize(authorize, request));
  if (caller !== undefined && isValid(caller)) return caller;
  throw new Refusal(
    "UNAUTHENTICATED",
    token === undefined
      ? "A token is needed: send the header Authorization: Bearer <token>"
      : "This token is not known, or has expired",
  );
}

/**
 * Calls `options.authorize`. Any exception, even a `HoldfastError`, becomes a generic internal error, so that an
 * unauthenticated caller sees no details.
 */
async function callAuthorize(
  authorize: NonNullable<HttpApiOptions["authorize"]>,
  request: Request,
): Promise<Caller | undefined> {
  try {
    const caller = await authorize(request);
    // `scopes` must be an array. JWTs carry scopes as one string, on which the scope check would match substrings:
    // `"list:administrators".includes("admin")` is true.
    if (caller === undefined || Array.isArray(caller.scopes)) return caller;
    throw new TypeError("options.authorize returned scopes that are not a list");
  } catch (cause) {
    const refusal = new Refusal("INTERNAL", "The caller could not be authenticated");
    refusal.cause = cause;
    throw refusal;
  }
}
