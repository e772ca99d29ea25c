/** The HTTP API in a Worker whose connections are in a Durable Object. */

import { DurableObject } from "cloudflare:workers";
import {
  type OnCloudflare,
  onCloudflare,
  type PoolClass,
  pooled,
  type PoolNamespace,
} from "../../../adapters/integrations/cloudflare/mod.ts";
import { holdfastApp } from "../../../adapters/apps/http/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import type { Context } from "hono";

interface Env {
  readonly DATABASE_URL: string;
  readonly HoldfastPool: PoolNamespace;
}

const holdfast: OnCloudflare<Env> = onCloudflare((env) => ({
  endpoints: [{
    id: "main",
    connector: pooled(postgres(env.DATABASE_URL), { by: env.HoldfastPool }),
  }],
}));
const Pool: PoolClass<Env, DurableObject<Env>> = holdfast.pool(DurableObject<Env>);

export class HoldfastPool extends Pool {}

const worker: { fetch(request: Request, env: Env, ctx: Context["executionCtx"]): unknown } = {
  fetch: (request, env, ctx) =>
    holdfastApp(holdfast(env), { authorize: () => ({ name: "a", scopes: ["write"] }) }).fetch(
      request,
      env,
      ctx,
    ),
};
export default worker;
