/** A day of the application of docs/workers.md, and its use of the free plans. */

import { watchdog } from "../../../../adapters/integrations/cloudflare/for-client.ts";
import { type Holdfast, sessionPerRequest } from "../../../../mod.ts";
import { Deployment, REGIONS } from "./deployment.ts";
import { type StoreName, STORES } from "./stores.ts";
import { Invocation, type Usage, World } from "./world.ts";

const HOUR_MS = 3_600_000;
const CRON_MS = 300_000;

export type Quota = Exclude<keyof Usage, "storeRequests">;

/** What the free plans allow in a day. A month has 30 days. */
const FREE_PER_DAY: Readonly<Record<Quota, number>> = {
  // developers.cloudflare.com/hyperdrive/platform/pricing
  statements: 100_000,
  // developers.cloudflare.com/durable-objects/platform/pricing
  objectRequests: 100_000,
  objectRows: 100_000,
  objectGbSeconds: 13_000,
  // developers.cloudflare.com/kv/platform/limits
  kvReads: 100_000,
  kvWrites: 1_000,
  // upstash.com/pricing/redis
  redisCommands: 500_000 / 30,
  // deno.com/deploy/pricing
  denoReadUnits: 450_000 / 30,
  denoWriteUnits: 300_000 / 30,
};

interface Traffic {
  readonly platform: "workers" | "processes";
  /** Whether each request has a new client. */
  readonly isFresh: boolean;
  readonly everyMs: number;
}

const TRAFFIC: Readonly<Record<Day["clients"], Traffic>> = {
  "fresh": { platform: "workers", isFresh: true, everyMs: 30_000 },
  "warm": { platform: "workers", isFresh: false, everyMs: 30_000 },
  "busy": { platform: "workers", isFresh: false, everyMs: 1_000 },
  "failover": { platform: "workers", isFresh: false, everyMs: 30_000 },
  "fresh-process": { platform: "processes", isFresh: true, everyMs: 30_000 },
  "process": { platform: "processes", isFresh: false, everyMs: 30_000 },
  "idle": { platform: "processes", isFresh: false, everyMs: Infinity },
};

export interface Day {
  /** `failover`: a warm isolate with automatic failover, which needs direct connections and gets two replicas. */
  readonly clients: "fresh" | "warm" | "busy" | "failover" | "fresh-process" | "process" | "idle";
  readonly store: StoreName;
  readonly replica: "healthy" | "frozen" | "refusing";
}

function days(kinds: readonly Day["clients"][], stores: readonly StoreName[]): Day[] {
  const conditions = ["healthy", "frozen", "refusing"] as const;
  return kinds.flatMap((clients) =>
    stores.flatMap((store) => conditions.map((replica) => ({ clients, store, replica })))
  );
}

/** The days that may use a quarter of each quota. */
export const APPLICATION_DAYS: readonly Day[] = days(["fresh", "warm"], STORES);
export const OTHER_DAYS: readonly Day[] = [
  ...days(["fresh-process", "process", "idle"], ["none", "redis", "deno-kv"]),
  ...days(["busy"], ["object", "kv", "redis"]),
  ...days(["failover"], ["object"]),
];

export interface DayResult {
  readonly failed: number;
  /** The quotas that were used at all. A run of less than 24 hours is continued at the rate of its second half. */
  readonly used: readonly { quota: Quota; count: number; ratio: number }[];
}

export async function playDay(day: Day, hours: number, seed: number): Promise<DayResult> {
  const { platform, isFresh, everyMs } = TRAFFIC[day.clients];
  using world = new World(seed, platform);
  const deployment = deploy(world, day);
  const warm = isFresh ? undefined : deployment.client();
  const region = (): number => isFresh ? Math.floor(world.random() * REGIONS) : 0;
  const visitor = new Visitor();
  const longLived = new Invocation(0);
  const endMs = hours * HOUR_MS;

  function request(): void {
    const db = warm ?? deployment.client();
    if (platform === "workers") world.invoke(region(), (ctx) => visitor.visit(db, ctx));
    else if (isFresh) world.invoke(region(), () => visitor.visit(db).then(() => db.close()));
    else void world.within(longLived, () => visitor.visit(db));
  }

  // The jitter keeps the requests out of step with holdfast's own intervals.
  const jitterMs = Math.min(everyMs / 3, 10_000);
  world.every(everyMs, 0, endMs, () => {
    world.agenda.after(Math.floor(world.random() * jitterMs), request);
  });
  if (platform === "workers") {
    world.every(CRON_MS, 20_000, endMs, () => {
      const db = warm ?? deployment.client();
      const scheduled = sessionPerRequest<unknown[]>(db, watchdog(db));
      world.invoke(region(), (ctx) => scheduled({}, {}, ctx));
    });
  }
  await world.runUntil(endMs / 2);
  const atHalf = structuredClone(world.usage);
  await world.runUntil(endMs);
  const used = (Object.keys(FREE_PER_DAY) as Quota[]).map((quota) => {
    const perHour = (world.usage[quota] - atHalf[quota]) / (hours / 2);
    const count = world.usage[quota] + perHour * (24 - hours);
    return { quota, count, ratio: count / FREE_PER_DAY[quota] };
  });
  return { failed: visitor.failed, used: used.filter(({ count }) => count > 0) };
}

function deploy(world: World, { clients, store, replica }: Day): Deployment {
  const options = { recovery: { failover: "automatic", synchronous: 1 } } as const;
  // Only a client with a sink claims alerts in the store.
  const alerts = TRAFFIC[clients].platform === "workers" && store !== "none"
    ? { deliver: () => {} }
    : {};
  const deployment = new Deployment(
    world,
    clients === "failover" ? { store, replicas: 2, hyperdrive: false, options } : {
      store,
      replicas: 1,
      hyperdrive: TRAFFIC[clients].platform === "workers",
      options: { alerts },
    },
  );
  if (replica === "frozen") deployment.replica.condition = "silent";
  if (replica === "refusing") deployment.replica.die();
  return deployment;
}

/** Every tenth request writes, and the request after it carries the bookmark. */
class Visitor {
  failed = 0;
  #requests = 0;
  #cookie = "";

  async visit(db: Holdfast, ctx?: Invocation): Promise<void> {
    const writes = ++this.#requests % 10 === 0;
    const fetch = sessionPerRequest<unknown[], Promise<Response>>(db, async () => {
      await db.query(writes ? "insert into notes (text) values ('a')" : "select * from notes");
      return new Response();
    }, { bookmark: "cookie" });
    const request = new Request("https://notes.example/", { headers: { cookie: this.#cookie } });
    try {
      const { headers } = await fetch(request, {}, ctx);
      this.#cookie = headers.get("set-cookie")?.split(";")[0] ?? "";
    } catch {
      this.failed++;
    }
  }
}
