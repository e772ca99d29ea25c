/**
 * Node's `Buffer` for libraries that test for it, without an import of Node's module.
 *
 * @module
 */

interface BufferClass {
  from(memory: ArrayBufferLike, offset: number, length: number): Uint8Array;
}

/** A `Buffer` over the same memory, or the bytes themselves if the runtime lacks that class. */
export function bufferOf(bytes: Uint8Array): Uint8Array {
  const { Buffer } = globalThis as { readonly Buffer?: BufferClass };
  return Buffer?.from(bytes.buffer, bytes.byteOffset, bytes.byteLength) ?? bytes;
}
