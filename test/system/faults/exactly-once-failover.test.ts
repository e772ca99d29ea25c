import { createHoldfast, type Holdfast, type HoldfastError } from "../../../mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const CALLERS = 20;
const ADD = "update counters set n = n + 1 where id = $1";

describe.skipIf(missing)(
  `exactly-once writes during a failover ${missing ?? ""}`,
  () => {
    let cluster: Cluster;
    let db: Holdfast;
    beforeEach(async () => {
      cluster = await startCluster({ replicas: 2, synchronous: true });
      await cluster.primary.query("create table counters (id int primary key, n int not null)");
      await cluster.primary.query(
        `insert into counters select id, 0 from generate_series(1, ${CALLERS}) as id`,
      );
      db = createHoldfast({
        endpoints: cluster.nodes.map((node) => ({
          id: node.name,
          connector: postgres({ url: node.url() }),
        })),
        tokens: { exactlyOnce: true },
        execution: { timeout: { queryMs: 20_000, transactionMs: 20_000 } },
      });
      await db.tokens.prepare();
    });
    afterEach(async () => {
      await db?.close();
      await cluster?.stop();
    });

    const faults: Record<string, (primary: ClusterNode) => Promise<void>> = {
      "is killed": (primary) => primary.kill(),
      "freezes": async (primary) => primary.freeze(),
    };
    const ways: Record<string, (id: number) => Promise<unknown>> = {
      "in one statement": (id) => db.query(ADD, [id]),
      "with rows": (id) => db.query(`${ADD} returning n`, [id]),
      "in a transaction": (id) =>
        db.transaction(async (tx) => {
          await tx.query(ADD, [id]);
        }),
    };
    const cases = Object.keys(faults).flatMap((fault) =>
      Object.keys(ways).map((way) => [fault, way])
    );

    test.each(cases)(
      "when the primary %s, each write %s commits once, unambiguously",
      async (fault, way) => {
        const acknowledged = new Array<number>(CALLERS + 1).fill(0);
        const errors: HoldfastError[] = [];
        let over = false;
        const callers = Array.from({ length: CALLERS }, async (_, at) => {
          const id = at + 1;
          while (!over) {
            try {
              await ways[way ?? ""]?.(id);
              acknowledged[id] = (acknowledged[id] ?? 0) + 1;
            } catch (error) {
              errors.push(error as HoldfastError);
            }
          }
        });
        const sum = (): number => acknowledged.reduce((total, one) => total + one, 0);
        const grows = async (by: number): Promise<void> => {
          const before = sum();
          await until(() => sum() >= before + by, { what: "writes go on", timeoutMs: 30_000 });
        };
        await grows(500);
        await faults[fault ?? ""]?.(cluster.primary);
        const next = await failOver(cluster);
        await grows(500);
        over = true;
        await Promise.all(callers);
        expect(errors.map(({ code, message }) => `${code} ${message}`)).toEqual([]);
        const rows = await next.query("select id, n from counters order by id");
        expect(rows.map(({ n }) => Number(n))).toEqual(acknowledged.slice(1));
      },
    );
  },
);

/** In the order that loses nothing: cut the replicas off, promote the one that has most, let the other follow it. */
async function failOver(cluster: Cluster): Promise<ClusterNode> {
  for (const replica of cluster.replicas) {
    await replica.query("alter system set primary_conninfo = ''");
    await replica.query("select pg_reload_conf()");
  }
  for (const replica of cluster.replicas) {
    const isCut = async (): Promise<boolean> =>
      (await replica.query("select 1 from pg_stat_wal_receiver")).length === 0;
    await until(isCut, { what: "the replica is cut off" });
  }
  const next = await cluster.mostAdvanced();
  await next.promote();
  for (const replica of cluster.replicas) if (replica !== next) await cluster.follow(replica, next);
  return next;
}
