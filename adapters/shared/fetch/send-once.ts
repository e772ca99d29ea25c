/**
 * Sends the HTTP requests of all connectors: past every cache, without redirects, and never twice.
 *
 * Deno resends a request when a keep-alive connection fails, even a POST that the server has already read
 * (denoland/deno#35610, PRs 32566 and 36415; measured with 2.9.6). A write would then silently run twice.
 *
 * @module
 */

import type { ConnectSlot, ConnectSlots } from "../../../src/ports/connect-slots.ts";
import { cacheBustedUrl, uncached } from "../web/uncached.ts";
import { Failure } from "../../../src/model/failure.ts";
import type { ResultLimit } from "../../../src/model/result-limit.ts";
import { limitedText } from "./limited-response.ts";
import { invalidResponse, noResponse } from "./no-response.ts";

/** A POST of JSON, or a GET if it has no body. */
export interface ApiRequest {
  readonly url: string;
  /** The application's replacement of the global `fetch`. */
  readonly fetch: ((url: string, init: never) => Promise<unknown>) | undefined;
  readonly headers: Record<string, string>;
  readonly body: object | undefined;
  readonly signal: AbortSignal;
  /** Whether no call of the application waits for it, as for a health check. */
  readonly isBackground: boolean;
  /** Whether it belongs to an open transaction. */
  readonly isInTransaction?: boolean;
  readonly slots: ConnectSlots | undefined;
}

/** Rejects or throws as `fetch` does. In a Worker it may first wait for a slot. */
export function fetchOnce(request: ApiRequest): Promise<Response> {
  const { slots, isInTransaction, isBackground } = request;
  const slot = slots?.take(isInTransaction ? "transaction" : isBackground ? "check" : "statement");
  return slot ? fetchInSlot(request, slot) : fetchNow(request);
}

async function fetchInSlot(request: ApiRequest, slot: ConnectSlot): Promise<Response> {
  const { signal } = request;
  let stopWaiting: (() => void) | undefined;
  // The application's own `fetch` may ignore the signal.
  const abandon = (): void => {
    slot.abandon();
    stopWaiting?.();
  };
  signal.addEventListener("abort", abandon);
  try {
    if (slot.queued && !signal.aborted) {
      await Promise.race([slot.queued, new Promise<void>((resolve) => stopWaiting = resolve)]);
    }
    return await fetchNow(request);
  } finally {
    signal.removeEventListener("abort", abandon);
    slot.release();
  }
}

function fetchNow(request: ApiRequest): Promise<Response> {
  const { url, headers, body, signal, isBackground } = request;
  // The call may have been reported as unsent, and the application's own `fetch` may ignore the signal.
  if (signal.aborted) throw signal.reason;
  // workerd's `fetch` throws if it is called as a method of another object.
  const send = (request.fetch ?? fetch) as typeof fetch;
  return send(cacheBustedUrl(url), {
    method: body === undefined ? "GET" : "POST",
    headers,
    signal,
    // Following a redirect could run the statement twice, and send the credentials to another address.
    redirect: "manual",
    ...uncached(isBackground ? "aside" : undefined),
    ...body && sendOnce(JSON.stringify(body)),
  });
}

/** The response with its text. Rejects only with a `Failure`. */
export async function fetchText(
  request: ApiRequest,
  limit?: ResultLimit,
): Promise<[Response, string]> {
  let response: Response | undefined;
  try {
    response = await fetchOnce(request);
    return [response, await limitedText(response, limit, "yes")];
  } catch (error) {
    if (response === undefined) throw noResponse(error);
    throw error instanceof Failure ? error : invalidResponse("The response was truncated");
  }
}

/** The global that identifies Deno. */
interface RuntimeGlobals {
  readonly Deno?: unknown;
}

/** The `fetch` options that carry a request body. */
export interface SendOnceOptions {
  readonly body: string | ReadableStream<Uint8Array>;
  /** Required with a stream body. Missing from the `RequestInit` type of some runtimes. */
  readonly duplex?: "half";
}

/** Returns `fetch` options with `text` as the body, in a form that the runtime will not resend. */
export function sendOnce(
  text: string,
  globals: RuntimeGlobals = globalThis as RuntimeGlobals,
): SendOnceOptions {
  if (globals.Deno !== undefined) {
    // Send the body as a stream: Deno cannot resend a stream that it has consumed.
    return { body: streamOf(text), duplex: "half" };
  }
  return { body: text };
}

/**
 * Wraps the text in a stream. This is cheaper than `Blob.stream()`, which copies the bytes out of the isolate and reads
 * them back.
 */
function streamOf(text: string): ReadableStream<Uint8Array> {
  return new ReadableStream({
    start(controller) {
      controller.enqueue(new TextEncoder().encode(text));
      controller.close();
    },
  });
}
