/**
 * Sends a buffered response. A large response occupies memory until the caller has read it, so until then it holds a
 * slot in the limit on concurrent requests.
 *
 * @module
 */

import { BOOKMARK_HEADER } from "../../../integrations/requests/bookmark-carrier.ts";
import { safeJson } from "../access/headers.ts";
import type { HttpApi } from "../http-api.ts";
import type { JsonBuffer } from "../results/json-buffer.ts";
import type { RouteRequest } from "../serve.ts";

/** Responds with JSON. A large response is aborted if the caller reads nothing for `timeoutMs`. */
export function jsonResponse(
  { rateLimit, limits }: HttpApi,
  { c, slot: handlerSlot }: Pick<RouteRequest<unknown>, "c" | "slot">,
  json: JsonBuffer,
): Response {
  const type = { "Content-Type": "application/json" };
  const { text, chunks } = json;
  if (chunks.length === 0) {
    const hasBookmark = c.req.header(BOOKMARK_HEADER) !== undefined;
    return hasBookmark ? c.body(text, 200, type) : safeJson(c, text);
  }
  const length = json.flush().chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  // The handler's slot ends when the handler returns. Replace it with a slot that lasts until the body is read.
  handlerSlot?.release();
  const slot = rateLimit.acquireRequestSlot(Date.now());
  let timer: ReturnType<typeof setTimeout> | undefined;
  const end = (): void => {
    clearTimeout(timer);
    slot.release();
  };
  const wait = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    clearTimeout(timer);
    slot.renew(Date.now(), limits.timeoutMs);
    timer = setTimeout(() => {
      end();
      controller.error(new Error("The client did not read the response in time"));
    }, limits.timeoutMs);
  };
  const body = new ReadableStream<Uint8Array>({
    start: wait,
    pull(controller) {
      const chunk = chunks.shift();
      if (chunk !== undefined) {
        controller.enqueue(chunk);
        return wait(controller);
      }
      end();
      controller.close();
    },
    cancel: end,
  }, { highWaterMark: 0 });
  return c.body(body, 200, { ...type, "Content-Length": String(length) });
}
