/** The HTTP API as a Worker, with a coordinator that runs automatic failover. */

import { DurableObject } from "cloudflare:workers";
import type { Hono } from "hono";
import {
  type CoordinatorClass,
  type CoordinatorNamespace,
  durableObject,
  type OnCloudflare,
  onCloudflare,
} from "../../../../../adapters/integrations/cloudflare/mod.ts";
import { holdfastApp } from "../../../../../adapters/apps/http/mod.ts";
import { holdfastOptions, type SqlServerConfig } from "./config.ts";

interface Env {
  readonly Coordinator: CoordinatorNamespace;
  readonly TERMS: SqlServerConfig;
}

const holdfast: OnCloudflare<Env> = onCloudflare(({ TERMS, Coordinator }) => ({
  ...holdfastOptions(TERMS),
  store: durableObject(Coordinator),
}));

const Coordinates: CoordinatorClass<Env, DurableObject> = holdfast.coordinator(DurableObject);

export class Coordinator extends Coordinates {}

let app: Hono | undefined;

export default {
  fetch(request: Request, env: Env, ctx: ExecutionContext): Response | Promise<Response> {
    app ??= holdfastApp(holdfast(env), env.TERMS.options);
    return app.fetch(request, env, ctx as never);
  },
};
