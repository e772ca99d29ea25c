/** In a pool of one connection, reads share it before their text has proved quick. */

import { describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { startPooler, until, whyNoCluster, whyNoPooler } from "../../../support/cluster/mod.ts";
import { READ, Server } from "./stage.ts";

const NEW_READ = `${READ} where true`;
const upTo = (length: number) => Array.from({ length }, (_, i) => i + 1);

async function ids(db: Holdfast, count: number): Promise<unknown[]> {
  const results = await Promise.all(upTo(count).map((id) => db.query(NEW_READ, [id, "pass"])));
  return results.map(({ rows }) => rows[0]?.["id"]);
}

function pipelined(db: Holdfast): number {
  return db.stats().endpoints.reduce((sum, { pool }) => sum + (pool.pipelined ?? 0), 0);
}

describe.skipIf(whyNoCluster() !== undefined)("a pool of one connection", () => {
  const server = new Server();

  function newClient(urls: string[], pool: object = {}): Holdfast {
    const db = connect(urls, {
      pool: { max: 1, ...pool },
      classify: { readingFunctions: ["act"] },
    });
    onTestFinished(() => db.close());
    return db;
  }

  test("pipelines the first reads of a new client", async () => {
    const db = newClient([server.cluster.primary.url()]);
    expect(await ids(db, 10)).toEqual(upTo(10));
    expect(pipelined(db)).toBe(9);
  });

  test("does not if a read may leave the queue at its acquireTimeoutMs", async () => {
    const db = newClient([server.cluster.primary.url()], { acquireTimeoutMs: 60_000 });
    await ids(db, 10);
    expect(pipelined(db)).toBe(0);
  });

  test("sends at most 20 reads of unknown cost together", async () => {
    await using client = await server.client({ max: 1 });
    client.occupy();
    const all = Promise.all(upTo(50).map((id) => client.db.query(NEW_READ, [id, "hang"])));
    await server.hanging(1);
    expect(client.pool).toMatchObject({ pipelined: 19, waiting: 30 });
    await server.unlock();
    await all;
  });

  test("cancels a slow read whose caller has left, and answers those behind it", async () => {
    await using client = await server.client({ max: 1 });
    const abort = new AbortController();
    client.occupy();
    const slow = client.db.query(NEW_READ, [9, "hang"], { signal: abort.signal });
    const behind = ids(client.db, 5);
    await server.hanging(1);
    abort.abort();
    await expect(slow).rejects.toMatchObject({ name: "AbortedError" });
    expect(await client.settle(behind)).toEqual(upTo(5));
    await server.hanging(0);
  });

  test("runs a read that is sent again after a migration before a later write", async () => {
    await server.admin.query("create table counted as select 1 as a");
    await using client = await server.client({ max: 1 });
    const read = () => client.db.query("select * from counted");
    await client.warm("select * from counted", []);
    await server.admin.query("alter table counted add b int");
    client.occupy();
    const [first, second] = await Promise.all([
      read(),
      read(),
      client.db.query("update counted set a = 2"),
    ]);
    expect([first.rows, second.rows]).toEqual([[{ a: 1, b: null }], [{ a: 1, b: null }]]);
  });

  test("answers all reads of a pipeline whose connection is ended", async () => {
    await using client = await server.client({ max: 1 });
    client.occupy();
    const all = Promise.all([client.db.query(NEW_READ, [9, "hang"]), ids(client.db, 5)]);
    const [pid] = await server.hanging(1);
    await server.admin.query("select pg_terminate_backend($1, 5000)", [pid]);
    await server.unlock();
    expect(await client.settle(all)).toMatchObject([{ rows: [{ id: 9 }] }, upTo(5)]);
  });

  test.skipIf(whyNoPooler() !== undefined)(
    "answers reads that exceed PgBouncer's query_timeout only together",
    async () => {
      const settings = { query_timeout: 2 };
      await using pooler = await startPooler(server.cluster, { mode: "transaction", settings });
      const db = newClient([pooler.url()]);
      const results = await Promise.all(
        upTo(10).map((n) => db.query(`select pg_sleep(0.3), ${n} as n${n}`)),
      );
      expect(results.map(({ rows }, i) => rows[0]?.[`n${i + 1}`])).toEqual(upTo(10));
      await until(() => /closing because: query.timeout/.test(pooler.log()), {
        what: "the pooler's timeout",
      });
    },
  );
});

describe.skipIf(whyNoCluster() !== undefined)("a larger pool", () => {
  const server = new Server();

  test("pipelines the calls that wait as soon as their text has proved quick", async () => {
    await using client = await server.client({ max: 2 });
    expect(await ids(client.db, 100)).toEqual(upTo(100));
    expect(client.pool.pipelined).toBeGreaterThan(50);
    expect(client.pool.pipelined).toBeLessThanOrEqual(100 - 16);
  });
});
