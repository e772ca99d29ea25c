/**
 * One delivery attempt of a webhook: an HTTP POST with a timeout. Redirects are not followed, and the response body is
 * not read.
 *
 * @module
 */

import { cacheBustedUrl, uncached } from "../../shared/web/uncached.ts";
import { pause } from "../../shared/web/wait.ts";
import type { Timer } from "../../../src/ports/runtime.ts";
import { readRetryAfter } from "../../shared/web/retry-after.ts";

/** The network, clock and randomness that a webhook uses. Tests replace them. */
export interface WebhookRuntime {
  fetch(url: string, init: RequestInit): Promise<Response>;
  /** Returns the Unix time in milliseconds. */
  now(): number;
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Returns a unique string for a message id. */
  unique(): string;
  /** Calls `callback` once after `delayMs`. */
  after(delayMs: number, callback: () => void): Timer;
}

/** A signed HTTP POST request. */
export interface WebhookRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The outcome of one attempt. `reason` contains neither the URL nor a secret, so it is safe to log. */
export type DeliveryOutcome =
  | { readonly ok: true }
  | {
    readonly ok: false;
    readonly reason: string;
    /** Whether another attempt could succeed. */
    readonly retryable: boolean;
    /** The delay that the receiver requested in its `Retry-After` header. */
    readonly retryAfterMs?: number;
  };

/** Sends the request once, and never rejects. Resolves on timeout or abort even if `fetch` ignores its signal. */
export async function attempt(
  runtime: WebhookRuntime,
  request: WebhookRequest,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<DeliveryOutcome> {
  if (signal?.aborted === true) return CANCELLED;
  const controller = new AbortController();
  const outcome = post(runtime, request, controller.signal);
  const end = await pause(timeoutMs, signal, outcome, runtime);
  if (end === "done") return await outcome;
  controller.abort();
  if (end === "aborted") return CANCELLED;
  return { ok: false, reason: `no response within ${timeoutMs} ms`, retryable: true };
}

const CANCELLED = { ok: false, reason: "the delivery was cancelled", retryable: false } as const;

async function post(
  runtime: WebhookRuntime,
  { url, headers, body }: WebhookRequest,
  signal: AbortSignal,
): Promise<DeliveryOutcome> {
  try {
    const init = { method: "POST", headers, body, redirect: "manual", signal } as const;
    const response = await runtime.fetch(cacheBustedUrl(url), { ...init, ...uncached("aside") });
    // Discard the body: it is not needed, and it may be large or endless.
    response.body?.cancel().catch(() => {});
    return classifyResponse(response, runtime.now());
  } catch (thrown) {
    return { ok: false, reason: describeFetchError(thrown), retryable: true };
  }
}

/** Treats 2xx as success, as Standard Webhooks specifies. Of the failures, only 408, 429 and 5xx are retryable. */
function classifyResponse(response: Response, now: number): DeliveryOutcome {
  const { status } = response;
  if (status >= 200 && status < 300) return { ok: true };
  // With `redirect: "manual"`, browsers report a redirect as status 0.
  const isRedirect = (status >= 300 && status < 400) || status === 0;
  const reason = isRedirect ? "it was redirected" : `the status was ${status}`;
  const retryable = status === 408 || status === 429 || status >= 500;
  const retryAfterMs = readRetryAfter(response.headers.get("retry-after"), now);
  return { ok: false, reason, retryable, ...(retryAfterMs === undefined ? {} : { retryAfterMs }) };
}

/**
 * Describes a `fetch` error by its code only, such as `ECONNREFUSED`. The error's message is omitted because it could
 * reveal the webhook's URL.
 */
function describeFetchError(thrown: unknown): string {
  const cause: unknown = thrown instanceof Error ? thrown.cause : undefined;
  for (const error of [cause, thrown]) {
    const code: unknown = (error as { code?: unknown } | null | undefined)?.code;
    if (typeof code === "string" && /^[A-Z][A-Z0-9_]{1,40}$/.test(code)) {
      return `it failed (${code})`;
    }
  }
  return "it failed";
}
