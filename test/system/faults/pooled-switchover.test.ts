/** A switchover of servers that the application reaches through a PgBouncer each. */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  type Pooler,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

describe.skipIf(missing)(`a switchover behind poolers ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let poolers: Pooler[];
  let db: Holdfast | undefined;
  beforeEach(async () => {
    cluster = await startCluster({ replicas: 1, grants: failoverGrants() });
    await cluster.primary.query("create table notes (text text)");
    await cluster.waitCaughtUp();
    poolers = await Promise.all(
      cluster.nodes.map((node) => startPooler(cluster, { mode: "transaction", node })),
    );
  });
  afterEach(async () => {
    await db?.close();
    await Promise.all(poolers.map((pooler) => pooler[Symbol.asyncDispose]()));
    await cluster?.stop();
  });

  function open(isDirect: boolean): Holdfast {
    return createHoldfast({
      endpoints: cluster.nodes.map((node, i) => ({
        id: node.name,
        role: i === 0 ? "primary" : "replica",
        connector: postgres({
          url: poolers[i]?.url() ?? "",
          ...(isDirect ? { directUrl: node.url() } : {}),
        }),
      })),
      alerts: false,
    });
  }

  test("runs over directUrl, and later writes reach the new primary through its pooler", async () => {
    const [from, to] = cluster.nodes;
    if (from === undefined || to === undefined) throw new Error("There are two");
    db = open(true);
    await db.execute("insert into notes values ('before')");
    await db.failover(from.name, to.name, { timeoutMs: 20_000 });
    expect((await db.execute("insert into notes values ('after')")).servedBy).toBe(to.name);
    expect(await to.query("select text from notes order by text desc")).toEqual([
      { text: "before" },
      { text: "after" },
    ]);
  });

  test("without directUrl fails, names the option and promotes no replica", async () => {
    const [from, to] = cluster.nodes;
    if (from === undefined || to === undefined) throw new Error("There are two");
    db = open(false);
    await db.query("select 1");
    await expect(db.failover(from.name, to.name, { timeoutMs: 10_000 })).rejects.toThrow(
      "directUrl",
    );
    expect(await to.query("select pg_is_in_recovery() as follows")).toEqual([{ follows: true }]);
  });
});
