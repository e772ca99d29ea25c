import { expect, test } from "vitest";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { Server, WRITE } from "./stage.ts";

const missing = whyNoCluster();
const server = missing ? undefined : new Server();

test.skipIf(missing)("each write of a pipeline on a replaced primary is ambiguous", async () => {
  await using client = await server!.client({ max: 2 });
  const { db } = client;
  const before = client.pool.pipelined ?? 0;
  client.occupy();
  // More than one pipeline takes.
  const writes = Array.from({ length: 40 }, (_, i) => i + 1).map((id) =>
    db.query(WRITE, [id, "hang"]).then(() => "ok", ({ name }) => name)
  );
  await server!.hanging(2);
  expect(client.pool.pipelined).toBeGreaterThan(before);
  db.addEndpoint({ id: "b", connector: scripted({ generation: 2 }) });
  await client.settle(db.discover());
  expect(db.stats().primary).toBe("b");
  const sent = 2 + (client.pool.pipelined ?? 0) - before;
  await server!.unlock();
  const outcomes = await client.settle(Promise.all(writes));
  expect(outcomes.filter((name) => name === "AmbiguousWriteError")).toHaveLength(sent);
});
