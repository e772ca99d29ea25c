/**
 * The routes that return statistics and the caller's identity.
 *
 * @module
 */

import { freshStats } from "../fresh-health.ts";
import { z } from "@hono/zod-openapi";
import { PROMETHEUS_TYPE, prometheusText } from "../../../telemetry/prometheus/mod.ts";
import { broadcastsCommands, keepsEndpoints } from "../../../../src/operator-abilities.ts";
import type { AdminAbilities, TokenIdentity } from "../../../shared/api-format/operator.ts";
import { SCOPES } from "../access/scope.ts";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { endpointStatsSchema, statsSchema } from "../schemas/stats.ts";
import { serve } from "../serve.ts";

/** Adds `GET /stats`, `/metrics`, `/endpoints` and `/whoami`. */
export function addStatistics(app: RouteApp, api: HttpApi): void {
  const { db } = api;
  serve(app, api, {
    method: "get",
    path: "/stats",
    scope: "stats",
    summary: "All statistics",
    response: { description: "The result of db.stats(), with a timestamp", schema: statsSchema },
  }, async ({ c }) => {
    const stats = await freshStats(db, c);
    return c.json({ at: Date.now(), ...stats });
  });
  serve(
    app,
    api,
    {
      method: "get",
      path: "/metrics",
      scope: "stats",
      summary: "The statistics as Prometheus metrics",
      response: { description: "Prometheus text format 0.0.4", type: PROMETHEUS_TYPE },
    },
    async ({ c }) =>
      c.body(prometheusText(await freshStats(db, c)), 200, { "Content-Type": PROMETHEUS_TYPE }),
  );
  serve(app, api, {
    method: "get",
    path: "/endpoints",
    scope: "stats",
    summary: "The endpoints and their statistics",
    response: {
      description: "All endpoints",
      schema: z.object({ endpoints: z.array(endpointStatsSchema) }),
    },
  }, async ({ c }) => c.json({ endpoints: (await freshStats(db, c)).endpoints }));
  serve(app, api, {
    method: "get",
    path: "/whoami",
    scope: "token",
    summary: "The token's name and scopes, and what admin routes can do here",
    response: {
      description: "The caller",
      schema: z.object({
        name: z.string(),
        scopes: z.array(z.enum(SCOPES)),
        admin: z.object({
          canAdd: z.boolean(),
          canRemove: z.boolean(),
          isolationReach: z.enum(["all", "process"]),
        }).optional(),
      }),
      example: { name: "dashboard", scopes: ["stats"] },
    },
  }, ({ c, caller: { name, scopes } }) => {
    const body: TokenIdentity = {
      name,
      scopes,
      ...scopes.includes("admin") && { admin: adminAbilities(api) },
    };
    return c.json(body);
  });
}

function adminAbilities({ db, options }: HttpApi): AdminAbilities {
  return {
    canAdd: keepsEndpoints(db) && options.connect !== undefined,
    canRemove: keepsEndpoints(db),
    isolationReach: broadcastsCommands(db) ? "all" : "process",
  };
}
