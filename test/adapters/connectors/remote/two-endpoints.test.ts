/** Two ways to one database, and what a holdfast on one of them can do beyond statements. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { createHoldfast, type EndpointOptions, type Holdfast } from "../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startProxy,
  type TcpProxy,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { type Far, startFar } from "./far.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`two remote() endpoints for one database ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let far: Far;
  let proxies: readonly [TcpProxy, TcpProxy];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table note (word text primary key)");
    far = await startFar(cluster);
    proxies = [await startProxy(far.port), await startProxy(far.port)];
  });
  afterAll(async () => {
    for (const proxy of proxies ?? []) await proxy.close();
    await far?.close();
    await cluster?.stop();
  });

  function open(role: EndpointOptions["role"]): Holdfast {
    const [one, other] = proxies.map(({ port }) =>
      remote({ ...far.options(), url: `http://127.0.0.1:${port}` })
    );
    if (one === undefined || other === undefined) throw new Error("There are two");
    return createHoldfast({
      endpoints: [
        { id: "one", role: "primary", connector: one },
        { id: "other", ...(role === undefined ? {} : { role }), connector: other },
      ],
      alerts: false,
      probe: { intervalMs: 200 },
    });
  }

  test("the second takes over when the first refuses connections", async () => {
    await using db = open(undefined);
    expect((await db.execute("insert into note values ('a')")).servedBy).toBe("one");
    await proxies[0].behave({ kind: "refuse" });
    await until(async () => {
      const written = await db.execute("update note set word = word").catch(() => undefined);
      return written?.servedBy === "other";
    }, { what: "the other way to be taken" });
    await proxies[0].behave({ kind: "pass" });
  });

  test("a readOnly endpoint shares the reads, and writes go to the other endpoint", async () => {
    await using db = open("readOnly");
    const servers = new Set<string>();
    await until(async () => {
      const { servedBy } = await db.query("select 1", [], { readPreference: "nearest" });
      return servers.add(servedBy).size === 2;
    }, { what: "both to serve reads" });
    expect((await db.execute("update note set word = word")).servedBy).toBe("one");
  });

  test("a repeated write with an idempotency key is committed once", async () => {
    await using db = open("readOnly");
    await db.tokens.prepare();
    const key = { idempotencyKey: "k1" };
    await db.execute("insert into note values ('once')", [], key);
    expect(await db.execute("insert into note values ('once')", [], key)).toMatchObject({
      recovered: true,
    });
  });
});
