import { Logger, makeWorkerUtils, run } from "graphile-worker";
import { expect, test } from "vitest";
import { until } from "../../../../support/cluster/mod.ts";
import { isWithoutServers, POOLS } from "./pools.ts";

const logger = new Logger(() => () => {});

test.skipIf(isWithoutServers).each(POOLS)("Graphile Worker works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  const greeted: string[] = [];
  const runner = await run({
    pgPool: pool,
    logger,
    concurrency: 2,
    noHandleSignals: true,
    // Longer than the test: a job is told by LISTEN and NOTIFY.
    pollInterval: 600_000,
    taskList: {
      hello: async (payload, helpers) => {
        const { rows } = await helpers.query<{ name: string }>(
          "select $1::jsonb ->> 'name' as name",
          [payload],
        );
        greeted.push(rows[0]?.name ?? "");
      },
    },
  });
  await runner.addJob("hello", { name: "Bobby Tables" });
  const others = await makeWorkerUtils({ pgPool: pool, logger });
  await others.addJob("hello", { name: "Ada" });
  // Before `stop()`, which does not wait for it.
  await until(async () => {
    const { rowCount } = await pool.query("select from graphile_worker.jobs");
    return greeted.length === 2 && rowCount === 0;
  }, { what: "both jobs to be done and noted" });
  expect(greeted.toSorted()).toEqual(["Ada", "Bobby Tables"]);
  await runner.stop();
  await others.release();

  await readByReplica("from graphile_worker.jobs", async () => {
    expect((await pool.query("select * from graphile_worker.jobs")).rows).toEqual([]);
  });
});
