/** A Worker with `holdfast/pg` over a pool object. */

import { DurableObject, env } from "cloudflare:workers";
import {
  pooled,
  type PooledOptions,
  poolObject,
} from "../../../adapters/integrations/cloudflare/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";

const { URL, Pools: by } = env as { URL: string; Pools: PooledOptions["by"] };
const db = connect(pooled(postgres(URL), { by, endpoint: "shop" }));
const pool = new Pool(db);

export const Pools: unknown = poolObject(db, DurableObject);

export default {
  fetch: async (): Promise<Response> =>
    Response.json(
      (await pool.query("select setting as jit from pg_settings where name = 'jit'")).rows,
    ),
};
