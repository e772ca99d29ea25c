/**
 * The asynchronous context in which a runtime reads a web stream. Node calls the stream's methods, Bun keeps the context
 * that created the stream, and Deno and workerd do neither.
 *
 * @module
 */

import { keepsContextOfBody } from "./bun-response.ts";

type InContext = <T>(work: () => T) => T;

/** A stream that reads `body` inside `run`. */
export function streamIn(run: InContext, body: ReadableStream): ReadableStream {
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

/** `Runtime.bodyIn` for workerd and Deno. */
export function replaceBody(run: InContext, value: unknown): unknown {
  const body = value instanceof Response ? value.body : value;
  if (!(body instanceof ReadableStream) || body.locked) return undefined;
  try {
    // A text, a file or a download is a byte stream, whose length a replacement would hide. R2 refuses such a stream.
    return body.getReader({ mode: "byob" }).releaseLock();
  } catch {
    const stream = streamIn(run, body);
    return value instanceof Response ? new Response(stream, value) : stream;
  }
}

/** `Runtime.bodyIn` for Node, Deno and Bun. */
export function bodyIn(run: InContext, value: unknown): unknown {
  if ("Deno" in globalThis) return replaceBody(run, value);
  return keepsContextOfBody() && value instanceof Response ? value : undefined;
}
