/** `neon()` and Drizzle write and read through `/sql` during a failover. Their calls are delayed but do not fail. */

import { neon, neonConfig } from "@neondatabase/serverless";
import { setTimeout as sleep } from "node:timers/promises";
import { drizzle } from "drizzle-orm/neon-http";
import { integer, pgTable, text } from "drizzle-orm/pg-core";
import { describe, expect, test } from "vitest";
import { tokenTableSql } from "../../../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { createTokens } from "../fixture.ts";
import { inWorkerd, onNode } from "./served.ts";
import { configFor } from "./config.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const written = pgTable("written", { id: integer().notNull(), by: text().notNull() });
/** Only guards against a hang. The test does not assert speed. */
const TIMEOUT_MS = 60_000;
const PAUSE_MS = 10;

/** The rows on the replica that was promoted. */
async function rowsOn(cluster: Cluster): Promise<string[]> {
  for (const node of cluster.replicas) {
    if (await node.isStandby()) continue;
    const rows = await node.query<{ id: number; by: string }>('select id, "by" from written');
    return rows.map(({ id, by }) => `${by} ${id}`).toSorted();
  }
  return ["nobody is the primary"];
}

describe.skipIf(missing).each([["Node", onNode], ["workerd", inWorkerd]] as const)(
  `Neon clients against the HTTP API on %s, while the primary is killed ${missing ?? ""}`,
  (_runtime, start) => {
    test(
      "no call fails, and each write is committed exactly once",
      { timeout: 180_000 },
      async () => {
        await using cluster = await startCluster({
          replicas: 2,
          synchronous: true,
          grants: failoverGrants(),
        });
        await cluster.primary.query(
          `create table written (id int not null, "by" text not null); ${
            tokenTableSql("postgres")
          }`,
        );
        await cluster.waitCaughtUp();
        const { tokens, entries } = await createTokens();
        const limits = { timeoutMs: TIMEOUT_MS };
        await using served = await start(configFor(cluster, { tokens: entries, limits }));
        neonConfig.fetchEndpoint = () => "http://db.example/sql";
        neonConfig.fetchFunction = (_url: string, init: RequestInit) =>
          served.request("/sql", init);
        const sql = neon(`postgresql://any:${tokens.write}@db.example/any`);
        const db = drizzle({ client: sql });
        const callers: Readonly<Record<string, (id: number, by: string) => Promise<unknown>>> = {
          inserter: (id, by) => sql`insert into written values (${id}, ${by})`,
          returner: (id, by) => sql`insert into written values (${id}, ${by}) returning id`,
          drizzler: (id, by) => db.insert(written).values({ id, by }),
          batcher: (id, by) =>
            sql.transaction([sql`select 1`, sql`insert into written values (${id}, ${by})`]),
          reader: () => sql`select count(*) from written`,
        };
        const acknowledged = new Map(
          Object.keys(callers).map((by): [string, number[]] => [by, []]),
        );
        const errors: string[] = [];
        let isOver = false;
        const running = Object.entries(callers).map(async ([by, call]) => {
          for (let id = 0; !isOver; id++) {
            await call(id, by).then(
              () => acknowledged.get(by)?.push(id),
              (error: unknown) => errors.push(`${by} ${id}: ${String(error)}`),
            );
            await sleep(PAUSE_MS);
          }
        });
        const waitForProgress = async (): Promise<void> => {
          const before = new Map([...acknowledged].map(([by, ids]) => [by, ids.length]));
          await until(
            () => [...acknowledged].every(([by, ids]) => ids.length >= (before.get(by) ?? 0) + 10),
            {
              what: "each caller to be answered ten times",
              timeoutMs: TIMEOUT_MS,
              detail: () => errors.slice(0, 5).join("; "),
            },
          );
        };
        try {
          await waitForProgress();
          await cluster.waitProtected();
          await cluster.primary.kill();
          await waitForProgress();
        } finally {
          isOver = true;
          await Promise.all(running);
        }
        expect(errors).toEqual([]);
        acknowledged.delete("reader");
        const wanted = [...acknowledged].flatMap(([by, ids]) => ids.map((id) => `${by} ${id}`));
        expect(await rowsOn(cluster)).toEqual(wanted.toSorted());
      },
    );
  },
);
