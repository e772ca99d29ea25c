/** What an operator is told of a primary that starts again after a crash and a failover, on real servers. */

import { expect, test } from "vitest";
import { checkHealth } from "../../../src/check-health.ts";
import { failoverMethod } from "../../../src/operator-abilities.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { createHoldfast, type Holdfast, type Stats } from "../../../mod.ts";
import { type ClusterNode, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();

test.skipIf(missing)(
  `a warm and a new client explain a replaced primary ${missing ?? ""}`,
  async () => {
    await using cluster = await startCluster({ replicas: 1, names: ["a", "b"] });
    const [a, b] = cluster.nodes as [ClusterNode, ClusterNode];
    await a.query("create role app login");
    await cluster.waitCaughtUp();
    const store = memoryStore();
    const open = (): Holdfast =>
      createHoldfast({
        endpoints: [a, b].map(({ name, port }) => ({
          id: name,
          connector: postgres(`postgres://app@127.0.0.1:${port}/postgres`),
        })),
        store,
        warnings: false,
      });
    async function ofNewClient(): Promise<Stats> {
      await using fresh = open();
      await checkHealth(fresh, "statistics", () => {});
      return fresh.stats();
    }
    await using db = open();
    const probeUntil = (what: string, isMet: () => boolean) =>
      until(() => db.discover().then(isMet), { what });
    let advice = "";
    db.on("returned", ({ because }) => advice = because);
    await db.discover();
    await a.kill();
    await db.discover();
    await b.promote();
    await probeUntil(
      "the record of the failover",
      () => db.stats().sharing?.changes?.some(({ change }) => change === "primary") === true,
    );
    await a.start();
    await probeUntil("the advice", () => advice !== "");
    expect(advice).toMatch(/CHECKPOINT on "b", then pg_rewind -R.*pg_basebackup/);
    const both = await ofNewClient();
    expect(both.alertMessages?.["secondPrimary"]).toContain("(a, beside b)");
    expect(both.replacedPrimary).toBeUndefined();

    await b.kill();
    await db.discover();
    for (const { replacedPrimary } of [db.stats(), await ofNewClient()]) {
      expect(replacedPrimary).toEqual({ id: "a", by: "b" });
    }
    expect(await failoverMethod(db, "b", "a")).toBe("choice");

    await a.kill();
    expect((await ofNewClient()).replacedPrimary).toBeUndefined();
  },
  120_000,
);
