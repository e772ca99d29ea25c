/**
 * The asynchronous context in which a runtime reads a web stream. Node calls the stream's methods, Bun keeps the context
 * that created the stream for `pull()` but not for a generator, and Deno and workerd do neither.
 *
 * @module
 */

import { builtinModule } from "./async-local.ts";
import { hasStreamOnBun, isBun } from "./bun-response.ts";

type InContext = <T>(work: () => T) => T;

/** A stream that reads `body` inside `run`. */
function streamIn(run: InContext, body: ReadableStream): ReadableStream {
  const reader = body.getReader();
  return new ReadableStream({
    async pull(controller) {
      const next = await run(() => reader.read());
      if (next.done) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: (reason) => run(() => reader.cancel(reason)),
  }, { highWaterMark: 0 });
}

/** A response whose body is read inside `run`. */
export function responseIn(run: InContext, response: Response): Response {
  const { body } = response;
  return body?.locked === false ? new Response(streamIn(run, body), response) : response;
}

/**
 * Whether the application's code may produce the body while it is read. A text, a file or a download must not be
 * replaced, which would hide its length. On Node every byte stream counts as one of those, and `readIn` serves it.
 */
export function isStreamed(response: Response): boolean {
  if (isBun()) return !response.url && hasStreamOnBun(response);
  const { body } = response;
  if (response.url || body?.locked !== false) return false;
  const source = "Deno" in globalThis ? sourceOnDeno(response) : undefined;
  if (source !== undefined) return source === null;
  return !isByteStream(body) || lacksLengthInWorkerd(body);
}

function isByteStream(stream: ReadableStream): boolean {
  try {
    stream.getReader({ mode: "byob" }).releaseLock();
    return true;
  } catch {
    return false;
  }
}

/** The body's "source" of the Fetch standard, which is `null` for a stream. No public API has it. */
function sourceOnDeno(response: Response): unknown {
  const key = Object.getOwnPropertySymbols(response).find((one) => one.description === "response");
  return key && (Reflect.get(response, key) as { body?: { source?: unknown } })?.body?.source;
}

/** workerd shows a stream's length only to `inspect`. */
function lacksLengthInWorkerd(stream: ReadableStream): boolean {
  if (!("WebSocketPair" in globalThis)) return false;
  const util = builtinModule<{ inspect(value: unknown): string }>("node:util");
  return util?.inspect?.(stream).includes("[length]: undefined") === true;
}

/** `Runtime.bodyIn` for workerd. */
export function replaceBody(run: InContext, value: unknown): unknown {
  if (value instanceof Response) return isStreamed(value) ? responseIn(run, value) : value;
  // A byte stream may have a length, without which R2 refuses it.
  const isReplaceable = value instanceof ReadableStream && !value.locked && !isByteStream(value);
  return isReplaceable ? streamIn(run, value) : undefined;
}

/** `Runtime.bodyIn` for Node, Deno and Bun. */
export function bodyIn(run: InContext, value: unknown): unknown {
  return "Deno" in globalThis || isBun() ? replaceBody(run, value) : undefined;
}
