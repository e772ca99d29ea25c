import { expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import { failoverGrants, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test.skipIf(missing)(
  `a reserved connection closes when the primary dies, and the next uses the new primary ${
    missing ?? ""
  }`,
  async () => {
    await using cluster = await startCluster({ replicas: 1, grants: failoverGrants() });
    const [from, to] = cluster.nodes;
    if (from === undefined || to === undefined) throw new Error("There are two");
    await cluster.primary.query("create table notes (text text)");
    await cluster.waitCaughtUp();
    await using db = createHoldfast({
      endpoints: cluster.nodes.map((node) => ({
        id: node.name,
        connector: postgres(node.url()),
      })),
      alerts: false,
      closeTimeoutMs: 1_000,
    });
    await using listening = await db.reserve();
    await listening.query("listen news");
    await using writing = await db.reserve();
    await writing.query("begin");
    await writing.query("insert into notes values ('lost')");
    await from.kill();
    expect(await listening.closed).toMatchObject({ code: "UNAVAILABLE", endpoint: from.name });
    // A commit that is sent before the loss is noticed is ambiguous.
    await writing.closed;
    await expect(writing.query("commit")).rejects.toMatchObject({
      code: "UNAVAILABLE",
      executed: "no",
    });
    await db.failover(from.name, to.name);
    await using next = await db.reserve();
    expect(next.endpoint).toBe(to.name);
    expect((await next.query("select text from notes")).rows).toEqual([]);
    await next.query("insert into notes values ('kept')");
  },
);
