/** What a server tells of itself to a role that may not know everything. */

import { expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test.skipIf(missing)(
  "view() reports that a replica receives WAL even without pg_read_all_stats",
  { timeout: 60_000 },
  async () => {
    await using cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create role reader login");
    await cluster.primary.query("grant pg_read_all_settings to reader");
    await cluster.waitCaughtUp();
    const url = new URL(cluster.replicas[0]?.url() ?? "");
    url.username = "reader";
    const connection = await postgres(url.href).connect({ timeoutMs: 10_000 });
    const told = await connection.replication?.view();
    expect(told).toMatchObject({ role: "replica", receiving: true, writers: undefined });
    await connection.close();
  },
);
