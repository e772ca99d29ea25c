/** On real servers: a server that is known to lack writes does not become the primary by itself. */

import { describe, expect, test } from "vitest";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../mod.ts";
import type { Cluster, ClusterNode } from "../../support/cluster/mod.ts";
import { failoverGrants, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const INSERT = "insert into t values (1)";
const SLOW = { timeout: 120_000 };
const nodesOf = ({ nodes }: Cluster) => nodes as [ClusterNode, ClusterNode, ClusterNode];
const rowsOn = async (node: ClusterNode) => (await node.query("select from t")).length;

const probeUntil = (db: Holdfast, what: string, isMet: () => boolean) =>
  until(() => db.discover().then(isMet), { what, timeoutMs: 60_000 });

async function withTable(replicas: number, grants: readonly string[] = []): Promise<Cluster> {
  const cluster = await startCluster({ replicas, grants, database: "app" });
  await cluster.primary.migrate("create table t (id int)");
  await cluster.waitCaughtUp();
  return cluster;
}

describe.skipIf(missing)("a promoted copy", () => {
  test("gets no write without the primary, until an ordinary role chooses it", SLOW, async () => {
    await using cluster = await withTable(1);
    const [a, b] = nodesOf(cluster);
    const options = { store: memoryStore(), warnings: false } as const;
    await using db = connect([a.url(), b.url()], options);
    await db.discover();
    await b.promote();
    await probeUntil(db, "the bar", () => db.stats().endpoints[1]?.role === "outdated");
    await db.query(INSERT);
    await a.stop();
    // Longer than a client waits before it follows the only primary.
    await expect(db.query(INSERT, [], { timeoutMs: 14_000 })).rejects.toMatchObject({
      executed: "no",
      message: expect.stringContaining("npx holdfast failover db2 --from db1"),
    });
    expect(await rowsOn(b)).toBe(0);

    await using operator = connect([a.url(), b.url()], options);
    const phases: string[] = [];
    operator.on("failover", ({ phase }) => phases.push(phase));
    await operator.failover("db1", "db2");
    expect((await db.query(INSERT)).servedBy).toBe("db2");
    expect(phases).toEqual(["started", "done"]);
  });

  test("can be chosen without grants by a client that has asked no server", SLOW, async () => {
    await using cluster = await withTable(1);
    const [a, b] = nodesOf(cluster);
    await b.promote();
    await a.stop();
    await using db = connect([a.url(), b.url()], { warnings: false });
    await db.failover("db1", "db2");
    expect((await db.query(INSERT)).servedBy).toBe("db2");
  });

  test("takes over if the primary is stopped without another write", SLOW, async () => {
    await using cluster = await withTable(1);
    const [a, b] = nodesOf(cluster);
    await using db = connect([a.url(), b.url()], { warnings: false });
    await db.query(INSERT);
    await cluster.waitCaughtUp();
    await db.discover();
    await b.promote();
    await probeUntil(db, "the bar", () => db.stats().endpoints[1]?.role === "outdated");
    await a.stop();
    expect((await db.query(INSERT)).servedBy).toBe("db2");
    expect(await rowsOn(b)).toBe(2);
  });

  test("yields to the current replica, which the advice names", SLOW, async () => {
    await using cluster = await withTable(2, failoverGrants());
    const [a, b, c] = nodesOf(cluster);
    const options = { recovery: { failover: "automatic" }, warnings: false } as const;
    await using db = connect([a.url(), b.url(), c.url()], options);
    const refusals: string[] = [];
    db.on("failover", ({ because = "" }) => refusals.push(because));
    await db.discover();
    await b.promote();
    await probeUntil(db, "the bar", () => db.stats().endpoints[1]?.role === "outdated");
    await db.query(INSERT);
    await a.stop();
    await probeUntil(db, "the advice", () => db.stats().replacedPrimary?.replica !== undefined);
    expect(db.stats().replacedPrimary).toEqual({ id: "db2", by: "db1", replica: "db3" });
    const isExplained = () => refusals.some((one) => one.includes("db2 reports itself"));
    await until(isExplained, { what: "why there is no failover", timeoutMs: 60_000 });
    // A command for the replica must not end at the copy, whose timeline is as new as the next one.
    await expect(db.failover("db1", "db3")).rejects.toMatchObject({ code: "FAILOVER" });
    expect(db.stats().primary).toBe("db1");
    await b.stop();
    await probeUntil(db, "the failover", () => db.stats().primary === "db3");
    await db.query(INSERT);
    expect(await rowsOn(c)).toBe(2);
  });
});

describe.skipIf(missing).each(["fences", "only promotes"])(
  "an automatic failover that %s",
  (kind) => {
    function open({ nodes }: Cluster, options: Partial<HoldfastOptions> = {}) {
      const refusals: string[] = [];
      const db = createHoldfast({
        endpoints: nodes.map((node) => ({
          id: node.name,
          connector: { ...postgres(node.url()), ...(kind !== "fences" && { followAt: undefined }) },
        })),
        probe: { intervalMs: 200 },
        recovery: { failover: "automatic", attemptsPerRung: 1, backoffMs: 100 },
        warnings: false,
        ...options,
      } as HoldfastOptions);
      db.on("failover", ({ phase, because = "" }) => phase === "failed" && refusals.push(because));
      const isRefused = () => refusals.some((one) => one.includes("had stopped receiving"));
      return {
        db,
        untilRefused: () => until(isRefused, { what: "the refusal", timeoutMs: 60_000 }),
      };
    }

    async function disconnect(replica: ClusterNode): Promise<void> {
      const [row] = await replica.query<{ primary_conninfo: string }>("show primary_conninfo");
      const conninfo = `${row?.primary_conninfo} user=retired`.replaceAll("'", "''");
      await replica.query(`alter system set primary_conninfo = '${conninfo}'`);
      await replica.query("select pg_reload_conf()");
      const isOff = async () =>
        (await replica.query("select from pg_stat_wal_receiver")).length === 0;
      await until(isOff, { what: "the end of the stream" });
    }

    test("leaves a replica alone that had stopped receiving, unless commanded", SLOW, async () => {
      await using cluster = await withTable(1, failoverGrants());
      const [a, b] = nodesOf(cluster);
      const client = open(cluster);
      await using db = client.db;
      await db.discover();
      await disconnect(b);
      await db.query(INSERT);
      // A WAL receiver runs for a moment at each of its attempts.
      for (let round = 0; round < 2; round++) await db.discover();
      await db.query(INSERT);
      await a.stop();
      await client.untilRefused();
      expect(await b.isStandby()).toBe(true);
      await db.failover(a.name, b.name);
      expect((await db.query(INSERT)).servedBy).toBe(b.name);
    });

    test("does so in a process that knows of the stop from the store", SLOW, async () => {
      await using cluster = await withTable(1, failoverGrants());
      const [a, b] = nodesOf(cluster);
      const store = memoryStore();
      await using observer = open(cluster, { store, recovery: {} }).db;
      await observer.discover();
      await disconnect(b);
      await observer.query(INSERT);
      const hasStopped = (db: Holdfast) => db.stats().endpoints[1]?.replicationStopped === true;
      await probeUntil(observer, "the stop", () => hasStopped(observer));
      const client = open(cluster, { store });
      await using db = client.db;
      await until(() => db.query("select 1").then(() => hasStopped(db)), { what: "the record" });
      await a.kill();
      await db.query("select 1", [], { timeoutMs: 500 }).catch(String);
      await client.untilRefused();
      expect(await b.isStandby()).toBe(true);
    });

    test("promotes a replica that has only stopped replaying", SLOW, async () => {
      await using cluster = await withTable(1, failoverGrants());
      const [a, b] = nodesOf(cluster);
      await using db = open(cluster).db;
      await db.discover();
      await b.query("select pg_wal_replay_pause()");
      await db.query(INSERT);
      await probeUntil(db, "the stop", () => db.stats().endpoints[1]?.replicationStopped === true);
      await a.stop();
      await until(() => db.stats().primary === b.name, { what: "the failover", timeoutMs: 60_000 });
      expect(await rowsOn(b)).toBe(1);
    });
  },
);
