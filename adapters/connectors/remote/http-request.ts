/**
 * Sends one request to a remote holdfast HTTP API and parses the response.
 *
 * @module
 */

import { invalidResponse, noResponse } from "../http-shared/no-response.ts";
import { sendOnce } from "../http-shared/send-once.ts";
import { cacheBustedUrl, uncached } from "../../wire/uncached.ts";
import { toProxyFailure } from "./proxy-errors.ts";
import type { RemoteTarget } from "./options.ts";
import { isProblem, toRemoteFailure } from "./remote-errors.ts";

/** A request to the HTTP API: a POST if it has a body, otherwise a GET. */
export interface RemoteRequest {
  readonly path: `/${string}`;
  readonly body?: object;
}

/** Resolves to the parsed JSON response. Rejects only with a `Failure`. `signal` aborts the request. */
export async function sendRequest(
  { base, token, fetch: customFetch }: RemoteTarget,
  { path, body }: RemoteRequest,
  signal: AbortSignal,
): Promise<unknown> {
  // Called as a plain function, because workerd's `fetch` throws when called as a method of another object.
  const send = customFetch ?? fetch;
  const init: RequestInit = {
    method: body === undefined ? "GET" : "POST",
    headers: {
      Accept: "application/json",
      Authorization: `Bearer ${token}`,
      ...(body === undefined ? {} : { "Content-Type": "application/json" }),
    },
    signal,
    // Following a redirect could send the token to another location.
    redirect: "manual",
    // A request without a body is a health check. `"aside"` keeps Next.js from treating it as part of a page render.
    ...uncached(body === undefined ? "aside" : undefined),
    ...(body === undefined ? {} : sendOnce(JSON.stringify(body))),
  };
  let response: Response;
  try {
    response = await send(cacheBustedUrl(`${base}${path}`), init);
  } catch (error) {
    throw noResponse(error);
  }
  const text = await response.text().catch(() => {
    throw invalidResponse("The response was truncated");
  });
  const json = parse(text);
  // The application's `fetch` may add the credentials of each caller.
  const mayBeCallers = customFetch !== undefined && body !== undefined;
  if (isProblem(json)) throw toRemoteFailure(json.error, mayBeCallers);
  // A 503 from `GET /ready` means "not ready", and still has a valid status report as its body.
  if (json === undefined || (!response.ok && !(body === undefined && response.status === 503))) {
    throw response.ok
      ? invalidResponse("The response is not JSON")
      : toProxyFailure(response.status, response.headers.get("Retry-After"));
  }
  return json;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}
