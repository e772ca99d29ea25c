/** `holdfast/pg` over a pool object. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

describe.skipIf(whyNoCluster())("a pool object", () => {
  let cluster: Cluster;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, settings: { jit: "on", log_statement: "all" } });
    const entry = new URL("pool-pg-worker.ts", import.meta.url);
    place = await startWorkerd({
      entry,
      objects: ["Pools"],
      bindings: { URL: cluster.primary.url() },
    });
  });
  afterAll(async () => {
    await place?.dispose();
    await cluster?.stop();
  });

  test("runs the catalog query of holdfast/pg", async () => {
    expect(await (await place.fetch("/")).json()).toEqual([{ jit: "on" }]);
    expect(cluster.primary.tail(1_000)).toMatch(/with recursive/);
    expect(place.takeLogs()).toEqual([]);
  });
});
