/**
 * Serves the OpenAPI document of the HTTP API.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { serve } from "../serve.ts";

/** Adds `GET /openapi.json`, which describes all registered routes. */
export function addDocument(app: RouteApp, api: HttpApi): void {
  app.openAPIRegistry.registerComponent("securitySchemes", "token", {
    type: "http",
    scheme: "bearer",
    description: "A token for this HTTP API. Possible scopes: `stats`, `read`, `write`, `admin`.",
  });
  serve(app, api, {
    method: "get",
    path: "/openapi.json",
    scope: "nothing",
    summary: "This document",
    response: {
      description: "OpenAPI 3.1",
      schema: z.looseObject({ openapi: z.string() }),
      example: { openapi: "3.1.0" },
    },
  }, ({ c }) => c.json(documentOf(app)));
}

function documentOf(app: RouteApp): object {
  return app.getOpenAPI31Document({
    openapi: "3.1.0",
    info: {
      title: "holdfast",
      version: "1",
      description: "A database over HTTP: statements, statistics and operator commands.",
    },
    // A relative URL, so that the document is correct at any mount path.
    servers: [{ url: "." }],
  });
}
