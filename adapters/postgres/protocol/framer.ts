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

/** Gets each whole message, `bytes[at .. end]`. */
export type MessageHandler = (bytes: Buffer, at: number, end: number) => void;

/** Keeps what has arrived of an unfinished message, and nothing for the rest of it. */
export class Framer {
  maxBytes: number = MAX_STARTUP_MESSAGE_BYTES;
  readonly #handle: MessageHandler;
  /** Joined once, so that a large row is not copied for each chunk. */
  #pieces: Buffer[] = [];
  #have = 0;
  #need = 0;

  constructor(handle: MessageHandler) {
    this.#handle = handle;
  }

  /** Throws a `Failure` for a length that no message can have, and what the handler throws. */
  push(chunk: Buffer): void {
    let bytes = chunk;
    if (this.#have > 0) {
      this.#pieces.push(chunk);
      this.#have += chunk.length;
      if (this.#have < this.#need) return;
      bytes = Buffer.concat(this.#pieces, this.#have);
      this.#pieces = [];
      this.#have = 0;
    }
    let at = 0;
    this.#need = 5;
    while (at + 5 <= bytes.length) {
      const length = int32At(bytes, at + 1);
      if (length < 4 || length > this.maxBytes) throw malformed();
      const end = at + 1 + length;
      if (end > bytes.length) {
        this.#need = end - at;
        break;
      }
      this.#handle(bytes, at, end);
      at = end;
    }
    this.#have = bytes.length - at;
    if (this.#have > 0) this.#pieces.push(bytes.subarray(at));
  }
}
