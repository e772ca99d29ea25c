/**
 * Reads the headers of a request, and adds a header to a handler's result. Supports the handler
 * signatures of the Fetch API, `node:http` and AWS Lambda.
 *
 * @module
 */

import type { SessionOptions } from "../../../src/options/call.ts";
import { hasImplicitType } from "../../shared/runtimes/bun-response.ts";
import type { HeaderReader, ResponseHeader } from "./bookmark-carrier.ts";
import { fieldsOf, isResponse, type UnknownRecord } from "./frameworks.ts";

/** Finds the execution context: the third argument in Workers, the second on Vercel Edge and Netlify. */
export function contextIn(args: readonly unknown[]): SessionOptions["ctx"] {
  return (args as readonly SessionOptions["ctx"][]).find((one) => {
    if (typeof one?.waitUntil !== "function") return false;
    try {
      // A request may have the method too. In srvx it works, and in Next.js it throws.
      if ("headers" in one) one.waitUntil(Promise.resolve());
      return true;
    } catch {
      return false;
    }
  });
}

/** Returns a reader for the request's headers, or `undefined` if there is no HTTP request. */
export function headersOf({ headers, cookies }: UnknownRecord): HeaderReader | undefined {
  if (typeof fieldsOf(headers)["get"] === "function") {
    return (name) => (headers as Headers).get(name);
  }
  if (headers === undefined) return undefined;
  return (name) => {
    // Lambda's payload format 2.0 lists cookies separately from the headers.
    if (name === "cookie" && Array.isArray(cookies)) return cookies.join("; ");
    const [, value] =
      Object.entries(fieldsOf(headers)).find(([key]) => key.toLowerCase() === name) ??
        [];
    return typeof value === "string" ? value : undefined;
  };
}

/**
 * Whether a CDN may give the response to other visitors (RFC 9111, section 5.2.2). With a cookie it would either not
 * store the response, or hand the cookie to everybody.
 */
export function isSharedCacheable({ method }: UnknownRecord, response: unknown): boolean {
  const control = isResponse(response)
    ? response.getHeader("cache-control")
    : headersOf(fieldsOf(response))?.("cache-control");
  return (method === "GET" || method === "HEAD") && FOR_SHARED_CACHES.test(String(control));
}

/** `s-maxage`, or `public` and `max-age`, with a time above 0, and nothing that forbids it. */
const FOR_SHARED_CACHES = /^(?!.*(private|no-))(.*s-maxage|(?=.*public).*max-age)=[1-9]/i;

/** Whether a handler's result is a `Response`, or the HTTP response of a Lambda function. */
export function takesHeader(result: unknown, [event]: readonly unknown[]): boolean {
  if (isFetchResponse(result) || "statusCode" in fieldsOf(result)) return true;
  // An authorizer's event has this format too, but API Gateway reads its result as a decision.
  return fieldsOf(event)["version"] === "2.0" && !("routeArn" in fieldsOf(event));
}

/**
 * Adds the header to a result that {@link takesHeader}. For a Lambda event in payload format 2.0, a result without a
 * status is first wrapped in a 200 JSON response.
 */
export function withHeader(
  result: unknown,
  header: ResponseHeader,
  [event]: readonly unknown[],
): unknown {
  if (isFetchResponse(result)) return responseWith(result, header);
  return fieldsOf(event)["version"] === "2.0"
    ? payload2With(result, header)
    : payload1With(result, header);
}

/** Also true for the response class of a framework or a polyfill. */
export function isFetchResponse(value: unknown): value is Response {
  return typeof fieldsOf(fieldsOf(value)["headers"])["append"] === "function";
}

/** Whether a copy is as good as the response. Whoever catches one may look for its class, or for added fields. */
export function isPlainResponse(value: unknown): value is Response {
  return value instanceof Response && value.constructor === Response &&
    Object.keys(value).length === 0;
}

/** Adds the header to a Fetch API response, usually on a copy. Send the returned response. */
export function responseWith(response: Response, header: ResponseHeader): Response {
  // A WebSocket upgrade (101) or network error (0) cannot be copied on every runtime.
  if (response.status === 101 || response.status === 0) {
    try {
      putHeader(response.headers, header);
    } catch {
      // Its headers are immutable.
    }
    return response;
  }
  // Copy the response, because a handler may reuse it across requests and its headers may be immutable. The exception
  // is a response whose content type Bun derives from the body: a copy would lose that type.
  const own = hasImplicitType(response) ? response : new Response(response.body, response);
  putHeader(own.headers, header);
  return own;
}

/** Adds a cookie to the others, and replaces any other header. */
export function putHeader(headers: Headers, [name, value]: ResponseHeader): void {
  if (name === "set-cookie") headers.append(name, value);
  else headers.set(name, value);
}

/**
 * Adds the header in Lambda's payload format 2.0 (API Gateway HTTP APIs and function URLs). That format treats a result
 * without `statusCode` as a JSON body.
 */
function payload2With(result: unknown, [name, value]: ResponseHeader): unknown {
  const given = "statusCode" in fieldsOf(result) ? fieldsOf(result) : {
    statusCode: 200,
    headers: { "content-type": "application/json" },
    body: typeof result === "string" ? result : JSON.stringify(result ?? null),
  };
  return name === "set-cookie"
    ? { ...given, cookies: [given["cookies"] ?? [], value].flat() }
    : { ...given, headers: { ...fieldsOf(given["headers"]), [name]: value } };
}

/**
 * Adds the header in Lambda's payload format 1.0 (API Gateway REST APIs), which merges `multiValueHeaders` with
 * `headers`.
 */
function payload1With(result: unknown, [name, value]: ResponseHeader): unknown {
  const given = fieldsOf(result);
  const headers = fieldsOf(given["multiValueHeaders"]);
  const key = Object.keys(headers).find((one) => one.toLowerCase() === name) ?? name;
  const kept = name === "set-cookie" ? headers[key] ?? [] : [];
  return { ...given, multiValueHeaders: { ...headers, [key]: [kept, value].flat() } };
}
