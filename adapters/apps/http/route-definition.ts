/**
 * The definition of a route, from which both its handler and its OpenAPI description are built.
 *
 * @module
 */

import type { z } from "@hono/zod-openapi";
import type { Scope } from "./access/scope.ts";

/** The definition of a route. */
export interface RouteDefinition<B> {
  readonly method: "get" | "post" | "delete";
  /** The path in OpenAPI syntax, such as `"/endpoints/{id}"`. */
  readonly path: string;
  /** The required scope. `"token"` accepts any authenticated caller, and `"nothing"` makes the route public. */
  readonly scope: Scope | "token" | "nothing";
  /** Extracts the token from a request that has no bearer token. */
  readonly tokenIn?: (headers: Headers) => string | undefined;
  readonly summary: string;
  readonly description?: string;
  readonly body?: z.ZodType<B>;
  readonly params?: z.ZodObject;
  readonly query?: z.ZodObject;
  readonly response: RouteResponse;
  /** The route's error statuses, in addition to the common ones. */
  readonly refusals?: readonly number[];
}

/** Describes a route's successful response. */
export interface RouteResponse {
  /** The HTTP status. @default {200} */
  readonly status?: number;
  readonly description: string;
  /** The content type. @default {"application/json"} */
  readonly type?: string;
  /** The schema of the body. @default {z.string()} */
  readonly schema?: z.ZodType;
  readonly example?: unknown;
}
