/**
 * Assembles the HTTP API from its middleware and routes.
 *
 * @module
 */

import { OpenAPIHono } from "@hono/zod-openapi";
import type { Hono } from "hono";
import { cors } from "hono/cors";
import type { Holdfast } from "../../../mod.ts";
import type { HttpApi, RouteEnv } from "./http-api.ts";
import { BOOKMARK_HEADER } from "../../integrations/requests/bookmark-carrier.ts";
import { safeHeaders } from "./access/headers.ts";
import { checkOptions } from "./check-options.ts";
import { EventHub } from "./events/hub.ts";
import { BodyMemory } from "./limits/body-memory.ts";
import { RateLimit } from "./limits/rate-limit.ts";
import { resolveLimits } from "./limits/table.ts";
import type { HttpApiOptions } from "./options.ts";
import { printableError } from "./printable-error.ts";
import { Refusal, toProblem } from "./refusal.ts";
import { createIsolate } from "./session-reset/isolate.ts";
import { addDashboard } from "./routes/dashboard.ts";
import { addDocument } from "./routes/openapi.ts";
import { addEndpoints } from "./routes/endpoints.ts";
import { addEvents } from "./routes/events.ts";
import { addFailover } from "./routes/failover.ts";
import { addDrain } from "./routes/drain.ts";
import { addHealth } from "./routes/health.ts";
import { addStatistics } from "./routes/statistics.ts";
import { addStatements } from "./routes/statements.ts";
import { addTransaction } from "./routes/transaction.ts";
import { addSql } from "./sql/route.ts";
import { ArrayCatalog } from "../../shared/api-format/array-types.ts";

/**
 * Creates the HTTP API for a client, as a Hono app. Mount it with `app.route("/db", holdfastApp(db, …))`, or serve it
 * directly. Statements, statistics and commands require authentication. `GET /openapi.json` describes the routes.
 *
 * @throws an `OptionError` that lists every wrong option
 */
export function holdfastApp(db: Holdfast, options: HttpApiOptions): Hono {
  checkOptions(options);
  const limits = resolveLimits(options.limits);
  const { report = toConsole } = options;
  const api: HttpApi = {
    db,
    options,
    limits,
    hub: new EventHub(db),
    rateLimit: new RateLimit(limits),
    bodyMemory: new BodyMemory(limits.maxBodyMemoryBytes),
    isolate: createIsolate(),
    catalog: new ArrayCatalog(),
    report,
  };
  const app = new OpenAPIHono<RouteEnv>();
  const { origins = [] } = options;
  if (origins.length > 0) {
    app.use(cors({ origin: [...origins], exposeHeaders: ["Retry-After", BOOKMARK_HEADER] }));
  }
  app.use(safeHeaders());
  addHealth(app, api);
  addStatistics(app, api);
  addEvents(app, api);
  addStatements(app, api);
  addTransaction(app, api);
  addSql(app, api);
  addEndpoints(app, api);
  addDrain(app, api);
  addFailover(app, api);
  addDashboard(app, api);
  addDocument(app, api);
  app.onError((error, c) => {
    const response = errorResponse(error, report);
    // Keeps the headers that the route has set, such as the bookmark.
    return c.newResponse(response.body, response);
  });
  app.notFound(() => errorResponse(new Refusal("NOT_FOUND", "There is no such route"), report));
  return app as unknown as Hono;
}

/** Builds the JSON response for an error, and passes internal errors to `report`. */
function errorResponse(error: unknown, report: (error: unknown) => void): Response {
  const { status, problem } = toProblem(error);
  if (problem.code === "INTERNAL") report(error);
  const headers = new Headers({ "Content-Type": "application/json" });
  if (problem.retryAfterMs !== undefined) {
    headers.set("Retry-After", String(Math.ceil(problem.retryAfterMs / 1_000)));
  }
  if (status === 401) headers.set("WWW-Authenticate", "Bearer");
  return new Response(JSON.stringify({ error: problem }), { status, headers });
}

function toConsole(error: unknown): void {
  const log: Pick<Console, "error"> = console;
  log.error(printableError(error));
}
