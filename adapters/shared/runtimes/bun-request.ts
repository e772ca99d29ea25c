/**
 * Tells a request that Bun's server has received from a copy of it.
 *
 * @module
 */

/** Bun passes its server to the handler. It knows the address of a request that it has received, but not of a copy. */
export function isOfBunServer(request: object, env: unknown): boolean {
  if (!("Bun" in globalThis && request instanceof Request)) return false;
  const server = env as { requestIP?(request: Request): unknown } | undefined;
  return Boolean(server?.requestIP?.(request));
}
