/**
 * Cuts the server's byte stream into messages.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { int32At, malformed } from "./backend.ts";

/** PostgreSQL itself takes and sends no message above 1 GiB (`PQ_LARGE_MESSAGE_LIMIT`, `MaxAllocSize`). */
export const MAX_MESSAGE_BYTES = 0x40000000;
/** No message of a login is that long: such a length is a part of another protocol's greeting. */
const MAX_STARTUP_MESSAGE_BYTES = 1_048_576;
/** The type and the length. */
const HEADER_BYTES = 5;
/** The buffer for unfinished messages grows by at least the first, and an idle connection keeps at most the second (our choice). */
const MIN_PARTIAL_BYTES = 4_096;
const MAX_KEPT_BYTES = 65_536;
const EMPTY: Buffer = Buffer.alloc(0);

/** Gets each whole message, `bytes[at .. end]`. The bytes may be overwritten once it has returned. */
export type MessageHandler = (bytes: Buffer, at: number, end: number) => void;

/** Reads messages where they lie. Only one that a chunk leaves unfinished is copied. */
export class Framer {
  maxBytes: number = MAX_STARTUP_MESSAGE_BYTES;
  readonly #handle: MessageHandler;
  /** Begins with what has arrived of the unfinished message. */
  #partial: Buffer = EMPTY;
  #have = 0;
  /** How many of the bytes that the handler is given are valid, and their copy if it has asked for one. */
  #size = 0;
  #retained: Buffer | undefined;

  constructor(handle: MessageHandler) {
    this.#handle = handle;
  }

  /** Takes `chunk[0 .. size]`. Throws a `Failure` for a length that no message can have, and what the handler throws. */
  push(chunk: Buffer, size: number = chunk.length): void {
    let at = this.#have > 0 ? this.#continue(chunk, size) : 0;
    this.#size = size;
    while (at + HEADER_BYTES <= size) {
      const end = at + this.#sizeAt(chunk, at);
      if (end > size) break;
      this.#handle(chunk, at, end);
      at = end;
    }
    this.#retained = undefined;
    if (at < size) this.#append(chunk, at, size, size - at);
    else if (this.#have === 0 && this.#partial.length > MAX_KEPT_BYTES) this.#partial = EMPTY;
  }

  /** For the handler: a copy of its bytes, with the same offsets. Messages that lie in one chunk share it. */
  retain(bytes: Buffer): Buffer {
    return this.#retained ??= Buffer.from(bytes.subarray(0, this.#size));
  }

  #sizeAt(bytes: Buffer, at: number): number {
    const length = int32At(bytes, at + 1);
    if (length < 4 || length > this.maxBytes) throw malformed();
    return 1 + length;
  }

  /** Returns how many bytes of the chunk belong to the unfinished message. */
  #continue(chunk: Buffer, size: number): number {
    let at = 0;
    while (this.#have < HEADER_BYTES && at < size) this.#partial[this.#have++] = chunk[at++] ?? 0;
    if (this.#have < HEADER_BYTES) return size;
    const whole = this.#sizeAt(this.#partial, 0);
    const to = Math.min(size, at + whole - this.#have);
    this.#append(chunk, at, to, whole);
    if (this.#have < whole) return size;
    this.#have = 0;
    this.#handle(this.#partial, 0, this.#size = whole);
    this.#retained = undefined;
    return to;
  }

  /** The buffer grows with what has arrived, up to `whole`: an announced length alone reserves no memory. */
  #append(chunk: Buffer, from: number, to: number, whole: number): void {
    const have = this.#have + to - from;
    if (have > this.#partial.length) {
      // Whole, an eighth, a 64th …: a large message is copied little more than once.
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
