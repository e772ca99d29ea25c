/**
 * Splits the server's byte stream into messages.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { int32At, malformed } from "./backend.ts";
import { MAX_KEPT_PARTIAL_BYTES, MAX_STARTUP_MESSAGE_BYTES, MIN_PARTIAL_BYTES } from "./limits.ts";

/** PostgreSQL itself takes and sends no message above 1 GiB (`PQ_LARGE_MESSAGE_LIMIT`, `MaxAllocSize`). */
export const MAX_MESSAGE_BYTES = 0x40000000;
/** A message's header: one byte for the type and four for the length. */
const HEADER_BYTES = 5;
const EMPTY: Buffer = Buffer.alloc(0);

/** Receives each complete message, `bytes[at .. end]`. The bytes may be overwritten after the handler returns. */
export type MessageHandler = (bytes: Buffer, at: number, end: number) => void;

/** Parses messages in place. Only a message that spans chunks is copied. */
export class Framer {
  maxBytes: number = MAX_STARTUP_MESSAGE_BYTES;
  /** Whether only the beginning of a long message is needed. The handler then gets that, and the rest is discarded. */
  truncates: ((type: number, size: number) => boolean) | undefined;
  #toDiscard = 0;
  readonly #handle: MessageHandler;
  /** Holds the bytes of an incomplete message received so far. */
  #partial: Buffer = EMPTY;
  #have = 0;
  /** The valid length of the buffer passed to the handler, and its copy if the handler called `retain`. */
  #size = 0;
  #retained: Buffer | undefined;

  constructor(handle: MessageHandler) {
    this.#handle = handle;
  }

  /** Processes `chunk[0 .. size]`. Throws a `Failure` for an invalid length, and passes on the handler's errors. */
  push(chunk: Buffer, size: number = chunk.length): void {
    let at = Math.min(size, this.#toDiscard);
    this.#toDiscard -= at;
    if (this.#have > 0) at = this.#continue(chunk, size);
    this.#size = size;
    while (at + HEADER_BYTES <= size) {
      const end = at + this.#sizeAt(chunk, at);
      if (end > size) break;
      this.#handle(chunk, at, end);
      at = end;
    }
    this.#retained = undefined;
    if (at < size) this.#append(chunk, at, size, size - at);
    else if (this.#have === 0 && this.#partial.length > MAX_KEPT_PARTIAL_BYTES) {
      this.#partial = EMPTY;
    }
  }

  /** Copies the handler's buffer, keeping the offsets. All messages of one chunk share the copy. */
  retain(bytes: Buffer): Buffer {
    return this.#retained ??= Buffer.from(bytes.subarray(0, this.#size));
  }

  #sizeAt(bytes: Buffer, at: number): number {
    const length = int32At(bytes, at + 1);
    if (length < 4 || length > this.maxBytes) throw malformed();
    return 1 + length;
  }

  /** Continues the incomplete message, and handles it once complete. Returns the number of bytes consumed. */
  #continue(chunk: Buffer, size: number): number {
    let at = 0;
    while (this.#have < HEADER_BYTES && at < size) this.#partial[this.#have++] = chunk[at++] ?? 0;
    if (this.#have < HEADER_BYTES) return size;
    const whole = this.#sizeAt(this.#partial, 0);
    const to = Math.min(size, at + whole - this.#have);
    this.#append(chunk, at, to, whole);
    const have = this.#have;
    if (
      have < whole &&
      (have < MAX_KEPT_PARTIAL_BYTES || !this.truncates?.(this.#partial[0] ?? 0, whole))
    ) {
      return size;
    }
    this.#toDiscard = whole - have;
    this.#have = 0;
    this.#size = have;
    this.#handle(this.#partial, 0, have);
    this.#retained = undefined;
    return to;
  }

  /**
   * Appends bytes to the incomplete message, whose full size is `whole`. The buffer grows only as data arrives, so a
   * huge length in a header cannot force a huge allocation.
   */
  #append(chunk: Buffer, from: number, to: number, whole: number): void {
    const have = this.#have + to - from;
    if (have > this.#partial.length) {
      // Grow by factors of 8 towards the full size, so that a large message is copied little more than once.
      let room = whole;
      while (room >> 3 >= have) room >>= 3;
      const larger = Buffer.allocUnsafeSlow(room + MIN_PARTIAL_BYTES);
      this.#partial.copy(larger, 0, 0, this.#have);
      this.#partial = larger;
    }
    chunk.copy(this.#partial, this.#have, from, to);
    this.#have = have;
  }
}
