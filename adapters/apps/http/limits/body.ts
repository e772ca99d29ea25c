/**
 * Reads a request body within the limits on size, nesting, time and memory.
 *
 * @module
 */

import { parseExactly } from "../../../shared/web/exact-json.ts";
import { beginWait, PLATFORM_CLOCK } from "../../../shared/web/wait.ts";
import { Refusal } from "../refusal.ts";
import type { BodyReservation } from "./body-memory.ts";
import { measureJson } from "./measure-json.ts";
import type { HttpApiLimits } from "./table.ts";

const UTF8 = new TextDecoder();
const NO_BYTES = new Uint8Array();
/** The factor by which the buffer of an upload grows. A smaller one costs more copies. */
const GROWTH = 4;

/**
 * Parses the body as JSON, and reserves its memory. Returns `undefined` for an empty body. `isLengthEnforced` means that
 * the server delivers at most `Content-Length` bytes.
 */
export async function readJson(
  request: Request,
  limits: HttpApiLimits,
  reservation: BodyReservation,
  isLengthEnforced = false,
): Promise<unknown> {
  const text = UTF8.decode(await readInTime(request, limits, reservation, isLengthEnforced));
  if (text.trim() === "") return undefined;
  const { depth, bytes } = measureJson(text, limits.maxDepth);
  if (depth > limits.maxDepth) {
    throw new Refusal("MALFORMED", `The body is nested more than ${limits.maxDepth} deep`);
  }
  if (!reservation.resize(bytes)) throw reservation.refusal();
  try {
    return parseExactly(text);
  } catch {
    throw new Refusal("MALFORMED", "The body is not valid JSON");
  }
}

async function readInTime(
  request: Request,
  { maxBodyBytes, bodyTimeoutMs }: HttpApiLimits,
  reservation: BodyReservation,
  isLengthEnforced: boolean,
): Promise<Uint8Array> {
  refuseCompressed(request);
  const length = request.headers.get("content-length");
  if (Number(length) > maxBodyBytes) throw tooLarge(maxBodyBytes);
  const isBounded = isLengthEnforced && length !== null &&
    !request.headers.has("transfer-encoding");
  const reader = isBounded ? undefined : request.body?.getReader();
  let endWait: ReturnType<typeof beginWait> | undefined;
  const late = new Promise<"late">((resolve) => {
    endWait = beginWait({ clock: PLATFORM_CLOCK, limitMs: bodyTimeoutMs }, () => resolve("late"));
  });
  try {
    const reading = reader
      ? readChunks(reader, Number(length), maxBodyBytes, reservation)
      : readAtOnce(request);
    const bytes = await Promise.race([reading, late]);
    if (bytes !== "late") return bytes;
    throw new Refusal("TOO_SLOW", `The body did not arrive within ${bodyTimeoutMs} ms`);
  } catch (error) {
    // Discard the rest of the body. Without a reader, Node's server does that after the response.
    reader?.cancel().catch(() => {});
    throw error;
  } finally {
    endWait?.("done");
  }
}

/**
 * On Node a body stream takes more CPU time than a database query. These bytes are not counted while they arrive, since
 * Node keeps them outside the heap.
 */
async function readAtOnce(request: Request): Promise<Uint8Array> {
  return new Uint8Array(await request.arrayBuffer());
}

/**
 * Copies the chunks into one buffer, since a list of very small ones would take far more memory than their bytes. The
 * buffer grows as they arrive, so that an idle upload cannot reserve the length that it announces.
 *
 * A body without room is read to its end and dropped. A caller that is cut off while it sends may miss the response,
 * and would not know that nothing ran.
 */
async function readChunks(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  announced: number,
  maxBytes: number,
  reservation: BodyReservation,
): Promise<Uint8Array> {
  let buffer: Uint8Array | undefined = NO_BYTES, size = 0;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const start = size;
    size += chunk.value.byteLength;
    if (size > maxBytes) throw tooLarge(maxBytes);
    if (buffer !== undefined && size > buffer.length) {
      const capacity = Math.min(
        Math.max(size, GROWTH * start),
        size <= announced ? announced : maxBytes,
      );
      buffer = reservation.resize(capacity) ? grown(buffer, capacity) : undefined;
    }
    buffer?.set(chunk.value, start);
  }
  if (buffer === undefined) throw reservation.refusal();
  return buffer.subarray(0, size);
}

function grown(bytes: Uint8Array, capacity: number): Uint8Array {
  const larger = new Uint8Array(capacity);
  larger.set(bytes);
  return larger;
}

function tooLarge(maxBytes: number): Refusal {
  return new Refusal("TOO_LARGE", `A request body may have at most ${maxBytes} bytes`);
}

function refuseCompressed(request: Request): void {
  const encoding = request.headers.get("content-encoding") ?? "identity";
  if (!/^(?:identity)?$/i.test(encoding.trim())) {
    throw new Refusal(
      "MALFORMED",
      "The body is compressed (content-encoding): send it uncompressed",
    );
  }
}
