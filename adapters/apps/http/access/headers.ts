/**
 * The security headers of the HTTP API's responses.
 *
 * @module
 */

import type { Context, MiddlewareHandler } from "hono";

/** The headers of Hono's `secureHeaders`, with framing denied. */
const ALWAYS = Object.entries({
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "origin-agent-cluster": "?1",
  "referrer-policy": "no-referrer",
  // No `includeSubDomains`: the HTTP API must not set a policy for other hosts.
  "strict-transport-security": "max-age=15552000",
  "x-content-type-options": "nosniff",
  "x-dns-prefetch-control": "off",
  "x-download-options": "noopen",
  "x-frame-options": "DENY",
  "x-permitted-cross-domain-policies": "none",
  "x-xss-protection": "0",
});
/** Headers that a route may override. */
const DEFAULTS = Object.entries({
  "cache-control": "no-store",
  "content-security-policy": "default-src 'none'; frame-ancestors 'none'",
});
const JSON_HEADERS = Object.fromEntries([
  ...ALWAYS,
  ...DEFAULTS,
  ["content-type", "application/json"] as const,
]);

/** The responses from `safeJson` that already have all security headers. */
const complete = new WeakSet<Response>();

/**
 * A fast path for the JSON response of a handler that has set no header. Node's server writes a plain header object
 * directly, whereas `Headers` would validate and sort the headers of every response.
 */
export function safeJson(c: Context, text: string): Response {
  // `routeIndex` is 1 if `safeHeaders` was the only middleware. Any other middleware may have set headers on `c`, and
  // only `c.body` includes those headers.
  if (c.req.routeIndex !== 1) return c.body(text, 200, { "Content-Type": "application/json" });
  const response = new Response(text, { headers: { ...JSON_HEADERS } });
  complete.add(response);
  return response;
}

/** Middleware that adds the security headers to every response, and forbids caching by default. */
export function safeHeaders(): MiddlewareHandler {
  return async (c, next) => {
    await next();
    if (complete.has(c.res)) return;
    const { headers } = c.res;
    for (const [name, value] of ALWAYS) headers.set(name, value);
    for (const [name, value] of DEFAULTS) if (!headers.has(name)) headers.set(name, value);
    headers.delete("x-powered-by");
  };
}
