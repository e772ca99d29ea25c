import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const READ = "select current_setting('in_hot_standby') as standby";
const WRITE = "insert into t values (1)";

describe.skipIf(whyNoCluster())("a fresh isolate with one URL", () => {
  let cluster: Cluster;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.migrate("create table t (id int)");
    await cluster.waitCaughtUp();
    place = await startWorkerd({ entry: new URL("first-read-worker.ts", import.meta.url) });
  });
  afterAll(async () => {
    await place?.dispose();
    await cluster?.stop();
  });

  let clients = 0;
  function newClient(server: { url(): string }) {
    const url = Object.assign(new URL(server.url()), { search: `application_name=c${clients++}` });
    return async (text: string): Promise<{ outcome: unknown; checks: number }> =>
      await (await place.fetch("/", { method: "POST", body: JSON.stringify({ url, text }) }))
        .json() as never;
  }

  test("reads without a health check, and checks the server with its next login", async () => {
    const run = newClient(cluster.primary), outcome = [{ standby: "off" }];
    expect([await run(READ), await run(READ), await run(READ)])
      .toEqual([{ outcome, checks: 0 }, { outcome, checks: 1 }, { outcome, checks: 1 }]);
  });

  test("checks the server before a first write", async () => {
    expect(await newClient(cluster.primary)(WRITE)).toEqual({ outcome: [], checks: 1 });
  });

  test("reads from a replica, and refuses a later write as it does a first one", async () => {
    const replica = cluster.replicas[0]!, run = newClient(replica);
    expect(await run(READ)).toMatchObject({ outcome: [{ standby: "on" }] });
    const { outcome } = await newClient(replica)(WRITE);
    expect([outcome, (await run(WRITE)).outcome]).toEqual(["NO_ENDPOINT", "NO_ENDPOINT"]);
  });
});
