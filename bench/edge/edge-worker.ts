/**
 * The Worker of the `edge` benchmark. It serves `/select` and `/transaction`; `?by=` selects the connector or driver.
 *
 * @module
 */

import { DurableObject } from "cloudflare:workers";
import {
  type OnCloudflare,
  onCloudflare,
  type PoolClass,
  pooled,
  type PoolNamespace,
} from "../../adapters/integrations/cloudflare/mod.ts";
import type { PoolStub } from "../../adapters/integrations/cloudflare/pool/namespace.ts";
import { neon, type NeonOptions } from "../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import type { Connector } from "../../src/ports/connector.ts";
import { type AccountRow, checkBalance, randomKey, TEXT } from "../accounts.ts";
import { BARE_DRIVERS, UPDATE } from "./bare-drivers.ts";

interface Env {
  readonly NEAR_URL: string;
  readonly FAR_URL: string;
  readonly NEON: NeonOptions;
  readonly ROUND_TRIP_MS: number;
  readonly HoldfastPool: PoolNamespace;
}

type ConnectorOf = (env: Env) => Connector;

const CONNECTORS: Readonly<Record<string, ConnectorOf>> = {
  own: ({ FAR_URL }) => postgres(FAR_URL),
  pool: ({ NEAR_URL, HoldfastPool, ROUND_TRIP_MS }) => {
    return pooled(postgres(NEAR_URL), { by: distant(HoldfastPool, ROUND_TRIP_MS) });
  },
  neon: ({ NEON }) => neon(NEON),
};

function clientOver(connectorOf: ConnectorOf): OnCloudflare<Env> {
  return onCloudflare((env) => ({
    endpoints: [{ id: "main", role: "primary", connector: connectorOf(env) }],
    alerts: false,
  }));
}

const clients: Readonly<Record<string, OnCloudflare<Env>>> = Object.fromEntries(
  Object.entries(CONNECTORS).map(([name, connectorOf]) => [name, clientOver(connectorOf)]),
);

/**
 * Adds a round trip to calls of the local Durable Object, to simulate an object that runs near the distant database.
 */
function distant(namespace: PoolNamespace, roundTripMs: number): PoolNamespace {
  const delayed = async <T>(send: () => Promise<T>): Promise<T> => {
    await new Promise((resolve) => setTimeout(resolve, roundTripMs));
    return await send();
  };
  return {
    getByName: (name, options): PoolStub => {
      const stub = namespace.getByName(name, options) as PoolStub; // an RPC stub has every method
      return {
        // No delay for `open`: RPC promise pipelining sends the first query without waiting for its result.
        open: (endpoint, lifeline) => {
          const lease = stub.open(endpoint, lifeline);
          return {
            run: (text, params, prepare) => delayed(() => lease.run(text, params, prepare)),
            runRaw: (text, params, prepare) => delayed(() => lease.runRaw(text, params, prepare)),
            runWithSettings: (...call) => delayed(() => lease.runWithSettings(...call)),
            promote: () => lease.promote(),
            cut: () => lease.cut(),
            [Symbol.dispose]: () => lease[Symbol.dispose](),
          };
        },
        look: (endpoint, what) => delayed(() => stub.look(endpoint, what)),
        stats: (endpoint) => delayed(() => stub.stats(endpoint)),
      };
    },
  };
}

const Pool: PoolClass<Env, DurableObject> = onCloudflare<Env>((env) => ({
  endpoints: [{
    id: "main",
    connector: pooled(postgres(env.NEAR_URL), { by: env.HoldfastPool }),
  }],
})).pool(DurableObject);

export class HoldfastPool extends Pool {}

export default {
  async fetch(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url);
    const by = searchParams.get("by") ?? "";
    const aid = randomKey();
    const bare = BARE_DRIVERS[by];
    if (bare !== undefined) {
      await bare({ url: env.FAR_URL, aid, isTransaction: pathname !== "/select" }, ctx);
      return new Response("done");
    }
    const holdfast = clients[by];
    if (holdfast === undefined) return new Response("No such way", { status: 404 });
    const db = holdfast(env).session({ ctx });
    if (pathname === "/select") {
      const { rows: [row] } = await db.query<AccountRow>(TEXT, [aid]);
      checkBalance(aid, row?.abalance);
      return new Response("selected");
    }
    await db.transaction(async (tx) => {
      const { rows: [row] } = await tx.query<AccountRow>(`${TEXT} for update`, [aid]);
      checkBalance(aid, row?.abalance);
      await tx.query(UPDATE, [aid, row?.abalance]);
    });
    return new Response("committed");
  },
};
