/** The logins of a new client in a process that runs health checks. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { countRoundTrips } from "../workerd/round-trips.ts";

describe.skipIf(whyNoCluster())("a first call and the first health checks", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    await cluster.primary.query("create table t ()");
  });
  afterAll(() => cluster?.stop());

  test.each([
    ["select 1", false],
    ["select 1", true],
    ["insert into t default values", false],
    ["insert into t default values", true],
  ])("share one login to each server: %s, with a store: %s", async (text, hasStore) => {
    const [replica = cluster.primary] = cluster.replicas;
    await using a = await countRoundTrips(cluster.primary.port);
    await using b = await countRoundTrips(replica.port);
    a.delayMs = b.delayMs = 10;
    await using db = connect([a.via(cluster.primary.url()), b.via(replica.url())], {
      readPreference: "secondaryPreferred",
      ...hasStore && { store: memoryStore() },
    });
    const checked = new Set<string>();
    db.on("probe", ({ endpoint }) => checked.add(endpoint));
    await db.query(text);
    await until(() => checked.size === 2, { what: "both checks" });
    expect([a.connections, b.connections]).toEqual([1, 1]);
  });
});
