/**
 * Bytes as text, in the format of PostgreSQL and of the HTTP API.
 *
 * @module
 */

const UTF8 = /* @__PURE__ */ new TextDecoder();

/** Whether a value is bytes as the HTTP API writes them: `\x00ff`. */
export function isHexText(value: unknown): value is string {
  return typeof value === "string" && value.length % 2 === 0 && /^\\x[\da-fA-F]*$/.test(value);
}

/** Decodes the digits after a prefix of two characters, `\x` or `0x`. */
export function bytesOfHex(text: string): Uint8Array {
  const byteAt = (i: number): number => Number.parseInt(text.slice(2 + 2 * i, 4 + 2 * i), 16);
  return new Uint8Array((text.length - 2) >> 1).map((_, i) => byteAt(i));
}

/** The bytes of any typed array in the hex format of `bytea`. */
export function hexOf({ buffer, byteOffset, byteLength }: ArrayBufferView): string {
  const bytes = new Uint8Array(buffer, byteOffset, byteLength);
  // Appending to a string would keep an object on the heap for each byte.
  const digits = new Uint8Array(2 * byteLength);
  for (let i = 0; i < digits.length; i++) {
    const digit = (bytes[i >> 1] as number) >> (i & 1 ? 0 : 4) & 15;
    digits[i] = digit + (digit < 10 ? 48 : 87);
  }
  return `\\x${UTF8.decode(digits)}`;
}

/** The SHA-256 of a text, in hexadecimal digits. */
export async function sha256Of(text: string): Promise<string> {
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  return hexOf(new Uint8Array(digest)).slice(2);
}
