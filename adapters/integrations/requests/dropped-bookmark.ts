/**
 * Recognises a response that gets no bookmark, because the wrapper does not see it, and warns of that.
 *
 * @module
 */

import type { Holdfast } from "../../../src/holdfast.ts";
import { headersOf, isFetchResponse } from "./exchange.ts";
import { fieldsOf, type UnknownRecord } from "./frameworks.ts";

/** Whether a handler's result leads to an HTTP response without the bookmark. A timer, a queue or an email has none. */
export function dropsBookmark(
  result: unknown,
  request: UnknownRecord,
  args: readonly unknown[],
): boolean {
  const headerOf = headersOf(request);
  // A server action gets a form, and no request.
  if (headerOf === undefined) {
    return isFetchResponse(result) || args.some((one) => one instanceof FormData);
  }
  if (isFetchResponse(result) || headerOf("upgrade") === "websocket") return false;
  if ("httpMethod" in request) return !("statusCode" in fieldsOf(result));
  // Elysia's context has the headers beside the request.
  return "method" in request || "request" in request;
}

/** Whether a framework responds with what was thrown, as with `redirect()` in SvelteKit and Next.js. */
export function isThrownResponse(thrown: unknown): boolean {
  const { location, digest } = fieldsOf(thrown);
  return thrown instanceof Error
    ? String(digest).startsWith("NEXT_REDIRECT")
    : location !== undefined || isFetchResponse(thrown);
}

/** Warns once for each client. */
export function warnOfDroppedBookmark(db: Holdfast): void {
  const scoped = db["~scoped"]();
  if (scoped.hasWarned) return;
  scoped.hasWarned = true;
  // oxlint-disable-next-line no-console -- the writes are committed, so the request must not fail
  console.warn(
    "holdfast: a request wrote, but its bookmark could not be set, so the next request may miss the write. " +
      "Put sessionPerRequest around the outermost handler, which gets the request and returns the Response, " +
      "and write before the headers are sent",
  );
}
