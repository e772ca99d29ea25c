/**
 * Classifies error responses that come from a proxy, a firewall or a hosting platform and not from the API.
 *
 * @module
 */

import { Failure, type FailureFacts } from "../../../src/model/failure.ts";
import { isUnsentStatus } from "./no-response.ts";
import { readRetryAfter } from "../web/retry-after.ts";

export type ProxyErrorClass = Pick<FailureFacts, "origin" | "phase" | "code">;

/** Converts a proxy's HTTP status to a `Failure`. The response body is not shown, because it could contain anything. */
export function proxyFailure(
  errorClass: ProxyErrorClass,
  message: string,
  retryAfter: string | null,
): Failure {
  const retryAfterMs = readRetryAfter(retryAfter);
  return new Failure({
    ...errorClass,
    message,
    connection: "broken",
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
  });
}

export function classifyStatus(status: number): ProxyErrorClass {
  const code = `HTTP_${status}`;
  if (isUnsentStatus(status)) return { origin: "network", phase: "connecting", code };
  // A firewall blocked this statement, or the statement is too long. Other statements can still succeed.
  if (status === 403 || status === 413) return { origin: "client", phase: "connecting", code };
  // The URL does not lead to the API. Redirects are not followed, to protect the credentials.
  if ((status >= 300 && status < 400) || status === 401 || status === 404 || status === 405) {
    return { origin: "network", phase: "connecting", code: "ERR_INVALID_URL" };
  }
  // A rate limiter refused the request before forwarding it.
  if (status === 429) return { origin: "network", phase: "connecting", code };
  return { origin: "network", phase: "sent", code };
}
