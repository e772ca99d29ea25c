/** Which statements share a connection, and what a neighbour cannot do to them. */

import { describe, expect, test } from "vitest";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Client, READ, Server, WRITE } from "./stage.ts";

const upTo = (length: number) => Array.from({ length }, (_, i) => i + 1);

async function ids({ db }: Client, text: string, count: number, options = {}) {
  const results = await Promise.all(upTo(count).map((id) => db.query(text, [id, "pass"], options)));
  return results.map(({ rows }) => rows[0]?.["id"]);
}

describe.skipIf(whyNoCluster() !== undefined)("pipelining", () => {
  const server = new Server();

  test.each([READ, WRITE])("each caller gets its own result: %s", async (text) => {
    await using client = await server.client({ max: 3 });
    expect(await ids(client, text, 500)).toEqual(upTo(500));
    expect(client.pool.pipelined).toBeGreaterThan(400);
    expect(client.pool).toMatchObject({ created: 3, inUse: 0, waiting: 0 });
  });

  test("writes use every connection before they share one", async () => {
    await using client = await server.client({ max: 5 });
    await ids(client, WRITE, 5);
    expect(client.pool.pipelined).toBe(0);
  });

  test("no write is sent behind another while a transaction of this process may hold its lock", async () => {
    await using client = await server.client({ max: 3 });
    await client.db.transaction(async (tx) => {
      await tx.query("select 1");
      await ids(client, WRITE, 30);
    });
    expect(client.pool.pipelined).toBe(0);
  });

  test("is off with maxPipeline: 1, and for a statement of unknown cost", async () => {
    await using off = await server.client({ max: 1, maxPipeline: 1 });
    await ids(off, READ, 50);
    await using on = await server.client({ max: 2 });
    await ids(on, `${READ} where true`, 10);
    expect([off.pool.pipelined, on.pool.pipelined]).toEqual([0, 0]);
  });

  test("after many distinct statements, new reads are pipelined on their first run", async () => {
    await using client = await server.client({ max: 1 });
    const fresh = (n: number) => client.db.query(`select 1 as a${n}`);
    for (const n of upTo(300)) await fresh(n);
    await Promise.all(upTo(10).map((n) => fresh(300 + n)));
    expect(client.pool.pipelined).toBeGreaterThan(5);
  });

  test("a pool of one connection keeps the order of calls", async () => {
    await using client = await server.client({ max: 1 });
    const COUNT = "select count(*)::int as id from written where id > 0";
    await client.warm(COUNT, []);
    const counts = upTo(20).map(async () => {
      const [, { rows }] = await Promise.all([
        ids(client, WRITE, 2),
        client.db.query(COUNT),
        ids(client, READ, 1),
      ]);
      return rows[0]?.["id"];
    });
    expect(await Promise.all(counts)).toEqual(upTo(20).map((n) => 2 * n));
    expect(client.pool.pipelined).toBeGreaterThan(0);
  });

  test.each([0, 5])(
    "no more calls are accepted than max and a maxQueue of %i",
    async (maxQueue) => {
      await using client = await server.client({ max: 2, maxQueue });
      for (const _ of upTo(3)) {
        const all = await Promise.allSettled(upTo(20).map(() => ids(client, READ, 1)));
        expect(all.filter(({ status }) => status === "fulfilled")).toHaveLength(2 + maxQueue);
      }
    },
  );

  test("reads behind a slow read complete first, and the slow statement is no longer pipelined", async () => {
    await using client = await server.client({ max: 2 });
    client.occupy();
    const slow = client.db.query(READ, [9, "hang"]);
    const behind = ids(client, READ, 5);
    await server.hanging(1);
    expect(await client.settle(behind)).toEqual(upTo(5));
    await ids(client, READ, 20);
    expect(client.pool.pipelined).toBe(5);
    await server.unlock();
    expect((await slow).rows).toEqual([{ id: 9 }]);
    await client.idle();
    expect(client.pool.closed).toEqual({});
  });

  test.each([
    ["by default", { max: 2, pipelineWrites: undefined as never }, {}],
    ["in a pool of one connection", { max: 1 }, {}],
    ["if idempotent", { max: 2 }, { idempotent: true }],
    ["with a signal", { max: 2 }, { signal: new AbortController().signal }],
  ])("writes are not pipelined %s", async (_, pool, options) => {
    await using client = await server.client(pool);
    await ids(client, WRITE, 30, options);
    expect(client.pool.pipelined).toBe(0);
  });

  test("a select by execute() is never sent twice", async () => {
    await using client = await server.client({ max: 2 });
    await Promise.all(upTo(30).map((id) => client.db.execute(READ, [id, "pass"])));
    expect(client.pool.pipelined).toBe(0);
  });

  test("aborting a queued read does not cancel the running read", async () => {
    await using client = await server.client({ max: 1 });
    const abort = new AbortController();
    client.occupy();
    const running = client.db.query(READ, [9, "hang"]);
    const behind = ids(client, READ, 1, { signal: abort.signal });
    await server.hanging(1);
    abort.abort();
    await expect(behind).rejects.toMatchObject({ name: "AbortedError" });
    await client.clock.advance(60);
    await server.unlock();
    expect(await running).toMatchObject({ rows: [{ id: 9 }], attempts: 1 });
    expect(client.pool).toMatchObject({ pipelined: 1, created: 1 });
  });

  test("a table that was altered fails no statement", async () => {
    await server.admin.query("create table altered as select 1 as a");
    await using client = await server.client({ max: 1 });
    await client.warm("select * from altered", []);
    await server.admin.query("alter table altered add b int default -2");
    client.occupy();
    const all = await Promise.all(upTo(5).map(() => client.db.query("select * from altered")));
    expect(all.map(({ rows }) => rows)).toEqual(upTo(5).map(() => [{ a: 1, b: -2 }]));
    expect(client.pool.pipelined).toBe(4);
  });

  test("a serialisation or parsing error fails only its own call", async () => {
    const parse = (text: string) => text === "13" ? JSON.parse("{") : Number(text);
    const types = { odd: { to: 23, from: [23], serialize: String, parse } };
    await using client = await server.client({ max: 1 }, { types });
    client.occupy();
    const params = [[1, "pass"], [13, "pass"], [2, "pass"], [3, "\ud800"], [4, "pass"]];
    const all = await Promise.allSettled(params.map((each) => client.db.query(READ, each)));
    expect(all.map((one) => one.status === "fulfilled" && one.value.rows[0]?.["id"])).toEqual([
      1,
      false,
      2,
      false,
      4,
    ]);
    expect(client.pool).toMatchObject({ pipelined: 2, created: 1 });
  });

  test("slow statements leave one connection free while fast statements keep arriving", async () => {
    await using client = await server.client({ max: 5 });
    const report = () => client.db.query(`${READ} from (select) as report`, [1, "hang"]);
    const first = report();
    await server.hanging(1);
    await client.clock.advance(50);
    await server.unlock();
    await first;
    await client.idle();

    await server.admin.query("select pg_advisory_lock(1)");
    await ids(client, READ, 1);
    const reports = upTo(8).map(report);
    await server.hanging(4);
    expect(await ids(client, READ, 50)).toEqual(upTo(50));
    expect(client.pool).toMatchObject({ inUse: 4, waiting: 4 });
    await client.clock.advance(100);
    await server.hanging(5);
    await server.unlock();
    await Promise.all(reports);
  });

  test("integers of every size round-trip", async () => {
    await using client = await server.client({ max: 1 });
    const text = "select $1::int8::text as n, $2::int2 as small";
    await client.warm(text, [1, 1]);
    const edges = [2 ** 31, 2 ** 32, ...Array.from({ length: 12 }, (_, power) => 10 ** power)];
    const numbers = edges.flatMap((n) => [n - 1, n, -n]);
    const answers = await Promise.all(numbers.map((n) => client.db.query(text, [n, 32_767])));
    expect(answers.map(({ rows }) => rows[0])).toEqual(
      numbers.map((n) => ({ n: `${n}`, small: 32_767 })),
    );
  });

  test.each([{ to: 20, from: [] }, { to: 1700, from: [20] }])(
    "a custom serializer writes integers in every run: %o",
    async (oids) => {
      const cents = { ...oids, serialize: (n: number) => `${n}00`, parse: String };
      await using client = await server.client({ max: 1 }, { types: { cents } });
      for (const _ of upTo(20)) {
        expect((await client.db.query("select $1::int8::text as n", [7])).rows).toEqual([{
          n: "700",
        }]);
      }
    },
  );

  test("column names are never evaluated as code, and prepared runs match the first run", async () => {
    await using client = await server.client({ max: 1 });
    const columns =
      `(-2147483648)::int as "a""];throw 1;//", 4294967295::oid as "1", null::int2 as constructor, $1::text as t, 0 as t2, '' as t2`;
    for (const text of [`select ${columns}`, `select ${columns}, 1 as __proto__`]) {
      const run = async () => Object.entries((await client.db.query(text, ["aĀé😀"])).rows[0]!);
      const first = await run();
      expect(first).toContainEqual(["t", "aĀé😀"]);
      for (const _ of upTo(3)) expect(await run()).toEqual(first);
    }
  });
});
