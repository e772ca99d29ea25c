/**
 * Sends one request to a remote holdfast HTTP API and parses the response.
 *
 * @module
 */

import type { RunningRequest } from "../../shared/fetch/request-slot.ts";
import { invalidResponse } from "../../shared/fetch/no-response.ts";
import { fetchText } from "../../shared/fetch/send-once.ts";
import type { RemoteTarget } from "./options.ts";
import { isProblem, toRemoteFailure } from "./remote-errors.ts";
import { parseJson } from "../../shared/web/exact-json.ts";
import { classifyStatus, proxyFailure } from "../../shared/fetch/proxy-errors.ts";

/** A request to the HTTP API: a POST if it has a body, otherwise a GET. */
export interface RemoteRequest {
  readonly path: `/${string}`;
  readonly body?: object;
}

/** Resolves to the parsed JSON response. Rejects only with a `Failure`. */
export async function sendRequest(
  { base, token, fetch: customFetch }: RemoteTarget,
  { path, body }: RemoteRequest,
  { abort, slots }: RunningRequest,
): Promise<unknown> {
  const [response, text] = await fetchText({
    url: base + path,
    fetch: customFetch,
    headers: {
      Accept: "application/json",
      Authorization: `Bearer ${token}`,
      ...(body === undefined ? {} : { "Content-Type": "application/json" }),
    },
    signal: abort.signal,
    slots,
    body,
    // A request without a body is a health check.
    isBackground: body === undefined,
  });
  const json = parseJson(text);
  // The application's `fetch` may add the credentials of each caller.
  const mayBeCallers = customFetch !== undefined && body !== undefined;
  if (isProblem(json)) throw toRemoteFailure(json.error, mayBeCallers);
  // A 503 from `GET /ready` means "not ready", and still has a valid status report as its body.
  if (json === undefined || (!response.ok && !(body === undefined && response.status === 503))) {
    if (response.ok) throw invalidResponse("The response is not JSON");
    const { status, headers } = response;
    const message = status === 404
      ? "There is no HTTP API at this URL: it answered with HTTP 404"
      : `A proxy in front of the HTTP API answered with HTTP ${status}`;
    throw proxyFailure(classifyStatus(status), message, headers.get("Retry-After"));
  }
  return json;
}
