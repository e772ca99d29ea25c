import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`a reserved connection to Neon ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  test("is one session from its first statement on", async () => {
    const endpoints = [{ id: "main", connector: neon(double.options()) }];
    await using db = createHoldfast({ endpoints, alerts: false });
    await using connection = await db.reserve();
    const pid = async () => (await connection.query("select pg_backend_pid() as pid")).rows;
    const first = await pid();
    await connection.query("select set_config('my.word', 'kept', false)");
    const { rows } = await connection.query("select current_setting('my.word') as word");
    expect(rows).toEqual([{ word: "kept" }]);
    const lock = "select pg_try_advisory_lock(3) as mine";
    expect((await connection.query(lock)).rows).toEqual([{ mine: true }]);
    expect(await db.reserve(async (other) => (await other.query(lock)).rows)).toEqual([{
      mine: false,
    }]);
    expect(await pid()).toEqual(first);
  });
});
