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
  if (!isBun() || response.headers.has("content-type")) return false;
  return Number(/^Response \(([\d.]+) /.exec(inspect(response) ?? "")?.[1]) > 0;
}

/** Whether the body is a stream. Like {@link hasImplicitType}, this does not access `body`. */
export function hasStreamOnBun(response: Response): boolean {
  return /^ {2}ReadableStream \{/m.test(inspect(response) ?? "");
}

export function isBun(): boolean {
  return "Bun" in globalThis;
}

function inspect(response: Response): string | undefined {
  return (globalThis as { Bun?: { inspect(value: unknown): string } }).Bun?.inspect(response);
}
