/**
 * The route that streams the client's events as server-sent events.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { openEventStream } from "../events/event-stream.ts";
import { checked, serve } from "../serve.ts";
import { contextOf } from "../session-of.ts";

const querySchema = z.object({
  stats: z.coerce.number().min(250).max(60_000).optional(),
  renews: z.string().optional(),
});

/** Statistics need health checks and reads of the store, and Cloudflare's free plan allows a request 50 subrequests. */
const WORKER_STREAM_MS = 30_000;

/** Adds `GET /events`. */
export function addEvents(app: RouteApp, api: HttpApi): void {
  serve(app, api, {
    method: "get",
    path: "/events",
    scope: "stats",
    summary: "Server-sent events",
    description:
      "Each event has an id and its type in `event`. `data` is `{ at, event }`, or `{ at, audit }` for an operator " +
      "action. Recent events are sent first, or those after the header `Last-Event-ID`. With `stats=1000` " +
      "statistics are sent too, every 1,000 ms. With `renews=true` a Worker ends the stream after 30 s.",
    query: querySchema,
    response: {
      description: "An event stream that stays open",
      type: "text/event-stream",
      example: 'id: 1\nevent: health\ndata: {"at":1766000000000,"event":{"type":"health"}}\n\n',
    },
    refusals: [400],
  }, ({ c, caller }) => {
    const { stats: statsMs, renews } = checked(querySchema, c.req.query());
    const after = Number(c.req.header("last-event-id") ?? 0);
    const maxMs = renews === "true" && contextOf(c).ctx ? WORKER_STREAM_MS : Infinity;
    const until = Math.min(Number(caller.expiresAt ?? Infinity), Date.now() + maxMs);
    return openEventStream(api, c, { after: Number.isFinite(after) ? after : 0, statsMs, until });
  });
}
