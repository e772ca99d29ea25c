/**
 * Liveness and readiness routes, for orchestrators and load balancers.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import { checkHealth } from "../../../../src/check-health.ts";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { sharingSchema } from "../schemas/stats.ts";
import { serve } from "../serve.ts";
import { contextOf } from "../session-of.ts";

const readySchema = z.object({
  status: z.enum(["ready", "not ready"]),
  primary: z.boolean(),
  available: z.int(),
  endpoints: z.int(),
  sharing: sharingSchema.optional(),
  reason: z.string().optional().openapi({ description: "Why it is not ready" }),
  loginError: z.string().optional().openapi({ description: "The code of a refused login" }),
}).openapi("Readiness");

/** The route may be public, and the server's own message names the role, the database and the client's address. */
const LOGIN_ERRORS: Readonly<Record<string, string>> = {
  "28P01": "the password is wrong, or the role does not exist",
  "28000": "the role does not exist or may not log in, or pg_hba.conf rejects it",
  "3D000": "the database does not exist",
  "42501": "the role may not connect to the database",
  "53300": "there are too many connections",
};

function reasonOf(loginError: string | undefined): string {
  if (loginError === undefined) return "No primary is available";
  const why = LOGIN_ERRORS[loginError] ?? "check the credentials, TLS and the connection limits";
  return `The login failed (${loginError}): ${why}`;
}

/** Adds `GET /health` and `GET /ready`. */
export function addHealth(app: RouteApp, api: HttpApi): void {
  const { db, options } = api;
  const scope = options.health === "everybody" ? "nothing" : "stats";
  serve(app, api, {
    method: "get",
    path: "/health",
    scope,
    summary: "Whether the process is running",
    response: {
      description: "The process is running",
      schema: z.object({ status: z.literal("ok") }),
      example: { status: "ok" },
    },
  }, ({ c }) => c.json({ status: "ok" }));
  serve(app, api, {
    method: "get",
    path: "/ready",
    scope,
    summary: "Whether there is a primary, and how many endpoints are available",
    response: {
      description: "A primary is available",
      schema: readySchema,
      example: { status: "ready", primary: true, available: 3, endpoints: 3 },
    },
    refusals: [503],
  }, async ({ c }) => {
    const { ctx } = contextOf(c);
    const canServe = await checkHealth(db, "readiness", (work) => ctx?.waitUntil(work));
    // Workers run no timers between requests.
    ctx?.waitUntil(db.tick());
    const { endpoints, total, disputed, sharing } = db.stats();
    const primaries = endpoints.filter(({ role }) => role === "primary");
    const primary = canServe && primaries.length > 0 && !disputed;
    const counts = {
      primary,
      available: total.available,
      endpoints: total.endpoints,
      sharing: sharing && { state: sharing.state, ageMs: sharing.ageMs },
    };
    if (primary) return c.json({ status: "ready", ...counts });
    const likely = primaries.length > 0
      ? primaries
      : endpoints.filter(({ role }) => role === "unknown");
    const loginError = likely.find((one) => one.loginError)?.loginError;
    const reason = disputed
      ? "Writes are refused: several servers claim to be the primary"
      : reasonOf(loginError);
    return c.json({ status: "not ready", ...counts, reason, loginError }, 503);
  });
}
