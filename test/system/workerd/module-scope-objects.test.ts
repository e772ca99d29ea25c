/** `coordinator()`, `poolObject()` and `watchdog()` serve a client that `connect()` made at module scope. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../adapters/connectors/postgres/hyperdrive/double.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`the Durable Objects of a client at module scope ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let hyperdrive: Double;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table note (id serial)");
    await cluster.waitCaughtUp();
    hyperdrive = await startDouble(cluster.primary.port);
    hyperdrive.cache.enabled = false;
    place = await startWorkerd({
      entry: new URL("module-scope-objects-worker.ts", import.meta.url),
      isolates: 2,
      objects: ["Coordinator", "HoldfastPool"],
      kv: ["KV"],
      hyperdrives: { FIRST: hyperdrive.connectionString },
      bindings: { SECOND: cluster.replicas[0]?.url() ?? "" },
    });
  });
  afterAll(async () => {
    await place?.dispose();
    await hyperdrive?.close();
    await cluster?.stop();
  });

  async function ask(path: string, isolate = 0): Promise<{ value?: unknown; error?: string }> {
    return await (await place.fetch(path, { isolate })).json() as { value?: unknown };
  }

  test("writes use the binding, reads use the pool object, and the coordinator learns both roles", async () => {
    for (const isolate of [0, 1]) {
      expect(await ask("/write", isolate)).toEqual({ value: "db1" });
      await until(async () => (await ask("/read", isolate)).value === "db2", {
        what: "the replica to serve",
      });
    }
    await until(async () => String((await ask("/roles")).value) === "db1,primary,db2,replica", {
      what: "the coordinator to know both roles",
    });
    // Nothing of one request or object is touched by another: workerd would say so.
    expect(place.takeLogs()).toEqual([]);
  });

  test("the coordinator takes a command about an endpoint of the client", async () => {
    expect(await ask("/isolate", 1)).toEqual({});
  });

  test("the watchdog wakes the coordinator", async () => {
    await place.scheduled("* * * * *", 1);
    expect(await ask("/wakes")).toEqual({ value: 1 });
  });

  test("watchdog() rejects a session in place of the client", async () => {
    expect((await ask("/session")).error).toMatch(/^UsageError: watchdog\(db\) needs the client/);
  });
});
