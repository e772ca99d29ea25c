/** Serves both applications of `apps.ts`, at `/holdfast/query` and `/bare/query`, with a connection per request. */

import postgresJs, { type Sql } from "postgres-4";
import { type OnCloudflare, onCloudflare } from "../../adapters/integrations/cloudflare/mod.ts";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { bareApp, edgeApp } from "./apps.ts";

interface Env {
  readonly DATABASE_URL: string;
}

const holdfast: OnCloudflare<Env> = onCloudflare((env) => ({
  endpoints: [{ id: "main", role: "primary", connector: postgres(env.DATABASE_URL) }],
  alerts: false,
}));
let edge: ReturnType<typeof edgeApp> | undefined;

export default {
  async fetch(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
    const [, way, path] = new URL(request.url).pathname.split("/");
    // Hono's `ExecutionContext` type requires members that Hono does not use.
    const context = ctx as never;
    const inner = new Request(`http://place/${path}`, request);
    if (way === "holdfast") {
      edge ??= edgeApp(holdfast(env));
      return await edge.fetch(inner, env, context);
    }
    const open = (): Sql => postgresJs(env.DATABASE_URL, { max: 1, fetch_types: false });
    const bare = bareApp(open, (sql) => ctx.waitUntil(sql.end({ timeout: 1 })));
    return await bare.fetch(inner, env, context);
  },
};
