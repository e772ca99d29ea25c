import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`a switchover by one process ${missing ?? ""}`, () => {
  let cluster: Cluster;
  const open: Holdfast[] = [];
  const holdfast = (options: Partial<HoldfastOptions> = {}): Holdfast => {
    const db = createHoldfast({
      endpoints: cluster.nodes.map((node) => ({
        id: node.name,
        connector: postgres(node.url()),
      })),
      alerts: false,
      ...options,
    });
    open.push(db);
    return db;
  };
  beforeEach(async () => {
    cluster = await startCluster({ replicas: 1, grants: failoverGrants() });
    await cluster.primary.query("create table notes (text text)");
    await cluster.waitCaughtUp();
  });
  afterEach(async () => {
    await Promise.all(open.splice(0).map((db) => db.close()));
    await cluster?.stop();
  });

  test("waits for another client's open transaction that has not written yet", async () => {
    const [from, to] = cluster.nodes;
    if (from === undefined || to === undefined) throw new Error("There are two");
    let done: Promise<unknown> | undefined;
    await holdfast().transaction(async (tx) => {
      await tx.query("select count(*) from notes");
      done = holdfast().failover(from.name, to.name, { timeoutMs: 20_000 });
      const refuses = async (): Promise<boolean> => {
        const [row] = await from.query("show default_transaction_read_only");
        return row?.["default_transaction_read_only"] === "on";
      };
      await until(refuses, { what: "no new writes" });
      // Were it not waited for, the other one would be the primary by the end of this.
      await tx.query("select pg_sleep(1)");
      await tx.query("insert into notes values ('paid')");
    });
    await done;
    expect(await to.query("select text, pg_is_in_recovery() as follows from notes"))
      .toEqual([{ text: "paid", follows: false }]);
  });

  test("fails none of another client's writes", async () => {
    const [from, to] = cluster.nodes;
    if (from === undefined || to === undefined) throw new Error("There are two");
    const other = holdfast();
    const insert = "insert into notes values ('paid')";
    const write = {
      query: () => other.query(insert),
      transaction: () => other.transaction((tx) => tx.query(insert)),
      batch: async () => (await other.batch([insert]))[0],
    };
    let written = 0;
    const writers = Object.values(write).flatMap((once) => [once, once]).map(async (once) => {
      for (let servedBy: string | undefined; servedBy !== to.name; written++) {
        servedBy = (await once())?.servedBy;
      }
    });
    await until(() => written > 100, { what: "all write" });
    await Promise.all([holdfast().failover(from.name, to.name), ...writers]);
    expect(await to.query("select count(*)::int as count from notes")).toEqual([{
      count: written,
    }]);
  });
});
