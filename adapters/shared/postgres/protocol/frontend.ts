/**
 * The client's messages (PostgreSQL manual, "Message Formats").
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { BINARY_FORMAT, PROTOCOL_3_0, SSL_REQUEST_CODE, TEXT_FORMAT } from "./codes.ts";
import { MAX_KEPT_BYTES, MEASURED_FROM, SHORT_TEXT, SLAB_BYTES } from "./limits.ts";

/** An encoded parameter: a string, a positive 32-bit integer, bytes for the binary format, or NULL. */
export type EncodedValue = string | number | Uint8Array | null;
/** Or a valid `Date`, as a `timestamptz` in the binary format. */
export type BindValue = EncodedValue | Date;

/** The epoch of PostgreSQL's binary timestamps. */
const YEAR_2000 = 946_684_800_000;

const EMPTY: Buffer = Buffer.alloc(0);
const NONE: readonly number[] = [];

/**
 * Encodes messages into one buffer. Bytes that `take` has returned are not overwritten until `clear` is called, because
 * a socket may still be sending them.
 */
export class MessageWriter {
  #bytes: Buffer = EMPTY;
  /** The range of the bytes that `take` has not returned yet. */
  #start = 0;
  #end = 0;

  get size(): number {
    return this.#end - this.#start;
  }

  /** Removes and returns the messages. */
  take(): Buffer {
    const messages = this.#bytes.subarray(this.#start, this.#end);
    this.#start = this.#end;
    return messages;
  }

  /** Discards pending messages, and reuses the buffer from its start. */
  clear(): void {
    // The memory of a large parameter must not stay with an idle connection.
    if (this.#bytes.length > MAX_KEPT_BYTES) this.#bytes = EMPTY;
    this.#start = this.#end = 0;
  }

  /** StartupMessage. The caller must reject NUL in names and values, because it would begin another parameter. */
  startup(parameters: Readonly<Record<string, string>>): this {
    const text = `${Object.entries(parameters).flat().join("\0")}\0`;
    const at = this.#begin("", 5 + roomFor(text));
    return this.#finish(putString(this.#bytes, putInt32(this.#bytes, at, PROTOCOL_3_0), text));
  }

  sslRequest(): this {
    const at = this.#begin("", 4);
    return this.#finish(putInt32(this.#bytes, at, SSL_REQUEST_CODE));
  }

  /** PasswordMessage. */
  password(text: string): this {
    return this.#ofString("p", text);
  }

  saslInitialResponse(mechanism: string, text: string): this {
    const at = this.#begin("p", 5 + roomFor(mechanism + text));
    return this.#finish(putValue(this.#bytes, putString(this.#bytes, at, mechanism), text));
  }

  saslResponse(text: string): this {
    const at = this.#begin("p", roomFor(text));
    return this.#finish(putText(this.#bytes, at, text));
  }

  query(text: string): this {
    return this.#ofString("Q", text);
  }

  /** Parse. `types` declares the leading parameters; 0 lets the server infer a type. */
  parse(name: string, text: string, types: readonly number[]): this {
    let at = this.#begin("P", 4 + name.length + roomFor(text) + 4 * types.length);
    const bytes = this.#bytes;
    at = putInt16(bytes, putString(bytes, putString(bytes, at, name), text), types.length);
    for (let i = 0; i < types.length; i++) at = putInt32(bytes, at, types[i] ?? 0);
    return this.#finish(at);
  }

  /** Describe of a statement, or of the unnamed portal. */
  describe(kind: "S" | "P", name = ""): this {
    return this.#ofString("D", kind + name);
  }

  /** Bind of a statement to a portal. Only bytes and dates are sent in the binary format. `results`: the columns' formats. */
  bind(
    name: string,
    values: readonly BindValue[],
    portal = "",
    results: readonly number[] = NONE,
  ): this {
    let size = 8 + portal.length + name.length + 16 * values.length + 2 * results.length;
    let formats = 0;
    for (let i = 0; i < values.length; i++) {
      const value = values[i];
      if (typeof value === "string") {
        size += size > MAX_KEPT_BYTES ? Buffer.byteLength(value) : roomFor(value);
      }
      if (typeof value !== "object" || value === null) continue;
      if (value instanceof Uint8Array) size += value.length;
      formats = values.length;
    }
    let at = this.#begin("B", size);
    const bytes = this.#bytes;
    at = putInt16(bytes, putString(bytes, putString(bytes, at, portal), name), formats);
    const codesAt = at;
    at = putInt16(bytes, at + 2 * formats, values.length);
    for (let i = 0; i < values.length; i++) {
      const value = values[i] ?? null;
      const isBinary = typeof value === "object" && value !== null;
      if (formats > 0) putInt16(bytes, codesAt + 2 * i, isBinary ? BINARY_FORMAT : TEXT_FORMAT);
      at = putValue(bytes, at, value);
    }
    at = putInt16(bytes, at, results.length);
    for (let i = 0; i < results.length; i++) at = putInt16(bytes, at, results[i] ?? TEXT_FORMAT);
    return this.#finish(at);
  }

  /** Execute of a portal. 0 rows means all. */
  execute(maxRows: number, portal = ""): this {
    const at = this.#begin("E", 5 + portal.length);
    return this.#finish(putInt32(this.#bytes, putString(this.#bytes, at, portal), maxRows));
  }

  /** Parse, Bind and Execute of the unnamed statement. */
  command(
    text: string,
    values: readonly BindValue[] = NONE,
    types: readonly number[] = NONE,
  ): this {
    return this.parse("", text, types).bind("", values).execute(0);
  }

  /** Close of a prepared statement, or of a portal. */
  close(name: string, kind: "S" | "P" = "S"): this {
    return this.#ofString("C", kind + name);
  }

  sync(): this {
    return this.#finish(this.#begin("S", 0));
  }

  /** Replaces the last message, which must be an unsent Sync, with already encoded messages. */
  replaceSync(messages: Uint8Array): void {
    this.#end -= 5;
    this.#begin("", messages.length);
    this.#bytes.set(messages, this.#end);
    this.#end += messages.length;
  }

  /** The Flush message, which makes the server send its pending output. */
  flushOutput(): this {
    return this.#finish(this.#begin("H", 0));
  }

  terminate(): this {
    return this.#finish(this.#begin("X", 0));
  }

  #ofString(type: string, text: string): this {
    const at = this.#begin(type, 1 + roomFor(text));
    return this.#finish(putString(this.#bytes, at, text));
  }

