/** Drizzle and Kysely over `holdfast/pg` read and write while the primary dies and is replaced. */

import { count, eq } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable, text } from "drizzle-orm/pg-core";
import { Kysely, PostgresDialect } from "kysely";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const written = pgTable("written", { id: integer().notNull(), by: text().notNull() });
interface Tables {
  readonly written: { readonly id: number; readonly by: string };
}
/** Against a hang, not an expectation of speed. */
const TIMEOUT_MS = 60_000;
const PAUSE_MS = 5;

/** What the new primary has. */
async function rowsOn(cluster: Cluster): Promise<string[]> {
  for (const node of cluster.replicas) {
    if (await node.isStandby()) continue;
    const rows = await node.query<{ id: number; by: string }>('select id, "by" from written');
    return rows.map(({ id, by }) => `${by} ${id}`);
  }
  return ["nobody is the primary"];
}

describe.skipIf(missing)(`Drizzle and Kysely over holdfast/pg ${missing ?? ""}`, () => {
  test(
    "keep reading during a failover, and lose no acknowledged write",
    { timeout: 180_000 },
    async () => {
      await using cluster = await startCluster({
        replicas: 2,
        synchronous: true,
        grants: failoverGrants(),
      });
      await cluster.primary.query('create table written (id int not null, "by" text not null)');
      await cluster.waitCaughtUp();
      await using db = createHoldfast({
        endpoints: cluster.nodes.map((node) => ({
          id: node.name,
          connector: postgres(node.url()),
        })),
        readPreference: "secondaryPreferred",
        recovery: { failover: "automatic", synchronous: 1 },
        alerts: false,
      });
      const drizzled = drizzle({ client: new Pool(db) });
      const kysely = new Kysely<Tables>({ dialect: new PostgresDialect({ pool: new Pool(db) }) });

      const readers: readonly (() => Promise<unknown>)[] = [
        () => drizzled.select({ rows: count() }).from(written),
        () => drizzled.select().from(written).where(eq(written.id, 1)),
        () => kysely.selectFrom("written").selectAll().where("id", "=", 1).execute(),
        () => kysely.selectFrom("written").select(({ fn }) => fn.countAll().as("rows")).execute(),
      ];
      const writers: Readonly<Record<string, (id: number, by: string) => Promise<unknown>>> = {
        drizzle: (id, by) => drizzled.insert(written).values({ id, by }),
        kysely: (id, by) => kysely.insertInto("written").values({ id, by }).execute(),
        transaction: (id, by) =>
          kysely.transaction().execute((transaction) =>
            transaction.insertInto("written").values({ id, by }).execute()
          ),
      };
      const reads = readers.map(() => 0);
      const acknowledged = new Map(Object.keys(writers).map((by): [string, string[]] => [by, []]));
      const failedReads: unknown[] = [];
      let isOver = false;
      const running = [
        ...readers.map(async (read, i) => {
          while (!isOver) {
            await read().then(() => reads[i]!++, (error: unknown) => failedReads.push(error));
            await sleep(PAUSE_MS);
          }
        }),
        ...Object.entries(writers).map(async ([by, write]) => {
          for (let id = 0; !isOver; id++) {
            // One that was under way when the primary died may fail: nobody can know whether it was committed.
            await write(id, by).then(() => acknowledged.get(by)?.push(`${by} ${id}`), () => {});
            await sleep(PAUSE_MS);
          }
        }),
      ];
      const goesOn = async (): Promise<void> => {
        const done = (): number[] => [
          ...reads,
          ...[...acknowledged.values()].map((ids) => ids.length),
        ];
        const before = done();
        await until(() => done().every((number, i) => number >= before[i]! + 10), {
          what: "each caller to be answered ten times",
          timeoutMs: TIMEOUT_MS,
          detail: () => `${done().join()}; ${failedReads.slice(0, 3).map(String).join("; ")}`,
        });
      };
      try {
        await goesOn();
        await cluster.waitProtected();
        await cluster.primary.kill();
        await goesOn();
      } finally {
        isOver = true;
        await Promise.all(running);
      }
      expect(failedReads).toEqual([]);
      const found = await rowsOn(cluster);
      expect(new Set(found).size).toBe(found.length);
      expect(found).toEqual(expect.arrayContaining([...acknowledged.values()].flat()));
    },
  );
});
