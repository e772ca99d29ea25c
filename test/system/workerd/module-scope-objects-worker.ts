/** A Worker whose client, store, pool objects and watchdog are all made at module scope. */

import { DurableObject, env as bindings } from "cloudflare:workers";
import {
  coordinator,
  type CoordinatorClass,
  type CoordinatorNamespace,
  durableObject,
  type KvNamespace,
  type PoolClass,
  pooled,
  type PoolNamespace,
  poolObject,
  watchdog,
  workersKv,
} from "../../../adapters/integrations/cloudflare/mod.ts";
import {
  connect,
  type HyperdriveBinding,
  postgres,
} from "../../../adapters/connectors/postgres/mod.ts";

const env = bindings as unknown as {
  readonly FIRST: HyperdriveBinding;
  readonly SECOND: string;
  readonly KV: KvNamespace;
  readonly Coordinator: CoordinatorNamespace;
  readonly HoldfastPool: PoolNamespace;
};

const store = durableObject(env.Coordinator, { bootstrap: workersKv(env.KV) });
const replica = pooled(postgres(env.SECOND), { by: env.HoldfastPool, endpoint: "second" });
const db = connect([postgres(env.FIRST, { cached: false }), replica], { store });

const Coordinates: CoordinatorClass<object, DurableObject> = coordinator(db, DurableObject);
const Pools: PoolClass<object, DurableObject> = poolObject(db, DurableObject);

export class Coordinator extends Coordinates {
  wakes = 0;
  override wake(): ReturnType<InstanceType<typeof Coordinates>["wake"]> {
    this.wakes++;
    return super.wake();
  }
  timesWoken(): number {
    return this.wakes;
  }
}
export class HoldfastPool extends Pools {}

const deeds: Record<string, (ctx: ExecutionContext) => unknown> = {
  "/write": async () => (await db.query("insert into note default values")).servedBy,
  "/read": async () => {
    const options = { readPreference: "secondaryPreferred" } as const;
    return (await db.query("select count(*) from note", [], options)).servedBy;
  },
  "/roles": async () => (await store.snapshot()).endpoints.map(({ id, role }) => [id, role?.role]),
  "/isolate": async () => void await store.command({ type: "isolate", endpoint: "db2" }),
  "/wakes": () => (env.Coordinator.getByName("holdfast") as Coordinator).timesWoken(),
  "/session": (ctx) => watchdog(db.session({ ctx }) as never),
};

const scheduled: () => Promise<void> = watchdog(db);

export default {
  async fetch(request: Request, _: unknown, ctx: ExecutionContext): Promise<Response> {
    try {
      return Response.json({ value: await deeds[new URL(request.url).pathname]?.(ctx) });
    } catch (error) {
      return Response.json({ error: String(error) });
    }
  },
  scheduled: scheduled as () => Promise<void>,
};
