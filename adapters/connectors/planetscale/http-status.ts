/**
 * Converts HTTP error responses, from PlanetScale's API or from a proxy in front of it, to failures.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import { databaseFailure } from "./failure.ts";
import { type ApiError, parse, readError } from "./reply.ts";
import { readRetryAfter } from "../../shared/web/retry-after.ts";
import {
  classifyStatus,
  type ProxyErrorClass,
  proxyFailure,
} from "../../shared/fetch/proxy-errors.ts";

/** The failure for a response whose status is not 2xx. */
export function statusFailure(status: number, text: string, retryAfter: string | null): Failure {
  const body = parse(text);
  const error = body === undefined ? undefined : readError(body);
  if (error !== undefined) return apiFailure(status, error, readRetryAfter(retryAfter));
  const isCloudflare = status >= 520 && status <= 530;
  const sender = isCloudflare
    ? "Cloudflare, on the way to PlanetScale,"
    : "A proxy in front of PlanetScale";
  const message = `${sender} answered with HTTP ${status}, without a database error`;
  return proxyFailure(meaningOf(status), message, retryAfter);
}

function meaningOf(status: number): ProxyErrorClass {
  if (status === 401) return { origin: "server", phase: "connecting", code: "UNAUTHENTICATED" };
  if (status === 429) return { origin: "server", phase: "connecting", code: "RESOURCE_EXHAUSTED" };
  // In this connector a 530 and a redirect such as 303 count as possibly forwarded.
  return status === 530 || (status < 400 && ![301, 302, 307, 308].includes(status))
    ? { origin: "network", phase: "sent", code: `HTTP_${status}` }
    : classifyStatus(status);
}

/** Converts an error in the API's format. With status 401, 403 or 429 the statement did not run. */
function apiFailure(
  status: number,
  error: ApiError,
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
