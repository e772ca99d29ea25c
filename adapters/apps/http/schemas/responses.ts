/**
 * Describes each route's responses for the OpenAPI document.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import { problemBodySchema } from "./problem.ts";
import type { RouteDefinition } from "../route-definition.ts";

/** The description of each error status. */
const STATUS_DESCRIPTIONS: Readonly<Record<number, string>> = {
  400: "The request or its statement is invalid",
  401: "The token is missing or unknown",
  403: "The token may not do this, or the statement is not allowed",
  404: "There is no such endpoint",
  408: "The body did not arrive in time",
  409: "A conflict: run the whole transaction again, or check the present state",
  413: "The body or the result is too large",
  429: "Too many requests: retry after `Retry-After`",
  500: "An internal error, or a write with an unknown outcome (`executed`)",
  501: "The HTTP API is not configured for this action",
  503: "The database or the shared store is unavailable; nothing ran",
  504: "The request timed out",
};

/** Returns all responses of a route, by HTTP status. */
export function responsesOf<B>(route: RouteDefinition<B>): Record<number, ResponseConfig> {
  const { response, scope, body, refusals = [] } = route;
  const statuses = [
    ...(scope === "nothing" ? [] : [401, 403]),
    ...(body === undefined ? [] : [400, 408, 413]),
    ...refusals,
    429,
    500,
  ];
  const responses: Record<number, ResponseConfig> = {};
  for (const status of statuses) {
    responses[status] = {
      description: STATUS_DESCRIPTIONS[status] ?? "",
      content: { "application/json": { schema: problemBodySchema } },
    };
  }
  const { status = 200, description, type = "application/json", schema = z.string() } = response;
  const content = {
    [type]: { schema, ...(response.example === undefined ? {} : { example: response.example }) },
  };
  return { ...responses, [status]: { description, content } };
}

/** An OpenAPI response object. */
export interface ResponseConfig {
  readonly description: string;
  readonly content: Record<string, { readonly schema: z.ZodType; readonly example?: unknown }>;
}
