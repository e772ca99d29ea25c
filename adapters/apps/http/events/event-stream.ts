/**
 * Streams events to a subscriber as server-sent events.
 *
 * @module
 */

import { freshStats } from "../fresh-health.ts";
import { type SSEStreamingApi, streamSSE } from "hono/streaming";
import type { HttpApi, RouteContext } from "../http-api.ts";
import { statsText } from "../stats-text.ts";

/** How often a stream polls for events. It must poll because, in Workers, one request cannot wake up another. */
const POLL_MS = 200;
/**
 * The interval of the keep-alive comments that stop proxies from closing an idle stream (HTML standard, server-sent
 * events).
 */
const KEEP_ALIVE_MS = 15_000;

/** How often a stream renews its slot in the limit on open streams. A slot that is not renewed expires. */
const RENEW_MS = 1_000;

/** The options of one event stream. */
export interface EventStreamOptions {
  /** The id of the last event that the subscriber has received. */
  readonly after: number;
  /** The interval between `stats` events, or `undefined` to send none. */
  readonly statsMs: number | undefined;
  /** When the caller's access expires and the stream ends, in epoch milliseconds. */
  readonly until: number;
}

/** Returns a response that streams events until the subscriber disconnects or its access expires. */
export function openEventStream(
  api: HttpApi,
  c: RouteContext,
  options: EventStreamOptions,
): Response {
  const slot = api.rateLimit.acquireStreamSlot(Date.now());
  c.header("X-Accel-Buffering", "no");
  return streamSSE(c, async (stream) => {
    // A separate timer renews the slot even while a write is blocked by a subscriber that does not read.
    const renewTimer = setInterval(() => slot.renew(Date.now()), RENEW_MS);
    try {
      await sendEvents(api, c, stream, options);
    } finally {
      clearInterval(renewTimer);
      slot.release();
    }
  });
}

async function sendEvents(
  { db, hub }: HttpApi,
  c: RouteContext,
  stream: SSEStreamingApi,
  { after, statsMs = Infinity, until }: EventStreamOptions,
): Promise<void> {
  let last = after;
  let statsAt = statsMs === Infinity ? Infinity : 0;
  let aliveAt = Date.now() + KEEP_ALIVE_MS;
  while (!stream.aborted && Date.now() < until) {
    const now = Date.now();
    for (const { id, type, data } of hub.after(last)) {
      await stream.writeSSE({ id: String(id), event: type, data: JSON.stringify(data) });
      last = id;
    }
    if (now >= statsAt) {
      const stats = statsText(await freshStats(db, c, statsAt === 0 ? "statistics" : "stream"));
      await stream.writeSSE({ event: "stats", data: `{"at":${Date.now()},"stats":${stats}}` });
      statsAt = now + statsMs;
    }
    if (now >= aliveAt) {
      await stream.write(": here\n\n");
      aliveAt = now + KEEP_ALIVE_MS;
    }
    await stream.sleep(Math.min(POLL_MS, Math.max(1, statsAt - now)));
  }
}
