import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../../../../adapters/connectors/postgres/mod.ts";
import { startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

test.skipIf(whyNoCluster())(
  "connects where net.connect refuses onread, as in Deno 2.5",
  async () => {
    await using cluster = await startCluster({ replicas: 0 });
    const spy = vi.spyOn(net, "connect").mockImplementation((options: unknown) => {
      if (!Object.hasOwn(options as object, "onread")) {
        return net.createConnection(options as never);
      }
      throw Object.assign(new Error("Not implemented"), { code: "ERR_NOT_IMPLEMENTED" });
    });
    onTestFinished(() => spy.mockRestore());
    await using db = connect(cluster.primary.url());
    const { rows } = await db.query("select repeat('x', 300000) as text");
    expect(rows).toEqual([{ text: "x".repeat(300_000) }]);
    expect(spy.mock.results[0]?.type).toBe("throw");
  },
);
