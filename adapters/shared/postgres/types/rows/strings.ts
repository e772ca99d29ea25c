/**
 * Decodes strings from a row's bytes. A native decoding call costs about 100 ns however short the string, and taking a
 * substring costs a fifth of that. So one native call decodes a range of the row (the "window"), and short ASCII values
 * are substrings of the window.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { malformed } from "../../protocol/backend.ts";
import { MAX_SHORT_BYTES, MAX_WINDOW_BYTES, MIN_DECODER_BYTES } from "../limits.ts";

/** The internal methods behind `Buffer.toString`, which spends a third of its time checking arguments. */
interface Sliceable extends Buffer {
  utf8Slice?(from: number, to: number): string;
  latin1Slice?(from: number, to: number): string;
}

/** In V8, `String.fromCharCode` builds a short string three times as fast as native decoding. In Bun it does not. */
const isFastFromCodes = !("Bun" in globalThis);
const MAX_CODES = isFastFromCodes ? 12 : 1;
const decoder = "Deno" in globalThis ? new TextDecoder("utf-8", { ignoreBOM: true }) : undefined;

const window = { text: "", from: 0, to: 0, rowEnd: 0 };

/** Resets the window for a row that ends at offset `end`. Call this before reading the row's strings. */
export function beginRow(end: number): void {
  window.to = -1;
  window.rowEnd = end;
}

/** Decodes UTF-8 bytes of the current row. */
export function readString(bytes: Sliceable, from: number, to: number): string {
  if (to - from <= MAX_SHORT_BYTES) {
    let bits = 0;
    for (let at = from; at < to; at++) bits |= bytes[at] as number;
    if (bits < 128) return readAscii(bytes, from, to);
  } else if (decoder && to - from >= MIN_DECODER_BYTES) {
    return decoder.decode(bytes.subarray(from, to));
  }
  return bytes.utf8Slice?.(from, to) ?? bytes.toString("utf8", from, to);
}

/** Decodes bytes of the current row that are known to be ASCII. */
export function readAscii(bytes: Buffer, from: number, to: number): string {
  if (to > window.to || from < window.from) {
    if (to - from <= MAX_CODES) return fromCodes(bytes, from, to - from);
    if (to - from > MAX_WINDOW_BYTES) return latin1(bytes, from, to);
    window.from = from;
    window.to = Math.min(window.rowEnd, from + MAX_WINDOW_BYTES);
    window.text = latin1(bytes, from, window.to);
  }
  return window.text.slice(from - window.from, to - window.from);
}

function fromCodes(bytes: Buffer, from: number, length: number): string {
  if (length === 0) return "";
  const a = bytes[from] as number;
  if (length === 1) return String.fromCharCode(a);
  const b = bytes[from + 1] as number;
  if (length === 2) return String.fromCharCode(a, b);
  const c = bytes[from + 2] as number;
  if (length === 3) return String.fromCharCode(a, b, c);
  const d = bytes[from + 3] as number;
  if (length === 4) return String.fromCharCode(a, b, c, d);
  const e = bytes[from + 4] as number;
  if (length === 5) return String.fromCharCode(a, b, c, d, e);
  const f = bytes[from + 5] as number;
  if (length === 6) return String.fromCharCode(a, b, c, d, e, f);
  const g = bytes[from + 6] as number;
  if (length === 7) return String.fromCharCode(a, b, c, d, e, f, g);
  const h = bytes[from + 7] as number;
  if (length === 8) return String.fromCharCode(a, b, c, d, e, f, g, h);
  const i = bytes[from + 8] as number;
  if (length === 9) return String.fromCharCode(a, b, c, d, e, f, g, h, i);
  const j = bytes[from + 9] as number;
  if (length === 10) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j);
  const k = bytes[from + 10] as number;
  if (length === 11) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k);
  const l = bytes[from + 11] as number;
  return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l);
}

/** Decodes Latin-1 without the window, so the bytes need not belong to the current row. */
export function latin1(bytes: Sliceable, from: number, to: number): string {
  return bytes.latin1Slice?.(from, to) ?? bytes.toString("latin1", from, to);
}

const HEX: Buffer = /* @__PURE__ */ Buffer.alloc(16, "0123456789abcdef");
const uuidText: Buffer = /* @__PURE__ */ Buffer.alloc(36, "-");
/** The offset of each byte's two hex digits in `uuidText`. */
const UUID_OFFSETS = new Uint8Array([0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34]);

/** Formats a UUID from its 16 bytes. */
export function readUuid(bytes: Buffer, from: number, to: number): string {
  if (to !== from + 16) throw malformed();
  for (let i = 0; i < 16; i++) {
    const byte = bytes[from + i] as number, at = UUID_OFFSETS[i] as number;
    uuidText[at] = HEX[byte >> 4] as number;
    uuidText[at + 1] = HEX[byte & 15] as number;
  }
  if (!isFastFromCodes) return latin1(uuidText, 0, 36);
  const t = uuidText;
  // deno-fmt-ignore
  return (String.fromCharCode as (...codes: unknown[]) => string)(
    t[0], t[1], t[2], t[3], t[4], t[5], t[6], t[7], t[8], t[9], t[10], t[11],
    t[12], t[13], t[14], t[15], t[16], t[17], t[18], t[19], t[20], t[21], t[22], t[23],
    t[24], t[25], t[26], t[27], t[28], t[29], t[30], t[31], t[32], t[33], t[34], t[35],
  );
}
