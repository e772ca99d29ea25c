/**
 * Handles the differences between Bun's `Response` and the standard.
 *
 * @module
 */

/**
 * Whether Bun will derive the response's content type from its body. Do not copy such a response: once `body` or
 * `clone()` is accessed, Bun 1.4 sends text as application/octet-stream. Changing its headers in place is safe, because
 * a response with a body can be sent only once.
 *
 * To avoid accessing `body`, this function reads the size from the output of `Bun.inspect`: "Response (5 bytes)".
 */
export function hasImplicitType(response: Response): boolean {
  const { Bun: bun } = globalThis as { Bun?: { inspect(value: unknown): string } };
  if (bun === undefined || response.headers.has("content-type")) return false;
  return Number(/^Response \(([\d.]+) /.exec(bun.inspect(response))?.[1]) > 0;
}

/** Whether a stream's `pull()` runs in the asynchronous context in which the stream was made. */
export function keepsContextOfBody(): boolean {
  return "Bun" in globalThis;
}
