/**
 * What a request shows of where it was made: by a server for a caller outside, or by the application itself, as with
 * Hono's `app.request` or SvelteKit's `event.fetch`.
 *
 * @module
 */

import { isOfBunServer } from "../../shared/runtimes/bun-request.ts";
import { headersOf } from "./exchange.ts";
import { type Exchange, fieldsOf, type UnknownRecord } from "./frameworks.ts";

/** Headers that carry no credentials. `Headers` cannot hold the pseudo-headers of HTTP/2, which begin with a colon. */
const NO_CREDENTIALS = /^(?::|accept|content-|transfer-|if-|trace|x-request-id|set-cookie$)/i;
/** Headers that a gateway does not forward (RFC 9110, sections 7.6.1 and 10.1.1). */
const HOP_BY_HOP = /^(?:(?:proxy-)?connection|keep-alive|te|upgrade|expect)$/i;
/** The usual names of headers that say who is calling. */
const CREDENTIALS =
  /auth|cookie|token|jwt|key|session|tenant|account|org|^(?:x-.*)?user(?!-agent)/i;

/**
 * Who has made a request.
 * - `server`: certainly a server, for a caller outside.
 * - `application`: the application itself, without a network.
 * - `adapter`: it is a Lambda event or imitates `node:http`, and may have been made of another request.
 * - `unknown`: it is a `Request` with a visitor's headers, as frameworks and gateways pass them on.
 */
export type Origin = "server" | "application" | "adapter" | "unknown";

/** Nothing that a visitor sends may lead to `server`, because such a request has the rights of the login. */
export function originOf({ request, incoming, env }: Exchange): Origin {
  if (incoming !== undefined) return originOfIncoming(incoming);
  const headers = request["headers"] as Headers | undefined;
  if (typeof headers?.delete !== "function") return "adapter";
  if (isImmutable(headers) || isOfBunServer(request, env)) return "server";
  // On a network a request has a `Host` (RFC 9112, section 3.2). For one that lacks it, Bun has no absolute URL.
  const isRelative = String(request["url"]).startsWith("/");
  return headers.get("host") !== null || isRelative ? "unknown" : "application";
}

function originOfIncoming(incoming: object): Origin {
  // Fastify's `inject` and Nitro's `$fetch` mark their imitations.
  if ("_lightMyRequest" in incoming || "__unenv__" in incoming) return "application";
  try {
    return fieldsOf(fieldsOf(incoming)["socket"])["server"] ? "server" : "adapter";
  } catch {
    // An imitation may throw for what it lacks.
    return "adapter";
  }
}

/** Deno and workerd protect the headers of a request that they have received. */
function isImmutable(headers: Headers): boolean {
  // A visitor may have sent any name, and the test must not remove a header.
  let absent = "holdfast-absent";
  try {
    while (headers.has(absent)) absent += "-";
    headers.delete(absent);
    return false;
  } catch {
    return true;
  }
}

/** Whether the request is a Lambda event, and that of another invocation than `caller`. */
export function isOtherInvocation(exchange: Exchange, caller: Exchange): boolean {
  const [mine, theirs] = [exchange, caller].map(({ request: { requestContext } }) =>
    fieldsOf(requestContext)["requestId"] ?? requestContext
  );
  return mine !== undefined && mine !== theirs;
}

/** Whether the request has each of these headers that may carry credentials. */
export function forwards(exchange: Exchange, headers: unknown): boolean {
  return headers !== undefined && comparable(headers).every(isHeaderOf(exchange));
}

/** Whether the request has one of these headers that usually carries credentials. No further header can hide that. */
export function sharesCredential(exchange: Exchange, headers: unknown): boolean {
  return comparable(headers)
    .filter(([name, value]) => CREDENTIALS.test(name) && value !== "")
    .some(isHeaderOf(exchange));
}

type Header = readonly [name: string, value: string];

function comparable(given: unknown): Header[] {
  const headers = fieldsOf(given);
  const all = Symbol.iterator in headers
    ? [...headers as Iterable<Header>]
    : Object.entries(headers as Record<string, string | string[] | undefined>);
  return all.filter(([name]) => !NO_CREDENTIALS.test(name) && !HOP_BY_HOP.test(name))
    .map(([name, value]) => [name.toLowerCase(), normalised(value)]);
}

/** Servers and copies differ in how they join a repeated header, and in whether they keep an empty one. */
function normalised(value: string | string[] | null | undefined): string {
  return String(value ?? "").split(/[,;]/).map((part) => part.trim()).filter(Boolean).join();
}

function isHeaderOf({ request }: Exchange): (header: Header) => boolean {
  // Listed as the other request's are, because Deno's `get` may return another text. Lambda keeps cookies apart.
  const own = new Map(comparable(request["headers"]));
  return ([name, value]) => value === (own.get(name) ?? normalised(headersOf(request)?.(name)));
}

/**
 * Whether a request was made of `original`, as for a mounted application. The Fetch API keeps no link between the two,
 * so a copy is known by what carries credentials: the host, the query and the headers.
 */
export function isCopy(exchange: Exchange, original: Exchange): boolean {
  if (exchange.incoming !== undefined && original.incoming !== undefined) return false;
  if (areTwoReceived(exchange, original)) return false;
  const [mine, theirs] = [addressOf(exchange.request), addressOf(original.request)];
  return mine.every((part, at) => part === undefined || part === (theirs[at] ?? part)) &&
    forwards(exchange, original.request["headers"]);
}

/** A `clone()` keeps the protection of the headers, but also the URL. */
function areTwoReceived(one: Exchange, other: Exchange): boolean {
  return one.request["url"] !== other.request["url"] &&
    [one, other].every((each) => each.incoming === undefined && originOf(each) === "server");
}

/** The host and the query, as far as the request has them. */
function addressOf({ url }: UnknownRecord): (string | undefined)[] {
  if (typeof url !== "string") return [];
  const [, host, query] = /^(?:\w+:\/\/([^/]*))?[^?#]*([^#]*)/.exec(url) ?? [];
  return [host, String(new URLSearchParams(query))];
}
