/**
 * A reusable buffer in which strings and rows are encoded for a COPY. Joining strings and allocating a buffer per chunk
 * would grow the heap by tens of megabytes between garbage collections.
 *
 * @module
 */

import { Buffer } from "node:buffer";

const [MINUS, POINT, ZERO, BACKSLASH] = [45, 46, 48, 92];
/** `addNumber` scales by this factor to write numbers with up to four decimal places without creating a string. */
const SCALE = 10_000;
/**
 * The longest string that `addIfPlain` accepts. Up to this length, a loop over the characters is faster than a regular
 * expression followed by `Buffer.write`.
 */
const SHORT_TEXT = 24;

/** A byte buffer that grows to the largest amount added between two calls of `take`. */
export class DataBuffer {
  size = 0;
  #bytes: Buffer = Buffer.alloc(0);

  addByte(byte: number): void {
    this.#reserve(1)[this.size++] = byte;
  }

  addBytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length).set(bytes, this.size);
    this.size += bytes.length;
  }

  addText(text: string): void {
    this.size += this.#reserve(3 * text.length).write(text, this.size);
  }

  /**
   * Adds a finite number in the format of `String(value)`. `String` itself is not called, because V8 caches the
   * resulting strings, which grows the heap's young generation by 40 MB.
   */
  addNumber(value: number): void {
    const size = Math.abs(value);
    const scaled = Math.round(size * SCALE);
    if (size >= 2 ** 31 || scaled / SCALE !== size) return this.addText(JSON.stringify(value));
    if (value < 0) this.addByte(MINUS);
    if (size < 1) this.addByte(ZERO);
    else this.#addDigits(size | 0);
    let fraction = scaled - (size | 0) * SCALE | 0;
    if (fraction > 0) this.addByte(POINT);
    for (; fraction > 0; fraction = fraction * 10 % SCALE) {
      this.addByte(ZERO + (fraction * 10 / SCALE | 0));
    }
  }

  #addDigits(value: number): void {
    const bytes = this.#reserve(10);
    for (let power = 1; power <= value; power *= 10) this.size++;
    for (let rest = value | 0, at = this.size; rest > 0; rest = rest / 10 | 0) {
      bytes[--at] = ZERO + rest % 10;
    }
  }

  /** Adds a short string of printable ASCII without a backslash. Returns `false`, adding nothing, for other strings. */
  addIfPlain(text: string): boolean {
    if (text.length > SHORT_TEXT) return false;
    const bytes = this.#reserve(SHORT_TEXT);
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code < 32 || code > 126 || code === BACKSLASH) return false;
      bytes[this.size + i] = code;
    }
    this.size += text.length;
    return true;
  }

  /** Empties the buffer and returns its bytes, which stay valid until more are added. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.size);
    this.size = 0;
    return taken;
  }

  #reserve(more: number): Buffer {
    if (this.size + more <= this.#bytes.length) return this.#bytes;
    const larger = Buffer.allocUnsafe(2 * this.size + more);
    this.#bytes.copy(larger, 0, 0, this.size);
    return this.#bytes = larger;
  }
}
