/**
 * `POST /endpoints/:id/drain`: isolates an endpoint (takes a database server out of rotation) and waits for its running
 * calls to finish.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import type { EndpointStats, Holdfast } from "../../../../mod.ts";
import { pause } from "../../../shared/web/wait.ts";
import { withAudit } from "../access/audit.ts";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { exact } from "../schemas/exact.ts";
import { serve } from "../serve.ts";
import { commandResponse, idSchema, requireEndpoint } from "./endpoints.ts";

/** The body of `POST /endpoints/:id/drain`. */
export interface DrainBody {
  /** How long to wait for running calls to finish. @default {30000} */
  readonly timeoutMs?: number;
}

const drainSchema: z.ZodType<DrainBody> = exact<DrainBody>(
  z.strictObject({ timeoutMs: z.number().min(1).max(600_000).optional() })
    .openapi("DrainBody", { example: { timeoutMs: 10_000 } }),
);
const POLL_MS = 25;

/** Adds `POST /endpoints/:id/drain`. */
export function addDrain(app: RouteApp, api: HttpApi): void {
  const { db } = api;
  serve<DrainBody>(app, api, {
    method: "post",
    path: "/endpoints/{id}/drain",
    scope: "admin",
    summary: "Isolate an endpoint, and wait for its running calls to finish",
    description:
      "All processes that share the store isolate it; only this process's calls are awaited. If calls still run " +
      "after `timeoutMs` (30 s), `inFlight` counts them. The endpoint stays isolated.",
    params: idSchema,
    body: drainSchema,
    response: commandResponse,
    refusals: [404, 409, 503],
  }, async ({ c, caller, body: { timeoutMs = 30_000 } }) => {
    const target = c.req.param("id") ?? "";
    const done = await withAudit(api, { caller, action: "drain", target }, async () => {
      requireEndpoint(db, target);
      const until = Date.now() + timeoutMs;
      const { reach } = await db.command({ type: "isolate", endpoint: target });
      return { endpoint: await waitUntilIdle(db, target, until), reach };
    });
    return c.json(done);
  });
}

/** Waits until the endpoint has no call in flight or the deadline passes, and returns its statistics. */
async function waitUntilIdle(db: Holdfast, id: string, until: number): Promise<EndpointStats> {
  for (;;) {
    const endpoint = requireEndpoint(db, id);
    if (endpoint.inFlight === 0 || Date.now() >= until) return endpoint;
    await pause(POLL_MS);
  }
}
