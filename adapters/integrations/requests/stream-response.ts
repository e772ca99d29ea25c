/**
 * A `Response` whose body is a stream from the database.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";

/**
 * Resolves to a response with this body once its first chunk has arrived. A COPY or a stream starts only when it is
 * read, so `new Response(body)` has the status 200 even if the database is down. This rejects then, and your error
 * handler can answer. A later error closes the HTTP connection. A caller who disconnects stops the statement.
 */
export async function streamResponse(
  body: AsyncIterable<string | Uint8Array>,
  init?: ResponseInit,
): Promise<Response> {
  const chunks = body[Symbol.asyncIterator](), encoder = new TextEncoder();
  let first: IteratorResult<string | Uint8Array> | undefined = await chunks.next();
  const stream = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const next = first ?? await chunks.next();
      first = undefined;
      if (next.done === true) controller.close();
      else {controller.enqueue(
          typeof next.value === "string" ? encoder.encode(next.value) : next.value,
        );}
    },
    cancel: async () => void await chunks.return?.(),
  }, { highWaterMark: 0 });
  try {
    if (
      first.done !== true && typeof first.value !== "string" && !ArrayBuffer.isView(first.value)
    ) {
      throw new UsageError("streamResponse() needs strings or bytes: yield a line for each row");
    }
    return new Response(stream, init);
  } catch (error) {
    // The statement must not keep its connection.
    await stream.cancel();
    throw error;
  }
}
