/**
 * The command's client for the HTTP API (`holdfast/hono`).
 *
 * @module
 */

import { isLoopback } from "../../shared/web/loopback.ts";
import type { Problem } from "../../shared/api-format/problem.ts";
import { uncached } from "../../shared/web/uncached.ts";
import { CommandError, EXIT, usageError } from "./exit-code.ts";

/** The default request timeout. `failover` and `watch` take longer, and pass their own signals. */
const TIMEOUT_MS = 30_000;

/** The options of one request. */
export interface ApiRequestOptions {
  readonly method?: "GET" | "POST";
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** Aborts the request. @default a timeout of 30 seconds */
  readonly signal?: AbortSignal;
}

/** Sends requests to the HTTP API with a bearer token. */
export interface ApiClient {
  readonly url: string;
  /** Rejects with a {@link CommandError} on a network failure, or a status other than 2xx. */
  request(path: string, options?: ApiRequestOptions): Promise<Response>;
}

/** @throws a {@link CommandError} if the URL is invalid, contains credentials, or uses `http:` for a remote host */
export function createApiClient(given: string, token: string): ApiClient {
  const url = baseOf(given);
  return {
    url,
    async request(path, { method = "GET", body, headers = {}, signal } = {}) {
      let response: Response;
      try {
        response = await fetch(`${url}${path}`, {
          method,
          headers: {
            authorization: `Bearer ${token}`,
            ...(body === undefined ? {} : { "content-type": "application/json" }),
            ...headers,
          },
          body: body === undefined ? null : JSON.stringify(body),
          // Following a redirect could send the token to another URL.
          redirect: "manual",
          ...uncached(),
          signal: signal ?? AbortSignal.timeout(TIMEOUT_MS),
        });
      } catch (error) {
        if (signal?.aborted === true) throw error;
        throw new CommandError(
          EXIT.unreachable,
          `No response from ${url} (${reasonOf(error)})`,
        );
      }
      if (response.ok) return response;
      throw await responseError(response, url);
    },
  };
}

/** Validates the API's base URL, and returns it without a trailing slash. */
function baseOf(given: string): string {
  const url = URL.canParse(given) ? new URL(given) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol)) {
    throw usageError("The URL is invalid. Example: https://db.example.com/db");
  }
  if (url.username !== "" || url.password !== "") {
    throw usageError("The URL contains a password: the token belongs in HOLDFAST_TOKEN");
  }
  if (url.protocol === "http:" && !isLoopback(url.hostname)) {
    throw usageError(
      "The token would be sent unencrypted to another machine: use https, or a tunnel on localhost",
    );
  }
  return `${url.origin}${url.pathname}`.replace(/\/+$/, "");
}

/** The reason for a failed `fetch`. Node reports only "fetch failed", and puts the system error in `cause`. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === "TimeoutError") return `timed out after ${TIMEOUT_MS / 1_000} s`;
  const { cause } = error;
  const { code } = (cause ?? {}) as { readonly code?: unknown };
  if (typeof code === "string") return code;
  return cause instanceof Error ? cause.message : error.message;
}

async function responseError(response: Response, url: string): Promise<CommandError> {
  const { status } = response;
  if (status >= 300 && status < 400) {
    const location = response.headers.get("location") ?? "another URL";
    return new CommandError(EXIT.unreachable, `${url} redirects to ${location}: use that URL`);
  }
  const problem = await problemIn(response);
  if (problem === undefined) {
    return new CommandError(
      EXIT.unreachable,
      `There is no holdfast HTTP API at ${url} (status ${status})`,
    );
  }
  return new CommandError(EXIT.failure, `${status}: ${describeProblem(status, problem)}`, problem);
}

async function problemIn(response: Response): Promise<Problem | undefined> {
  try {
    const { error } = await response.json() as { readonly error?: Problem }; // the shape of the API's error responses
    return typeof error?.message === "string" ? error : undefined;
  } catch {
    return undefined;
  }
}

function describeProblem(status: number, { message, retryAfterMs }: Problem): string {
  if (status === 401) return "the token is invalid or has expired";
  const retryHint = retryAfterMs === undefined
    ? ""
    : `; retry in ${Math.ceil(retryAfterMs / 1_000)} s`;
  return `${message}${retryHint}`;
}
