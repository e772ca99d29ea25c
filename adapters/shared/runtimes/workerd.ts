/**
 * Detects workerd, the runtime of Cloudflare Workers and `wrangler dev`. Its `node:net` and `node:tls` differ from
 * Node's, and requests cannot share I/O objects.
 *
 * @module
 */

export const isWorkerd: boolean = globalThis.navigator?.userAgent === "Cloudflare-Workers";
