/** Two outages, of a replica and then of the primary, and what the operator learns of them. */

import { checkHealth } from "../../../../src/check-health.ts";
import type { Alert, Holdfast, Stats } from "../../../../mod.ts";
import { Deployment, REGIONS } from "./deployment.ts";
import type { StoreName } from "./stores.ts";
import { World } from "./world.ts";

export interface Outages {
  readonly store: StoreName;
  readonly fault: "refusing" | "silent";
  readonly everyMs: number;
  /** How long each outage lasts, and each pause. */
  readonly spanMs: number;
  readonly replicas?: number;
  readonly regions?: number;
  /** So many processes take the calls in turn. Absent: each call has a new client. */
  readonly longLived?: number;
}

export interface OperatorView {
  /** `at` counts from the start of the first outage. */
  readonly alerts: readonly (Alert & { readonly at: number })[];
  readonly warnings: readonly string[];
  /** What a new client shows two hours after the last call. */
  readonly stats: Stats | undefined;
}

export async function playOutages(plan: Outages, seed: number): Promise<OperatorView> {
  const { store, fault, everyMs, spanMs, replicas = 1, regions = REGIONS, longLived = 0 } = plan;
  const isProcess = longLived > 0 || store === "redis" || store === "deno-kv";
  using world = new World(seed, isProcess ? "processes" : "workers");
  const alerts: OperatorView["alerts"][number][] = [];
  // A delivery takes time, and is lost if its invocation ends first.
  const deliver = async (alert: Alert): Promise<void> => {
    await world.current.during(world.delay(300));
    alerts.push({ ...alert, at: world.agenda.now - spanMs });
  };
  const options = { alerts: { deliver } };
  const deployment = new Deployment(world, { store, replicas, hyperdrive: false, options });
  const call = (db: Holdfast): Promise<unknown> =>
    db.query(world.random() < 0.3 ? "insert into t values (1)" : "select 1").catch(() => {});
  world.every(everyMs, 0, longLived * everyMs || 5 * spanMs, () => {
    world.invoke(Math.floor(world.random() * regions), async () => {
      const db = deployment.client();
      await call(db);
      for (; longLived > 0 && world.agenda.now < 5 * spanMs; void call(db)) {
        await world.delay(longLived * everyMs);
      }
      if (isProcess) await db.close();
    });
  });
  for (const [i, server] of [deployment.replica, deployment.primary].entries()) {
    await world.runUntil((2 * i + 1) * spanMs);
    if (fault === "refusing") server.die();
    else server.condition = fault;
    await world.runUntil((2 * i + 2) * spanMs);
    server.revive();
  }
  await world.runUntil(5 * spanMs + 7_200_000);
  let stats: Stats | undefined;
  world.invoke(0, async ({ waitUntil }) => {
    const db = deployment.client();
    await checkHealth(db, "statistics", waitUntil);
    stats = db.stats();
  });
  await world.runUntil(world.agenda.now + 10_000);
  return { alerts, warnings: world.warnings, stats };
}
