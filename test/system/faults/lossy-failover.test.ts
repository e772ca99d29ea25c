/** The platform promotes a replica that lacks writes, and there is no other replica. */

import { expect, test } from "vitest";
import { createHoldfast, type HoldfastEvent } from "../../../mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test.skipIf(missing)(
  "an unprivileged client follows an asynchronous failover and reports the lost writes",
  { timeout: 90_000 },
  async () => {
    await using cluster = await startCluster({ replicas: 1, synchronous: false });
    const { primary, replicas: [replica] } = cluster;
    if (replica === undefined) throw new Error("There is no replica");
    await primary.query("create role plain login password 'plain'");
    await primary.query("create table t (id int)");
    await primary.query("grant all on t to plain");
    await cluster.waitCaughtUp();
    const events: HoldfastEvent[] = [];
    await using db = createHoldfast({
      endpoints: cluster.nodes.map((node) => ({
        id: node.name,
        connector: postgres(node.url().replace(/\/\/[^@]*@/, "//plain:plain@")),
      })),
      observer: (event) => events.push(event),
    });
    const write = async (): Promise<string> =>
      (await db.execute("insert into t values (1)", [], { idempotent: true })).servedBy;
    await db.discover();
    await replica.query("alter system set primary_conninfo = ''");
    await replica.query("select pg_reload_conf()");
    await until(async () => (await primary.query("select from pg_stat_replication")).length === 0, {
      what: "replication to stop",
    });
    for (let i = 0; i < 5; i++) await write();
    await db.discover();
    await primary.kill();
    await replica.promote();

    expect(await write()).toBe(replica.name);
    expect(events.filter(({ type }) => type === "history")).toMatchObject([{
      change: "lostWrites",
      from: primary.name,
      lostTransactions: expect.toSatisfy((count: number) => count >= 5),
      because: expect.stringMatching(/from 0\/[0-9A-F]+ on timeline 2/),
    }]);
  },
);
