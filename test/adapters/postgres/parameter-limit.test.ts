import driver from "postgres";
import { expect, test } from "vitest";
import { postgres } from "../../../adapters/postgres/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import { startCluster } from "../../support/cluster/mod.ts";

test("the parameter limit equals that of postgres.js, and exceeding it is a ParameterError", async () => {
  await using cluster = await startCluster({ replicas: 0 });
  const url = cluster.primary.url();
  const connector = postgres(url);
  const most = connector.maxParams ?? 0;
  await using db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }] });
  const bare = driver(url, { max: 1 });
  const question = (count: number): [text: string, params: number[]] => {
    const params = Array.from({ length: count }, (_, at) => at);
    return [
      `select 1 as one where 1 in (${params.map((at) => `$${at + 1}::int`).join(", ")})`,
      params,
    ];
  };
  expect((await db.query(...question(most))).rows).toEqual([{ one: 1 }]);
  await expect(bare.unsafe(...question(most + 1))).rejects.toThrow("Max number of parameters");
  await expect(db.query(...question(most + 1)))
    .rejects.toMatchObject({ name: "ParameterError", expected: most, given: most + 1 });
  await bare.end();
});
