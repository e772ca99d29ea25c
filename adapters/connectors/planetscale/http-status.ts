/**
 * Converts HTTP error responses, from PlanetScale's API or from a proxy in front of it, to failures.
 *
 * @module
 */

import { Failure, type FailurePhase } from "../../../src/model/failure.ts";
import { databaseFailure } from "./failure.ts";
import { parse, readError } from "./reply.ts";
import { readRetryAfter } from "../../wire/retry-after.ts";
import { isUnsentStatus } from "../http-shared/no-response.ts";

/** The failure for a response whose status is not 2xx. */
export function statusFailure(status: number, text: string, retryAfter: string | null): Failure {
  const retryAfterMs = readRetryAfter(retryAfter);
  const body = parse(text);
  const error = body === undefined ? undefined : readError(body);
  if (error !== undefined) return apiFailure(status, error, retryAfterMs);
  const isCloudflare = status >= 520 && status <= 530;
  const sender = isCloudflare
    ? "Cloudflare, on the way to PlanetScale,"
    : "A proxy in front of PlanetScale";
  const message = `${sender} answered with HTTP ${status}, without a database error`;
  return new Failure({
    ...meaningOf(status),
    message,
    connection: "broken",
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
  });
}

function meaningOf(
  status: number,
): { origin: "client" | "network" | "server"; phase: FailurePhase; code: string } {
  const code = `HTTP_${status}`;
  // In this connector a 530 counts as possibly forwarded.
  if (isUnsentStatus(status) && status !== 530) {
    return { origin: "network", phase: "connecting", code };
  }
  switch (status) {
    case 401:
      return { origin: "server", phase: "connecting", code: "UNAUTHENTICATED" };
    case 429:
      return { origin: "server", phase: "connecting", code: "RESOURCE_EXHAUSTED" };
    // A firewall blocked this statement, or the statement is too long. Other statements can still succeed.
    case 403:
    case 413:
      return { origin: "client", phase: "connecting", code };
    // The URL does not lead to PlanetScale's API. Redirects are not followed.
    case 301:
    case 302:
    case 307:
    case 308:
    case 404:
    case 405:
      return { origin: "network", phase: "connecting", code: "ERR_INVALID_URL" };
    default:
      return { origin: "network", phase: "sent", code };
  }
}

/** Converts an error in the API's format. With status 401, 403 or 429 the statement did not run. */
function apiFailure(
  status: number,
  error: { readonly code: string | undefined; readonly message: string },
  retryAfterMs: number | undefined,
): Failure {
  const isLogin = status === 401 || status === 403 || status === 429;
  const code = error.code ?? (status === 401 ? "UNAUTHENTICATED" : undefined);
  return databaseFailure({ ...error, code }, {
    phase: isLogin ? "connecting" : "sent",
    connection: status >= 500 || isLogin ? "broken" : "usable",
    retryAfterMs,
  });
}
