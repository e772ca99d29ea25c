import { expect, test } from "vitest";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { startCluster } from "../../../support/cluster/mod.ts";

const MOST = 65_535;

function insert(count: number): [text: string, params: number[]] {
  const params = Array.from({ length: count }, (_, at) => at + 1);
  return [`insert into t values (array[${params.map((n) => `$${n}::int`).join()}])`, params];
}

test("a statement takes as many parameters as the protocol, and one more is refused", async () => {
  await using cluster = await startCluster({ replicas: 0 });
  await cluster.primary.query("create table t (v int[])");
  await using db = connect(cluster.primary.url());
  const pool = new Pool(db);
  await pool.query(...insert(MOST));
  await db.query(...insert(MOST));
  await db.transaction((tx) => tx.query(...insert(MOST)));
  await expect(db.query(...insert(MOST + 1)))
    .rejects.toMatchObject({ name: "ParameterError", expected: MOST, given: MOST + 1 });
  await expect(pool.query(...insert(MOST + 1))).rejects.toThrow("can have 65535 parameters");
  const client = await pool.connect();
  await client.query("begin");
  await client.query(...insert(MOST));
  await expect(client.query(...insert(MOST + 1))).rejects.toThrow("can have 65535 parameters");
  await client.query("rollback");
  client.release();
  expect((await db.query(`select from t where v[${MOST}] = ${MOST}`)).rows).toHaveLength(3);
  await pool.end();
}, 120_000);
