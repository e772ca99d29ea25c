/**
 * Detects requests from `@hono/node-server`, so that routes can avoid web APIs that are slow on that server. A body
 * stream, for example, takes more CPU time there than a database query.
 *
 * @module
 */

import type { Context } from "hono";

/** Whether the request came through Node's HTTP parser, which delivers at most `Content-Length` bytes of a body. */
export function isNodeServerRequest(c: Context): boolean {
  const env = c.env as { readonly incoming?: { readonly httpVersion?: unknown } } | undefined;
  return typeof env?.incoming?.httpVersion === "string";
}
