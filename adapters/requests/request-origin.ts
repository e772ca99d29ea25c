/**
 * What a request shows of where it was made: by a server for a caller outside, or by the application itself, as with
 * Hono's `app.request` or SvelteKit's `event.fetch`.
 *
 * @module
 */

import { headersOf } from "./exchange.ts";
import { type Exchange, fieldsOf, type UnknownRecord } from "./frameworks.ts";

/** Headers that carry no credentials. `Headers` cannot hold the pseudo-headers of HTTP/2, which begin with a colon. */
const NO_CREDENTIALS = /^(?::|accept|content-|transfer-|if-|trace|x-request-id)/i;

/** Whether a server has certainly made the request. A framework may pass on a copy, of which this is not known. */
export function isFromServer({ request, incoming }: Exchange): boolean {
  // Fastify's `inject` and Nitro's `$fetch` imitate a request of `node:http`, and mark it.
  if (incoming !== undefined) return !("_lightMyRequest" in incoming || "__unenv__" in incoming);
  try {
    // Deno and workerd make the headers immutable, and those of a Lambda event have no methods.
    (request["headers"] as Headers).delete("holdfast-absent");
    // Bun has no absolute URL for a request without `Host`.
    return String(request["url"]).startsWith("/");
  } catch {
    return true;
  }
}

/** Whether the request has not come over a network: it would have a `Host` header (RFC 9112, section 3.2). */
export function isLocal(exchange: Exchange): boolean {
  return !isFromServer(exchange) &&
    (exchange.incoming !== undefined || headersOf(exchange.request)?.("host") === null);
}

/** Whether the request has each of these headers that may carry credentials. */
export function forwards({ request }: Exchange, given: unknown): boolean {
  const headerOf = headersOf(request);
  const headers = fieldsOf(given);
  const all = Symbol.iterator in headers
    ? [...headers as Iterable<[string, string]>]
    : Object.entries(headers);
  return given !== undefined &&
    all.every(([name, value]) =>
      NO_CREDENTIALS.test(name) || headerOf?.(name.toLowerCase()) === String(value)
    );
}

/**
 * Whether a request was made of `original`, as for a mounted application. The Fetch API keeps no link between the two,
 * so a copy is known by what carries credentials: the host, the query and the headers.
 */
export function isCopy(exchange: Exchange, original: Exchange): boolean {
  if (exchange.incoming !== undefined && original.incoming !== undefined) return false;
  const [mine, theirs] = [addressOf(exchange.request), addressOf(original.request)];
  return mine.every((part, at) => part === undefined || part === (theirs[at] ?? part)) &&
    forwards(exchange, original.request["headers"]);
}

/** The host and the query, as far as the request has them. */
function addressOf({ url }: UnknownRecord): (string | undefined)[] {
  if (typeof url !== "string") return [];
  const [, host, query] = /^(?:\w+:\/\/([^/]*))?[^?#]*([^#]*)/.exec(url) ?? [];
  return [host, String(new URLSearchParams(query))];
}
