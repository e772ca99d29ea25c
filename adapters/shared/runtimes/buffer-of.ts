/**
 * Converts bytes to a `Buffer`, the type that Node's database drivers return.
 *
 * @module
 */

type BufferGlobals = { readonly Buffer?: { from(bytes: Uint8Array): Uint8Array } };

/** Copies the bytes into a `Buffer`. Returns them unchanged if the runtime has no `Buffer`. */
export function bufferOf(bytes: Uint8Array): Uint8Array {
  return (globalThis as BufferGlobals).Buffer?.from(bytes) ?? bytes;
}
