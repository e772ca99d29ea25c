/** Serves the tenants in a Worker: directly, or through a pool object with `?pooled`. */

import { DurableObject, env } from "cloudflare:workers";
import {
  onCloudflare,
  type PoolClass,
  pooled,
  type PoolNamespace,
} from "../../../adapters/integrations/cloudflare/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { tenantApp } from "../tenants/tenant-app.ts";

type Env = { readonly HoldfastPool: PoolNamespace };

const url = String(env["DATABASE_URL"]);
const direct = tenantApp(connect(url, { requireTenant: [] }));
const holdfast = onCloudflare<Env>(({ HoldfastPool: by }) => ({
  endpoints: [{ id: "main", connector: pooled(postgres(url), { by, connections: 2 }) }],
  requireTenant: [],
}));
const Pools: PoolClass<Env, DurableObject> = holdfast.pool(DurableObject);

export class HoldfastPool extends Pools {}

export default {
  fetch(request: Request, own: Env): Promise<Response> {
    return (request.url.endsWith("?pooled") ? tenantApp(holdfast(own)) : direct)(request);
  },
};
