import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "../../../scripts/step.ts";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

const ROWS = 10_000;

test.skipIf(whyNoCluster())("the rows of a bulk insert are not cut into tokens", async () => {
  await using cluster = await startCluster({ replicas: 0 });
  const { primary } = cluster;
  await primary.migrate("create table bulk (id int, name text, active bool, at timestamptz)");
  const program = join(import.meta.dirname, "count-tokens.ts");
  const flags = ["--no-opt", "--no-maglev"];
  const { code, stdout, stderr } = await run("node", [...flags, program, primary.url(), `${ROWS}`]);
  if (code !== 0) throw new Error(stderr);
  const tokens = Object.entries<number>(JSON.parse(stdout));
  expect(tokens[0]?.[1]).toBeGreaterThan(0);
  expect(tokens.filter(([, count]) => count >= ROWS)).toEqual([]);
  expect(await primary.query("select count(*)::int from bulk"))
    .toMatchObject([{
      count: expect.toSatisfy((count) => Number(count) === 3 * ROWS * tokens.length),
    }]);
});
