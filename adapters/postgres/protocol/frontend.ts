/**
 * The client's messages (PostgreSQL manual, "Message Formats").
 *
 * @module
 */

import { Buffer } from "node:buffer";

/** A parameter as it is sent: a text, the digits of a positive 32-bit integer, bytes in the binary format, or NULL. */
export type BindValue = string | number | Uint8Array | null;

const SLAB_BYTES = 16_384;
const EMPTY: Buffer = Buffer.alloc(0);
/** Up to this length three bytes are reserved for each character; a longer text is measured. */
const MEASURED_FROM = 512;
/** Up to this length a loop over ASCII is faster than a call into the runtime. */
const SHORT_TEXT = 40;
const PROTOCOL_3_0 = 0x30000;
const SSL_REQUEST_CODE = 80_877_103;
const [TEXT_FORMAT, BINARY_FORMAT] = [0, 1];

/** Encodes messages one after the other. No byte is used twice: a socket may still hold what was taken. */
export class MessageWriter {
  #bytes: Buffer = EMPTY;
  /** What has not been taken lies between these. */
  #start = 0;
  #end = 0;
  /** Where the length of the message that is being written goes. */
  #lengthAt = 0;

  get size(): number {
    return this.#end - this.#start;
  }

  /** Removes and returns the messages. */
  take(): Buffer {
    const messages = this.#bytes.subarray(this.#start, this.#end);
    // The memory of a large parameter must not stay with an idle connection.
    if (this.#bytes.length > SLAB_BYTES) [this.#bytes, this.#end] = [EMPTY, 0];
    this.#start = this.#end;
    return messages;
  }

  /** StartupMessage. A NUL in a name or a value would begin another parameter: the caller refuses it. */
  startup(parameters: Readonly<Record<string, string>>): this {
    const text = `${Object.entries(parameters).flat().join("\0")}\0`;
    return this.#begin("", 5 + roomFor(text)).#int32(PROTOCOL_3_0).#string(text).#finish();
  }

  sslRequest(): this {
    return this.#begin("", 4).#int32(SSL_REQUEST_CODE).#finish();
  }

  /** PasswordMessage. */
  password(text: string): this {
    return this.#begin("p", 1 + roomFor(text)).#string(text).#finish();
  }

  saslInitialResponse(mechanism: string, text: string): this {
    this.#begin("p", 5 + roomFor(mechanism + text)).#string(mechanism).#value(text);
    return this.#finish();
  }

  saslResponse(text: string): this {
    return this.#begin("p", roomFor(text)).#text(text).#finish();
  }

  query(text: string): this {
    return this.#begin("Q", 1 + roomFor(text)).#string(text).#finish();
  }

  /** `types`: of the first parameters, 0 where the server is to decide. */
  parse(name: string, text: string, types: readonly number[]): this {
    this.#begin("P", 4 + name.length + roomFor(text) + 4 * types.length);
    this.#string(name).#string(text).#int16(types.length);
    for (const type of types) this.#int32(type);
    return this.#finish();
  }

  /** Describe of a statement, or of the unnamed portal. */
  describe(kind: "S" | "P", name = ""): this {
    return this.#begin("D", 2 + name.length).#text(kind).#string(name).#finish();
  }

  /** Bind of a statement to the unnamed portal. All results come in the text format. */
  bind(name: string, values: readonly BindValue[]): this {
    let size = 8 + name.length + 6 * values.length;
    let hasBytes = false;
    for (const value of values) {
      if (typeof value === "string") size += roomFor(value);
      else if (typeof value === "number") size += 10;
      else if (value !== null) size += value.length;
      hasBytes ||= typeof value === "object" && value !== null;
    }
    this.#begin("B", size).#byte(0).#string(name).#int16(hasBytes ? values.length : 0);
    if (hasBytes) {
      for (const one of values) {
        this.#int16(one instanceof Uint8Array ? BINARY_FORMAT : TEXT_FORMAT);
      }
    }
    this.#int16(values.length);
    for (const value of values) this.#value(value);
    return this.#int16(0).#finish();
  }

  /** Execute of the unnamed portal. 0 rows means all. */
  execute(maxRows: number): this {
    return this.#begin("E", 5).#byte(0).#int32(maxRows).#finish();
  }

  /** Close of a prepared statement. */
  close(name: string): this {
    return this.#begin("C", 2 + name.length).#text("S").#string(name).#finish();
  }

  sync(): this {
    return this.#begin("S", 0).#finish();
  }

  terminate(): this {
    return this.#begin("X", 0).#finish();
  }

  /** Reserves room for a body of at most `size` bytes. The first messages of a connection have no type. */
  #begin(type: string, size: number): this {
    if (this.#end + 5 + size > this.#bytes.length) {
      const used = this.size;
      // Beyond the body, room for the messages that follow it: a large parameter is copied once.
      const larger = Buffer.allocUnsafe(Math.max(SLAB_BYTES, 2 * used + size + 64));
      this.#bytes.copy(larger, 0, this.#start, this.#end);
      [this.#bytes, this.#start, this.#end] = [larger, 0, used];
    }
    if (type !== "") this.#bytes[this.#end++] = type.charCodeAt(0);
    this.#lengthAt = this.#end;
    this.#end += 4;
    return this;
  }

  #finish(): this {
    putInt32(this.#bytes, this.#lengthAt, this.#end - this.#lengthAt);
    return this;
  }

  /** A value after its length. */
  #value(value: BindValue): void {
    const from = this.#end += 4;
    if (typeof value === "number") this.#digits(value);
    else if (typeof value === "string") this.#text(value);
    else if (value !== null) {
      this.#bytes.set(value, from);
      this.#end += value.length;
    }
    putInt32(this.#bytes, from - 4, value === null ? -1 : this.#end - from);
  }

  #digits(value: number): void {
    for (let rest = value; rest > 0; rest = rest / 10 | 0) this.#end++;
    for (let rest = value, at = this.#end; rest > 0; rest = rest / 10 | 0) {
      this.#bytes[--at] = 48 + rest % 10;
    }
  }

  #string(text: string): this {
    return this.#text(text).#byte(0);
  }

  #byte(value: number): this {
    this.#bytes[this.#end++] = value;
    return this;
  }

  #text(text: string): this {
    const bytes = this.#bytes;
    const at = this.#end;
    let bits = text.length <= SHORT_TEXT ? 0 : 128;
    for (let i = 0; bits < 128 && i < text.length; i++) bits |= bytes[at + i] = text.charCodeAt(i);
    this.#end += bits < 128 ? text.length : bytes.write(text, at, "utf8");
    return this;
  }

  #int16(value: number): this {
    return this.#byte(value >> 8).#byte(value);
  }

  #int32(value: number): this {
    putInt32(this.#bytes, this.#end, value);
    this.#end += 4;
    return this;
  }
}

function roomFor(text: string): number {
  return text.length < MEASURED_FROM ? text.length * 3 : Buffer.byteLength(text);
}

function putInt32(bytes: Buffer, at: number, value: number): void {
  bytes[at] = value >> 24;
  bytes[at + 1] = value >> 16;
  bytes[at + 2] = value >> 8;
  bytes[at + 3] = value;
}
