/**
 * A streamed response body with backpressure: it is produced no faster than the caller reads it.
 *
 * @module
 */

import type { Timer } from "../../../../src/ports/runtime.ts";
import { PLATFORM_CLOCK } from "../../../shared/web/wait.ts";

/** Sends a chunk. Resolves when the chunk has been read, and rejects if the caller has disconnected. */
export type Push = (chunk: Uint8Array) => Promise<void>;

/** Produces the content of a streamed body. */
export interface BodyProducer {
  /** Writes the whole body through `push`. The signal fires when the caller disconnects. */
  write(push: Push, disconnected: AbortSignal): Promise<void>;
  /** Returns the last chunk to send if `write` fails after the response has started. */
  errorChunk(error: unknown): string;
  /** The body is aborted after this time. Otherwise a caller that stops reading would keep the producer in memory. */
  readonly timeoutMs: number;
  /** Called once, when the body has been read, has failed or was aborted. */
  onEnd(): void;
}

/**
 * Resolves with the stream once the first chunk is pushed. Rejects if the producer fails before that.
 *
 * In Workers, do not pass the producer's work to `waitUntil`. A disconnect ends the request and closes its database
 * connection, whereas `waitUntil` would keep the cursor open. workerd notices a disconnect at the next write.
 */
export function openBody(producer: BodyProducer): Promise<ReadableStream<Uint8Array>> {
  let timer: Timer | undefined;
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>({
    start(controller) {
      timer = PLATFORM_CLOCK.after(
        producer.timeoutMs,
        () => controller.error(new Error("The client did not read the response in time")),
      );
    },
  });
  const writer = writable.getWriter();
  const encoder = new TextEncoder();
  const disconnected = new AbortController();
  writer.closed.catch(() => disconnected.abort());
  return new Promise((resolve, reject) => {
    let hasBegun = false;
    const push: Push = async (chunk) => {
      hasBegun = true;
      resolve(readable);
      await writer.write(chunk);
    };
    const end = async (): Promise<void> => {
      try {
        await producer.write(push, disconnected.signal);
      } catch (error) {
        if (!hasBegun) return reject(error);
        if (!disconnected.signal.aborted) await push(encoder.encode(producer.errorChunk(error)));
      }
      await writer.close();
    };
    // Writing or closing fails if the caller has disconnected, and then the error cannot be delivered.
    end().catch(() => {}).finally(() => {
      timer?.cancel();
      producer.onEnd();
    });
  });
}
