/**
 * Adds the bookmark header in h3, the server of Nuxt and Nitro. Its handlers return any value, and h3 makes the response
 * of that value and the headers in the event.
 *
 * @module
 */

import type { HeaderSource } from "./bookmark-carrier.ts";
import { putHeader, responseWith } from "./exchange.ts";
import { fieldsOf, isResponse } from "./frameworks.ts";
import { addHeaderTo, type NodeResponse, putNodeHeader } from "./node-response.ts";

/** The members of h3's event that holdfast uses. */
interface H3Event {
  /** In h3 1 the response of `node:http`, or an imitation of it. */
  readonly res: NodeResponse | { readonly headers: Headers };
}

/** h3 1 marks each event, and h3 2 their class (their `isEvent`). */
export function h3EventIn([first]: readonly unknown[]): H3Event | undefined {
  const event = fieldsOf(first);
  const isEvent = "__is_event__" in event || "__is_event__" in Object(event.constructor);
  return isEvent ? first as H3Event : undefined;
}

/** Runs a handler, and adds the result of `header` to its response. Calls `onMissed` if it is too late for that. */
export async function runH3Handler(
  handler: () => Promise<unknown>,
  { res }: H3Event,
  header: HeaderSource,
  onMissed: () => void,
): Promise<unknown> {
  let isRunning = true;
  let early: ReturnType<typeof header>;
  // In h3 1 a handler may send the response itself, as `sendRedirect` does. Nothing may stay buffered after the handler,
  // because h3 reads an imitated response at once.
  if (isResponse(res)) {
    addHeaderTo(res, () => isRunning ? early = header(res) : undefined);
  }
  let result: unknown;
  try {
    result = await handler();
  } finally {
    isRunning = false;
    await early;
  }
  if (early !== undefined) return result;
  const added = await header(result instanceof Response ? result : res);
  if (added === undefined) return result;
  if (result instanceof Response) return responseWith(result, added);
  if (!isResponse(res)) putHeader(res.headers, added);
  else if (!res.headersSent) putNodeHeader(res, added);
  else onMissed();
  return result;
}
