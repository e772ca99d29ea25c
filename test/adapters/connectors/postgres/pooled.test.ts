/** Behind a pooler any session may serve the next statement, and knows those of others. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const PREPARE = { prepare: true };

let cluster: Cluster;
beforeAll(async () => {
  if (missing === undefined) cluster = await startCluster({ replicas: 0 });
});
afterAll(() => cluster?.stop());

describe.skipIf(missing).each(
  [
    ["transaction", 0],
    ["transaction", 200],
    ["session", 0],
    ["session", 200],
    ["statement", 0],
    ["statement", 200],
  ] as const,
)(`PgBouncer in %s mode, %i prepared statements ${missing ?? ""}`, (mode, prepared) => {
  let pooler: Pooler;
  let open: Connection[] = [];
  beforeAll(async () => {
    pooler = await startPooler(cluster, { mode, prepared, size: 3 });
  });
  afterEach(async () => {
    await Promise.all(open.map((connection) => connection.close()));
    open = [];
  });
  afterAll(() => pooler?.[Symbol.asyncDispose]());

  async function connect(options: { readonly prepare?: boolean } = {}): Promise<Connection> {
    // Another connector each time, as in another process: nothing is shared but the server's sessions.
    const connector = postgres({ url: pooler.url(), ...options });
    const connection = await connector.connect({ timeoutMs: 10_000 });
    open.push(connection);
    return connection;
  }

  test("concurrent queries each get their own result", async () => {
    const connections = [await connect(), await connect(), await connect({ prepare: false })];
    for (let round = 0; round < 20; round++) {
      await Promise.all(connections.map(async (connection, i) => {
        const text = `select $1::int * ${i + 1} as n, ${round % 4} as of`;
        const { rows } = await connection.run(text, [round], PREPARE);
        expect(rows).toEqual([{ n: round * (i + 1), of: round % 4 }]);
      }));
    }
  });

  test("processId, toldRole and replication are undefined, and inspect() still works", async () => {
    const connection = await connect();
    const { processId, toldRole, replication } = connection;
    expect({ processId, toldRole, replication }).toEqual({});
    expect(await connection.inspect()).toMatchObject({ role: "primary" });
  });

  test("destroy() cancels its own statement and no other client's", async () => {
    const other = await connect();
    for (let round = 0; round < 8; round++) {
      const connection = await connect();
      const cut = connection.run(`select pg_sleep(600) as cut_${mode}`, [], PREPARE)
        .catch((failure: unknown) => failure);
      if (round % 2 === 0) await running(`cut_${mode}`, 1);
      connection.destroy();
      expect(await cut).toMatchObject({ code: "CONNECTION_DESTROYED" });
      // With all other sessions taken it gets the one that is free again.
      await Promise.all([
        expect(other.run("select pg_sleep(0.01) is not null as slept", [], PREPARE))
          .resolves.toMatchObject({ rows: [{ slept: true }] }),
        running(`cut_${mode}`, 0),
      ]);
    }
  });

  test("every connection sees the new columns of an altered table", async () => {
    await cluster.primary.query("drop table if exists seats");
    await cluster.primary.query("create table seats (id int, at timestamp)");
    await cluster.primary.query("insert into seats values (1, null)");
    const connector = postgres(pooler.url());
    const connections = [1, 2].map(() => connector.connect({ timeoutMs: 10_000 }));
    open.push(...await Promise.all(connections));
    const read = (): Promise<unknown[]> =>
      Promise.all(open.map((one) => one.run("select * from seats where id = $1", [1], PREPARE)));
    for (let i = 0; i < 3; i++) await read();
    await cluster.primary.query("alter table seats add more int default 7");
    for (let i = 0; i < 3; i++) {
      expect(await read()).toMatchObject([{ rows: [{ more: 7 }] }, { rows: [{ more: 7 }] }]);
    }
  });

  async function running(mark: string, count: number): Promise<void> {
    const text = "select 1 from pg_stat_activity where state = 'active' and query like $1";
    await until(async () => {
      return (await cluster.primary.query(text, [`select pg_sleep(600) as ${mark}%`])).length ===
        count;
    }, { what: `${count} running as ${mark}` });
  }
});
