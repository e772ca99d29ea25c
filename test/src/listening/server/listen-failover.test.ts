/** `db.listen()` follows the primary, on real servers. */

import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { once } from "node:events";
import { pipeline } from "node:stream";
import { describe, expect, test } from "vitest";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import {
  type Cluster,
  type ClusterNode,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { record } from "./listen-recorder.ts";

const urls = ({ nodes }: Cluster): string[] => nodes.map((node) => node.url());
const pair = ({ nodes }: Cluster) => nodes as readonly [ClusterNode, ClusterNode];
const oneUrl = ({ primary, nodes }: Cluster): string =>
  primary.url().replace(/@[^/]+/, `@${nodes.map(({ port }) => `127.0.0.1:${port}`).join()}`);

describe.skipIf(whyNoCluster())("a listener", () => {
  test.each([
    ["the platform", urls],
    ["the platform, with all hosts in one URL", oneUrl],
    ["holdfast", urls],
  ])(
    "receives every notification sent after onListen, across a kill and a promotion by %s",
    async (by, target) => {
      const isOwn = by === "holdfast";
      await using cluster = await startCluster(
        isOwn ? { synchronous: true, grants: failoverGrants() } : { replicas: 1 },
      );
      await using db = connect(
        target(cluster),
        isOwn ? { recovery: { failover: "automatic" } } : {},
      );
      // Another client sends, so that no call helps the listener's client to find the primary.
      await using sender = connect(urls(cluster));
      const received: string[] = [];
      const sent: string[] = [];
      const told: boolean[] = [];
      await db.listen("jobs", (payload) => received.push(payload), {
        async onListen({ mayHaveMissed }) {
          told.push(mayHaveMissed);
          for (let i = 0; i < 200; i++) {
            const payload = `${told.length}:${i}`;
            await sender.execute("select pg_notify('jobs', $1)", [payload]);
            sent.push(payload);
          }
        },
      });
      const untilAll = (count: number) =>
        until(() => sent.length >= count && received.length >= count, {
          what: `${count} notifications`,
        });
      await untilAll(200);
      await cluster.primary.kill();
      if (!isOwn) await pair(cluster)[1].promote();
      await untilAll(400);
      expect(received).toEqual(sent);
      expect(told).toEqual([false, true]);
    },
  );

  test("leaves an old primary that stays up after a switchover", async () => {
    await using cluster = await startCluster({ replicas: 1, grants: failoverGrants() });
    await using db = connect(urls(cluster));
    await using bystander = connect(urls(cluster), { probe: { intervalMs: 200 } });
    const recorders = [await record(db), await record(bystander)];
    await db.failover("db1", "db2");
    for (const [i, jobs] of recorders.entries()) {
      await jobs.untilListens(2);
      await jobs.hears(pair(cluster)[1], `new ${i}`);
      expect(jobs.listens).toEqual([false, true]);
    }
  });

  test("follows an address that moves while the old primary stays up, read-only", async () => {
    await using cluster = await startCluster({ replicas: 1 });
    const [old, next] = pair(cluster);
    let target = old;
    await using balancer = createServer((socket) => {
      pipeline(socket, connectTcp(target.port, "127.0.0.1"), socket, () => {});
    });
    await once(balancer.listen(0, "127.0.0.1"), "listening");
    const url = old.url().replace(`:${old.port}`, `:${(balancer.address() as AddressInfo).port}`);
    await using db = connect(url, { probe: { intervalMs: 200 } });
    await old.query("alter system set default_transaction_read_only = on");
    await old.query("select pg_reload_conf()");
    const jobs = await record(db);
    await next.promote();
    target = next;
    await jobs.untilListens(2);
    await jobs.hears(next, "moved");
    expect(jobs.listens).toEqual([false, true]);
  });

  test("never listens on a replica", async () => {
    await using cluster = await startCluster({ replicas: 1 });
    const [primary, replica] = pair(cluster);
    await using alone = connect(replica.url());
    await expect(record(alone)).rejects.toThrow(/needs a primary.*replica/);
    await using wrong = connect(postgres(primary.url(), { directUrl: replica.url() }));
    await expect(wrong.listen("jobs", () => {}, { timeoutMs: 1_500 })).rejects.toThrow(
      "check its directUrl",
    );
    await using db = connect([replica.url(), primary.url()], { readPreference: "secondary" });
    await (await record(db)).hears(primary, "found");
  });
});