  /** Reserves up to `size` bytes for a body, and returns its offset. Startup messages have an empty `type`. */
  #begin(type: string, size: number): number {
    if (this.#end + 5 + size > this.#bytes.length) this.#grow(size);
    if (type !== "") this.#bytes[this.#end++] = type.charCodeAt(0);
    return this.#end + 4;
  }

  /** Allocates a larger buffer. Spare room for the next messages avoids copying a large parameter a second time. */
  #grow(size: number): void {
    const used = this.size;
    const larger = Buffer.allocUnsafe(Math.max(SLAB_BYTES, 2 * used + size + 64));
    this.#bytes.copy(larger, 0, this.#start, this.#end);
    [this.#bytes, this.#start, this.#end] = [larger, 0, used];
  }

  #finish(end: number): this {
    putInt32(this.#bytes, this.#end, end - this.#end);
    this.#end = end;
    return this;
  }
}

function roomFor(text: string): number {
  return text.length < MEASURED_FROM ? text.length * 3 : Buffer.byteLength(text);
}

/** Writes a length-prefixed value. All `put` functions return the offset after the written bytes. */
function putValue(bytes: Buffer, at: number, value: BindValue): number {
  if (value === null) return putInt32(bytes, at, -1);
  let to = at + 4;
  if (typeof value === "string") to = putText(bytes, to, value);
  else if (typeof value === "number") {
    for (let power = 1; power <= value; power *= 10) to++;
    // `| 0` first: Bun may hold the number as a double, and its `%` is much slower then.
    for (let rest = value | 0, i = to; rest > 0; rest = rest / 10 | 0) bytes[--i] = 48 + rest % 10;
  } else if (value instanceof Uint8Array) {
    bytes.set(value, to);
    to += value.length;
  } else to = putInstant(bytes, to, value.getTime() - YEAR_2000);
  putInt32(bytes, at, to - at - 4);
  return to;
}

/** Writes 64 bits of microseconds, more than a double holds. 2^29 ms are 125 times 2^32 µs. */
function putInstant(bytes: Buffer, at: number, ms: number): number {
  const periods = Math.floor(ms / 2 ** 29), rest = (ms - periods * 2 ** 29) * 1_000;
  return putInt32(bytes, putInt32(bytes, at, periods * 125 + Math.floor(rest / 2 ** 32)), rest | 0);
}

function putString(bytes: Buffer, at: number, text: string): number {
  const end = text === "" ? at : putText(bytes, at, text);
  bytes[end] = 0;
  return end + 1;
}

function putText(bytes: Buffer, at: number, text: string): number {
  const { length } = text;
  if (length <= SHORT_TEXT) {
    let bits = 0;
    for (let i = 0; i < length; i++) bits |= bytes[at + i] = text.charCodeAt(i);
    if (bits < 128) return at + length;
  }
  return at + bytes.write(text, at, "utf8");
}

function putInt32(bytes: Buffer, at: number, value: number): number {
  bytes[at] = value >> 24;
  bytes[at + 1] = value >> 16;
  bytes[at + 2] = value >> 8;
  bytes[at + 3] = value;
  return at + 4;
}

function putInt16(bytes: Buffer, at: number, value: number): number {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
  return at + 2;
}
