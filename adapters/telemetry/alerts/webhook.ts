/**
 * An alert sink that posts to a URL, with Standard Webhooks signatures and retries of transient failures.
 *
 * @module
 */

import type { Alert, AlertSink } from "../../../src/ports/observer.ts";
import { attempt, type WebhookRequest, type WebhookRuntime } from "./attempt.ts";
import { signatures, type SignedContent } from "./signature.ts";
import { readWebhook, type WebhookOptions, type WebhookSettings } from "./webhook-options.ts";
import { shortDigest } from "../../../src/model/digest.ts";
import { backoffMs } from "../../../src/time/backoff.ts";
import { pause, PLATFORM_CLOCK } from "../../shared/web/wait.ts";

/** The JSON body of a webhook request. */
export interface WebhookPayload {
  /** The message id, also sent as the `webhook-id` header. Retries and copies keep the id, so a receiver can drop duplicates. */
  readonly id: string;
  /** The name of the alert rule. */
  readonly rule: string;
  /** Whether the alert fired or was resolved. */
  readonly phase: Alert["phase"];
  /** The value that the rule measured. */
  readonly value: number;
  /** The rule's threshold for `value`. */
  readonly threshold: number;
  /** A human-readable description of the alert. */
  readonly says: string;
  /** The replica, for a rule that is checked for each one. */
  readonly endpoint?: string;
  /** When the alert fired or was resolved, in ISO 8601. */
  readonly at: string;
  /** The sender's name, if the option `source` is set. */
  readonly source?: string;
}

/** The pauses between retries. */
const BACKOFF = { firstMs: 500, maxMs: 15_000 };
/** Caps the delay that a receiver requests with `Retry-After`, because a late alert is of little use. */
const MAX_RETRY_AFTER_MS = 20_000;
/** The rule's name and message are truncated to this length. Standard Webhooks advises bodies under 20 kB. */
const MAX_TEXT_LENGTH = 1_000;

/**
 * Creates an alert sink that posts each alert to `url` as a {@link WebhookPayload}. The URL must be `https:`, or
 * `http:` on a loopback host. Redirects are not followed.
 *
 * Requests carry the headers `webhook-id`, `webhook-timestamp` and `webhook-signature` of Standard Webhooks
 * (standardwebhooks.com). The signature is `v1,` followed by the base64 HMAC-SHA256 of `id.timestamp.body`. The
 * Standard Webhooks libraries can verify it; they reject messages older than five minutes.
 *
 * After a network error, a timeout, or status 408, 429 or 5xx, the request is retried with the same id and exponential
 * backoff. `Retry-After` is honoured up to 20 s. Failed deliveries are counted in `stats().alerts.failed`.
 *
 * @throws an {@link OptionError} that lists every invalid option, without the URL or the secret
 */
export function webhook(url: string | URL, options: WebhookOptions): AlertSink {
  return webhookWithRuntime(DEFAULT_RUNTIME, url, options);
}

/** Creates a {@link webhook} sink that uses the given network, clock and randomness. Exported for tests. */
export function webhookWithRuntime(
  runtime: WebhookRuntime,
  url: string | URL,
  options: WebhookOptions,
): AlertSink {
  const settings = readWebhook(url, options);
  const sink: AlertSink = (alert, signal) => deliver(runtime, settings, alert, signal);
  return Object.assign(sink, {
    sinkId: `webhook ${shortDigest(new URL(url).href)}`,
    "~needsNoRequest": true,
  });
}

const DEFAULT_RUNTIME: WebhookRuntime = {
  fetch: (url, init) => fetch(url, init),
  now: () => Date.now(),
  random: () => Math.random(),
  unique: () => crypto.randomUUID(),
  after: (delayMs, callback) => PLATFORM_CLOCK.after(delayMs, callback),
};

async function deliver(
  runtime: WebhookRuntime,
  settings: WebhookSettings,
  alert: Alert,
  signal: AbortSignal | undefined,
): Promise<void> {
  const id = `msg_${alert.id ?? runtime.unique()}`;
  const body = JSON.stringify(payloadOf(id, alert, settings, runtime.now()));
  for (let tries = 1;; tries++) {
    const request = await signedRequest(runtime, settings, id, body);
    const outcome = await attempt(runtime, request, settings.timeoutMs, signal);
    if (outcome.ok) return;
    if (!outcome.retryable || tries >= settings.attempts || signal?.aborted === true) {
      const times = tries === 1 ? "1 attempt" : `${tries} attempts`;
      throw new Error(`The webhook gave up after ${times}: ${outcome.reason}`);
    }
    const delayMs = retryDelayMs(tries, outcome.retryAfterMs, runtime.random());
    await pause(delayMs, signal, undefined, runtime);
  }
}

function payloadOf(
  id: string,
  { rule, phase, value, threshold, says, endpoint, agoMs }: Alert,
  { source }: WebhookSettings,
  now: number,
): WebhookPayload {
  return {
    id,
    rule: rule.slice(0, MAX_TEXT_LENGTH),
    phase,
    value,
    threshold,
    says: says.slice(0, MAX_TEXT_LENGTH),
    ...(endpoint === undefined ? {} : { endpoint }),
    at: new Date(now - agoMs).toISOString(),
    ...(source === undefined ? {} : { source }),
  };
}

/** Builds the request for one attempt. Each attempt is signed again, because receivers reject old timestamps. */
async function signedRequest(
  runtime: WebhookRuntime,
  { url, secrets }: WebhookSettings,
  id: string,
  body: string,
): Promise<WebhookRequest> {
  const signed: SignedContent = { id, timestamp: Math.floor(runtime.now() / 1_000), body };
  return {
    url,
    body,
    headers: {
      "content-type": "application/json",
      "webhook-id": id,
      "webhook-timestamp": String(signed.timestamp),
      "webhook-signature": await signatures(secrets, signed),
    },
  };
}

/**
 * Returns the delay before a retry: the exponential backoff or the capped `Retry-After`, whichever is longer. Half of
 * the backoff is jitter, so that senders do not all retry at once.
 */
function retryDelayMs(tries: number, retryAfterMs: number | undefined, random: number): number {
  return Math.max(
    backoffMs(tries, random, BACKOFF),
    Math.min(retryAfterMs ?? 0, MAX_RETRY_AFTER_MS),
  );
}
