/**
 * The state and the Hono types that all routes share.
 *
 * @module
 */

import type { OpenAPIHono } from "@hono/zod-openapi";
import type { Context } from "hono";
import type { Holdfast } from "../../../mod.ts";
import type { Isolate } from "./session-reset/isolate.ts";
import type { Caller } from "./access/scope.ts";
import type { EventHub } from "./events/hub.ts";
import type { BodyMemory } from "./limits/body-memory.ts";
import type { RateLimit } from "./limits/rate-limit.ts";
import type { HttpApiLimits } from "./limits/table.ts";
import type { HttpApiOptions } from "./options.ts";
import type { ArrayCatalog } from "../../shared/api-format/array-types.ts";

/** The state of one instance of the HTTP API. */
export interface HttpApi {
  readonly db: Holdfast;
  readonly options: HttpApiOptions;
  readonly limits: HttpApiLimits;
  readonly hub: EventHub;
  readonly rateLimit: RateLimit;
  readonly bodyMemory: BodyMemory;
  readonly isolate: Isolate;
  readonly catalog: ArrayCatalog;
  /** Receives internal errors, whose details are hidden from callers. */
  readonly report: (error: unknown) => void;
}

/** The Hono variables of a request. */
export interface RouteEnv {
  readonly Variables: { caller: Caller };
}

/** The Hono app on which the routes are registered. */
export type RouteApp = OpenAPIHono<RouteEnv>;

/** The Hono context of one request. */
export type RouteContext = Context<RouteEnv>;
