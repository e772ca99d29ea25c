/** `neon()` and Drizzle write and read through `/sql` while the primary dies and is replaced: they see a pause. */

import { neon, neonConfig } from "@neondatabase/serverless";
import { setTimeout as sleep } from "node:timers/promises";
import { drizzle } from "drizzle-orm/neon-http";
import { integer, pgTable, text } from "drizzle-orm/pg-core";
import { describe, expect, test } from "vitest";
import { tokenTableSql } from "../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../cluster/mod.ts";
import { makeTokens } from "../place.ts";
import { inWorkerd, onNode } from "./served.ts";
import { termsOn } from "./terms.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const written = pgTable("written", { id: integer().notNull(), by: text().notNull() });
/** Against a hang, not an expectation of speed. */
const TIMEOUT_MS = 60_000;
const PAUSE_MS = 10;

/** What the database has in the end, wherever its primary is. */
async function rowsOn(cluster: Cluster): Promise<string[]> {
  for (const node of cluster.replicas) {
    if (await node.isStandby()) continue;
    const rows = await node.query<{ id: number; by: string }>('select id, "by" from written');
    return rows.map(({ id, by }) => `${by} ${id}`).toSorted();
  }
  return ["nobody is the primary"];
}

describe.skipIf(missing).each([["Node", onNode], ["workerd", inWorkerd]] as const)(
  `clients of Neon's over holdfast on %s, while the primary dies ${missing ?? ""}`,
  (_place, start) => {
    test("no call fails, and each write is there once", { timeout: 180_000 }, async () => {
      await using cluster = await startCluster({
        replicas: 2,
        synchronous: true,
        grants: failoverGrants(),
      });
      await cluster.primary.query(
        `create table written (id int not null, "by" text not null); ${tokenTableSql("postgres")}`,
      );
      await cluster.waitCaughtUp();
      const { tokens, entries } = await makeTokens();
      const limits = { timeoutMs: TIMEOUT_MS };
      await using served = await start(termsOn(cluster, { tokens: entries, limits }));
      neonConfig.fetchEndpoint = () => "http://db.example/sql";
      neonConfig.fetchFunction = (_url: string, init: RequestInit) => served.ask("/sql", init);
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
      const acknowledged = new Map(Object.keys(callers).map((by): [string, number[]] => [by, []]));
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
      const goesOn = async (): Promise<void> => {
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
        await goesOn();
        await cluster.primary.kill();
        await goesOn();
      } finally {
        isOver = true;
        await Promise.all(running);
      }
      expect(errors).toEqual([]);
      acknowledged.delete("reader");
      const wanted = [...acknowledged].flatMap(([by, ids]) => ids.map((id) => `${by} ${id}`));
      expect(await rowsOn(cluster)).toEqual(wanted.toSorted());
    });
  },
);
