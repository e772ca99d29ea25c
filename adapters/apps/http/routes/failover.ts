/**
 * The routes that change the primary.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import type { FailoverReport } from "../../../../mod.ts";
import { withAudit } from "../access/audit.ts";
import { previewFailover } from "../failover-preview.ts";
import { checkedStats } from "../fresh-health.ts";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { exact } from "../schemas/exact.ts";
import { checked, serve } from "../serve.ts";
import { endpointIn } from "./endpoints.ts";

/** The body of `POST /failover`. */
export interface FailoverBody {
  readonly from: string;
  readonly to: string;
  /** The timeout of the failover. @default {30000} */
  readonly timeoutMs?: number;
}

type FailbackBody = Pick<FailoverBody, "timeoutMs">;

const timeoutMs = z.number().min(1).max(600_000).optional();
const failoverSchema: z.ZodType<FailoverBody> = exact<FailoverBody>(
  z.strictObject({ from: z.string().min(1), to: z.string().min(1), timeoutMs })
    .openapi("FailoverBody", { example: { from: "a", to: "b" } }),
);
const failbackSchema: z.ZodType<FailbackBody> = exact<FailbackBody>(
  z.strictObject({ timeoutMs }).openapi("FailbackBody", { example: { timeoutMs: 30_000 } }),
);
const reportSchema: z.ZodType<FailoverReport> = z.looseObject({
  from: z.string(),
  to: z.string(),
  promoted: z.boolean(),
  elapsedMs: z.number(),
}).openapi("FailoverReport", {
  example: { from: "a", to: "b", promoted: true, generation: 2, elapsedMs: 812 },
}) as z.ZodType<unknown> as z.ZodType<FailoverReport>; // the schema omits optional fields
const response = { description: "The result of the failover", schema: reportSchema };

const previewQuerySchema = z.object({ from: z.string().min(1), to: z.string().min(1) });
const previewSchema = z.object({
  obstacle: z.string().optional(),
  steps: z.array(z.string()),
  risks: z.array(z.string()),
  isLossless: z.boolean(),
}).openapi("FailoverPreview", {
  example: {
    obstacle: "b is isolated. Release it first.",
    steps: [],
    risks: [],
    isLossless: false,
  },
});

/** Adds `GET /failover`, `POST /failover` and `POST /failback`. */
export function addFailover(app: RouteApp, api: HttpApi): void {
  const { db } = api;
  serve(app, api, {
    method: "get",
    path: "/failover",
    scope: "admin",
    summary: "What a failover would do",
    description: "Checks all servers, and changes nothing.",
    query: previewQuerySchema,
    response: {
      description: "The steps and the risks, or what to do first",
      schema: previewSchema,
    },
    refusals: [400, 404],
  }, async ({ c }) => {
    const { from, to } = checked(previewQuerySchema, c.req.query());
    const stats = await checkedStats(db, c, db.stats().endpoints.map(({ id }) => id));
    return c.json(await previewFailover(db, stats, endpointIn(stats, from), endpointIn(stats, to)));
  });
  serve<FailoverBody>(app, api, {
    method: "post",
    path: "/failover",
    scope: "admin",
    summary: "Make another endpoint the primary",
    description:
      "Writes may be lost, depending on the primary's state and on the connections. `GET /failover` says which.",
    body: failoverSchema,
    response,
    refusals: [409],
  }, async ({ c, caller, body: { from, to, ...options } }) => {
    const audited = { caller, action: "failover", target: to } as const;
    return c.json(await withAudit(api, audited, () => db.failover(from, to, options)));
  });
  serve<FailbackBody>(app, api, {
    method: "post",
    path: "/failback",
    scope: "admin",
    summary: "Switch back to the endpoint that was declared as the primary",
    body: failbackSchema,
    response,
    refusals: [409],
  }, async ({ c, caller, body }) => {
    const audited = { caller, action: "failback" } as const;
    return c.json(await withAudit(api, audited, () => db.failback(body)));
  });
}
