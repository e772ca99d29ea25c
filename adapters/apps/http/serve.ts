/**
 * Registers a route with its authorization and body validation. The same definition goes into the OpenAPI document, so
 * every route is documented.
 *
 * @module
 */

import type { z } from "@hono/zod-openapi";
import type { Caller } from "./access/scope.ts";
import { admit } from "./access/admit.ts";
import type { HttpApi, RouteApp, RouteContext } from "./http-api.ts";
import { readJson } from "./limits/body.ts";
import { BodyReservation } from "./limits/body-memory.ts";
import type { Slot } from "./limits/concurrency.ts";
import { isNodeServerRequest } from "./node-server.ts";
import { Refusal } from "./refusal.ts";
import { responsesOf } from "./schemas/responses.ts";
import type { RouteDefinition } from "./route-definition.ts";

/** The authorized and validated request that a handler receives. */
export interface RouteRequest<B> {
  readonly c: RouteContext;
  readonly caller: Caller;
  readonly body: B;
  /**
   * The request's slot in the limit on concurrent requests, if the route runs statements. The slot is released when the
   * handler returns.
   */
  readonly slot: Slot | undefined;
  /** The memory of `body`. It is released when the handler returns, so work that uses the body later has to retain it. */
  readonly reservation: BodyReservation;
}

/** The caller of a public route. */
const ANONYMOUS: Caller = { name: "anybody", scopes: [] };

/** Adds a route to the app and to its OpenAPI document. */
export function serve<B = undefined>(
  app: RouteApp,
  api: HttpApi,
  route: RouteDefinition<B>,
  handle: (call: RouteRequest<B>) => Response | Promise<Response>,
): void {
  const { method, path, scope, summary, description, body, params, query } = route;
  app.openAPIRegistry.registerPath({
    method,
    path,
    operationId: operationIdOf(method, path),
    summary,
    ...(description && { description }),
    security: scope === "nothing" ? [] : [{ token: scope === "token" ? [] : [scope] }],
    request: {
      ...(params && { params }),
      ...(query && { query }),
      ...(body && {
        body: {
          required: !body.safeParse({}).success,
          content: { "application/json": { schema: body } },
        },
      }),
    },
    responses: responsesOf(route),
  });
  app.on(method, path.replaceAll(/\{(.+?)\}/g, ":$1"), async (c) => {
    const caller = scope === "nothing" ? ANONYMOUS : await admit(api, c, scope, route.tokenIn);
    // Only routes that run statements need a slot, so operators can still reach an overloaded HTTP API.
    const runsStatements = scope === "read" || scope === "write";
    const slot = runsStatements ? api.rateLimit.acquireRequestSlot(Date.now()) : undefined;
    const reservation = new BodyReservation(api.bodyMemory);
    try {
      const given = body === undefined
        ? undefined
        : checked(body, await readJson(c.req.raw, api.limits, reservation, isNodeServerRequest(c)));
      return await handle({ c, caller, body: given as B, slot, reservation });
    } finally {
      slot?.release();
      reservation.release();
    }
  });
}

/** Validates input against a schema. Throws a `Refusal` that lists every problem. */
export function checked<T>(schema: z.ZodType<T>, given: unknown): T {
  refuseManyFields(given);
  const { success, data, error } = schema.safeParse(given ?? {});
  if (success) return data;
  const problems = error.issues.map(({ path, message }) => ({ path: path.join("."), message }));
  const first = problems[0];
  const where = first === undefined || first.path === "" ? "" : ` at ${first.path}`;
  throw new Refusal("MALFORMED", `The request is invalid${where}: ${first?.message}`, {
    problems,
  });
}

/**
 * The most fields and list items outside `params` (our choice). A batch of 1,000 statements has up to 4,000. zod makes a
 * record of some 500 bytes for each invalid one, and has no limit on their number.
 */
const MAX_FIELDS = 10_000;

function refuseManyFields(given: unknown): void {
  const values = [given];
  for (const value of values) {
    if (typeof value !== "object" || value === null) continue;
    const keys = Array.isArray(value) ? value.keys() : Object.keys(value);
    for (const key of keys) {
      if (key === "params" || values.push(value[key as keyof object]) <= MAX_FIELDS) continue;
      const message =
        `The body has more than ${MAX_FIELDS} fields and list items outside "params": send fewer statements or options`;
      throw new Refusal("MALFORMED", message);
    }
  }
}

/** The method name in generated clients: `"post"`, `"/endpoints/{id}/isolate"` → `"postEndpointsIdIsolate"`. */
function operationIdOf(method: string, path: string): string {
  const words = path.split(/[^a-zA-Z]+/).filter((word) => word !== "");
  return method + words.map((word) => word[0]?.toUpperCase() + word.slice(1)).join("");
}
