/**
 * JSON text that is built piece by piece. A long one is kept as bytes, which are outside the JavaScript heap.
 *
 * @module
 */

/** The size of the pieces in which values are converted and responses are sent. It fits a socket's buffers. */
export const CHUNK_BYTES = 65_536;

const encoder = /* @__PURE__ */ new TextEncoder();
const decoder = /* @__PURE__ */ new TextDecoder();

/** Thrown by a `JsonBuffer` that has reached its limit. */
export class BufferFull extends Error {}

/** A row, or a response. */
export class JsonBuffer {
  /** In UTF-16 code units. */
  length = 0;
  /** A row's column `id`, where a connector looks for `lastInsertId`. */
  id: unknown;
  readonly chunks: Uint8Array[] = [];
  /** What follows the chunks. */
  text = "";
  readonly #maxLength: number;

  constructor(maxLength: number = Infinity) {
    this.#maxLength = maxLength;
  }

  write(text: string): this {
    this.length += text.length;
    if (this.length > this.#maxLength) throw new BufferFull();
    this.text += text;
    return this.text.length > CHUNK_BYTES ? this.flush() : this;
  }

  append({ chunks, text, length }: JsonBuffer): this {
    // Small rows are joined, since each chunk costs a write to the socket.
    if (length < CHUNK_BYTES) {
      return this.write(chunks[0] ? decoder.decode(chunks[0]) + text : text);
    }
    if (chunks.length > 0) this.flush().chunks.push(...chunks);
    this.length += length - text.length;
    return this.write(text);
  }

  /** Moves the text to the chunks. */
  flush(): this {
    if (this.text !== "") this.chunks.push(encoder.encode(this.text));
    this.text = "";
    return this;
  }
}
