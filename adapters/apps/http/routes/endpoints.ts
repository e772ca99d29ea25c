/**
 * The routes with which operators add and remove endpoints (database servers), take them out of rotation (`isolate`)
 * and put them back (`release`).
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import type { EndpointOptions, EndpointStats, Holdfast, Stats } from "../../../../mod.ts";
import { withAudit } from "../access/audit.ts";
import type { HttpApi, RouteApp } from "../http-api.ts";
import type { AdminAction } from "../events/audit.ts";
import { checkedStats } from "../fresh-health.ts";
import { Refusal } from "../refusal.ts";
import { exact } from "../schemas/exact.ts";
import type { RouteResponse } from "../route-definition.ts";
import { endpointStatsSchema } from "../schemas/stats.ts";
import { serve } from "../serve.ts";

/** The schema of the path parameter `id`, an endpoint's id. */
export const idSchema: z.ZodObject = z.object({ id: z.string() });
const response = {
  description: "The endpoint's current state",
  schema: z.object({ endpoint: endpointStatsSchema }),
};

/** The response of an operator command, which reaches other processes if they share a state store with this process. */
export const commandResponse: RouteResponse = {
  description: "The endpoint's new state, and the processes to which it applies",
  schema: z.object({
    endpoint: endpointStatsSchema,
    reach: z.enum(["all", "process"]).openapi({
      description: "all processes that share the store, or this process alone",
    }),
  }),
};

/** The body of `POST /endpoints`. */
export interface NewEndpointBody extends Omit<EndpointOptions, "connector" | "role"> {
  readonly url: string;
  readonly role?: "primary" | "replica";
  readonly readOnly?: boolean;
}

const newEndpointSchema: z.ZodType<NewEndpointBody> = exact<NewEndpointBody>(
  z.strictObject({
    // Ids are printed in logs and terminals, so control characters are refused.
    id: z.string().min(1).max(200).refine(
      (id) => !/\p{Cc}/u.test(id),
      "An id must not contain control characters",
    ),
    url: z.string().min(1),
    role: z.enum(["primary", "replica"]).optional(),
    weight: z.number().min(0).optional(),
    tags: z.record(z.string(), z.string()).optional(),
    readOnly: z.boolean().optional(),
    promotable: z.boolean().optional(),
    maxConnections: z.int().min(1).optional(),
  }).openapi("NewEndpointBody", {
    example: { id: "d", url: "postgres://app@db-d/shop", role: "replica" },
  }),
);

/** Adds `POST /endpoints`, `DELETE /endpoints/:id`, `POST /endpoints/:id/isolate` and `/release`. */
export function addEndpoints(app: RouteApp, api: HttpApi): void {
  const { db, options } = api;
  serve<NewEndpointBody>(app, api, {
    method: "post",
    path: "/endpoints",
    scope: "admin",
    summary: "Add an endpoint",
    description: "Applies to this process only, until it ends.",
    body: newEndpointSchema,
    response: { ...response, status: 201 },
    refusals: [409, 501],
  }, async ({ c, caller, body }) => {
    const endpoint = await withAudit(api, { caller, action: "add", target: body.id }, () => {
      const { connect } = options;
      if (connect === undefined) {
        throw new Refusal(
          "NOT_CONFIGURED",
          "Adding an endpoint needs options.connect",
        );
      }
      const { id, url, readOnly, role, ...more } = body;
      if (hasEndpoint(db, id)) throw new Refusal("USAGE", `There is an endpoint "${id}" already`);
      const declaredRole = readOnly === true ? "readOnly" : role;
      const connector = connect(url, { id });
      db.addEndpoint({
        ...more,
        id,
        connector,
        ...(declaredRole === undefined ? {} : { role: declaredRole }),
      });
      return requireEndpoint(db, id);
    });
    return c.json({ endpoint }, 201);
  });
  serve(app, api, {
    method: "delete",
    path: "/endpoints/{id}",
    scope: "admin",
    summary: "Remove an endpoint",
    description:
      "Applies to this process only, until it ends. The endpoint gets no new calls; running calls may finish.",
    params: idSchema,
    response: { ...response, description: "The endpoint's state before it was removed" },
    refusals: [404, 409],
  }, async ({ c, caller }) => {
    const target = c.req.param("id") ?? "";
    const endpoint = await withAudit(api, { caller, action: "remove", target }, async () => {
      const removed = requireEndpoint(db, target);
      await db.removeEndpoint(target);
      return removed;
    });
    return c.json({ endpoint });
  });
  addAction(app, api, "isolate", "Take an endpoint out of rotation until it is released");
  addAction(app, api, "release", "Put an isolated endpoint back into rotation");
}

function addAction(
  app: RouteApp,
  api: HttpApi,
  action: AdminAction & ("isolate" | "release"),
  summary: string,
): void {
  const { db } = api;
  serve(app, api, {
    method: "post",
    path: `/endpoints/{id}/${action}`,
    scope: "admin",
    summary,
    description:
      "Applies to all processes that share the store: to this one at once, to others with their next sync.",
    params: idSchema,
    response: commandResponse,
    refusals: [404, 409, 503],
  }, async ({ c, caller }) => {
    const target = c.req.param("id") ?? "";
    const done = await withAudit(api, { caller, action, target }, async () => {
      requireEndpoint(db, target);
      // It may have died while it got no calls.
      if (action === "release") await checkedStats(db, c, [target]);
      const { reach } = await db.command({ type: action, endpoint: target });
      return { endpoint: requireEndpoint(db, target), reach };
    });
    return c.json(done);
  });
}

function hasEndpoint(db: Holdfast, id: string): boolean {
  return db.stats().endpoints.some((endpoint) => endpoint.id === id);
}

/** Returns an endpoint's statistics. Throws a `Refusal` (404) if the id is unknown. */
export function requireEndpoint(db: Holdfast, id: string): EndpointStats {
  return endpointIn(db.stats(), id);
}

/** As `requireEndpoint`, in statistics that were read before. */
export function endpointIn({ endpoints }: Stats, id: string): EndpointStats {
  const endpoint = endpoints.find((each) => each.id === id);
  if (endpoint !== undefined) return endpoint;
  throw new Refusal("NOT_FOUND", `There is no endpoint "${id}"`);
}
