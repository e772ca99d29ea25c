/** `.cancel()`, `.signal()` and the timeouts of `holdfast/compat/postgres`: the caller hears what the server did. */

import { getEventListeners } from "node:events";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { createHoldfast, findHoldfastError } from "../../../../mod.ts";
import { startProxy, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { TestServer, WAYS } from "./postgres-server.ts";
import { failureOf } from "./statements.ts";

describe.skipIf(whyNoCluster())("cancelling", () => {
  const server = new TestServer(0), { open, openOn, stored } = server;
  const admin = (text: string) => server.cluster.primary.query(text);
  const waitsFor = (event: string) =>
    until(
      async () =>
        (await admin(`select from pg_stat_activity where wait_event = '${event}'`)).length > 0,
      { what: "the statement waits" },
    );
  beforeEach(async () => void await admin("delete from notes"));

  describe.each(WAYS)("on %s", (way) => {
    test("a running write fails with the server's error, and stores nothing", async () => {
      const sql = await openOn(way);
      const write = sql`insert into notes select 1, pg_sleep(60)::text`.execute();
      await waitsFor("PgSleep");
      await write.cancel();
      const error = await failureOf(write);
      expect(error).toMatchObject({ name: "PostgresError", code: "57014" });
      expect(findHoldfastError(error)?.executed).toBe("no");
      expect(await stored()).toEqual([]);
    });

    test("the signal of one statement cancels its batch, and leaves no listener", async () => {
      const sql = await openOn(way), controller = new AbortController(), { signal } = controller;
      const quick = sql`select 1`.signal(signal);
      await Promise.all([sql.batch([quick]), quick]);
      expect(getEventListeners(signal, "abort")).toEqual([]);
      void waitsFor("PgSleep").then(() => controller.abort());
      const parts = [sql`insert into notes values (1)`, sql`select pg_sleep(60)`.signal(signal)];
      expect(await failureOf(sql.batch(parts))).toMatchObject({ code: "57014", index: 1 });
      expect(await stored()).toEqual([]);
    });

    test("a transaction goes on after a savepoint whose statement a signal has cancelled", async () => {
      const sql = await openOn(way), controller = new AbortController();
      void waitsFor("PgSleep").then(() => controller.abort());
      const code = await sql.begin(async (tx) => {
        await tx`insert into notes values (1)`;
        const slow = tx.savepoint((inner) => inner`select pg_sleep(60)`.signal(controller.signal));
        const { code } = await failureOf(slow);
        await tx`insert into notes values (2)`;
        return code;
      });
      expect([code, await stored()]).toEqual(["57014", [1, 2]]);
    });

    test("a cancel at any moment says truly whether the write ran, and hits no other statement", async () => {
      const sql = await openOn(way), written: number[] = [];
      for (let id = 0; id < 240; id += 4) {
        const all = [0, 1, 2, 3].map((at) => sql`insert into notes values (${id + at})`.execute());
        const outcomes = Promise.allSettled(all);
        for (let turns = id % 7; turns > 0; turns--) await new Promise(setImmediate);
        await all[1]?.cancel();
        const codes = (await outcomes).map((one) => one.status === "rejected" && one.reason.code);
        expect(codes).toEqual([false, codes[1] && "57014", false, false]);
        written.push(...codes.flatMap((code, at) => code ? [] : id + at));
      }
      expect(await stored()).toEqual(written);
    });
  });

  test("a pipelined statement that a cancel hits in place of another is sent again", async () => {
    const sql = open({ max: 1 }), locker = await open().reserve();
    const read = (table: string) => sql`select count(*)::int as n from ${sql(table)}`.execute();
    await admin("create table others ()");
    for (let round = 0; round < 50; round++) await Promise.all([read("notes"), read("others")]);
    await locker`begin`;
    await locker`lock notes, others`;
    const [blocked, behind] = [read("notes"), read("others")];
    await waitsFor("relation");
    await behind.cancel();
    expect((await failureOf(behind)).code).toBe("57014");
    await locker`rollback`;
    locker.release();
    expect(await blocked).toEqual([{ n: 0 }]);
  });

  test.each([1, 2])(
    "with max: %i, a statement that waits for a connection is never sent",
    async (max) => {
      const sql = open({ max });
      const held = await Promise.all(Array.from({ length: max }, () => sql.reserve()));
      const write = sql`insert into notes values (1)`.execute();
      const transaction = sql.begin((tx) => tx`insert into notes values (2)`);
      const reservation = sql.reserve().signal(AbortSignal.abort());
      const failures = Promise.all([write, transaction, reservation].map(failureOf));
      await Promise.all([write.cancel(), transaction.cancel()]);
      expect((await failures).map(({ code }) => code)).toEqual(["57014", "57014", "57014"]);
      for (const one of held) one.release();
      await sql.end();
      expect(await stored()).toEqual([]);
    },
  );

  test("statements that were cancelled unsent count against no endpoint", async () => {
    const db = server.client(server.url, { pool: { max: 1 } }), sql = open({}, db);
    const held = await sql.reserve();
    const all = Array.from({ length: 50 }, () => sql`insert into notes values (1)`.execute());
    await until(() => sql.stats.waiting === 50, { what: "all wait" });
    await Promise.all(all.map((one) => one.cancel()));
    held.release();
    await sql`insert into notes values (2)`;
    expect(await stored()).toEqual([2]);
    expect(db.stats().endpoints[0]).toMatchObject({ health: "alive", pool: { created: 1 } });
  });

  test("a signal that does not fire changes nothing, and keeps no listener", async () => {
    const sql = open(), { signal } = new AbortController();
    expect(await sql`select 1 as n`.signal(signal)).toEqual([{ n: 1 }]);
    await sql.begin((tx) => tx.batch([tx`select 1`]).signal(signal)).signal(signal);
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });

  test("a cursor stops before its next rows", async () => {
    const seen: number[] = [], query = open()`select generate_series(1, 1000) as n`;
    const error = await failureOf(query.cursor(async ([row]) => {
      if (seen.push(row["n"]) === 2) await query.cancel();
    }));
    expect([error.code, seen]).toEqual(["57014", [1, 2]]);
  });

  test("query_timeout keeps the session of max: 1, and counts the wait for it", async () => {
    const sql = open({ max: 1, query_timeout: 0.5, cancel_timeout: 60 });
    await until(() => sql`select`.then(Boolean, () => false), { what: "it is connected" });
    await sql`create temp table kept ()`;
    const error = await failureOf(sql`select pg_sleep(60)`);
    expect(error).toMatchObject({ code: "QUERY_TIMEOUT", cause: { code: "57014" } });
    const held = await sql.reserve();
    expect((await failureOf(sql`insert into notes values (1)`)).code).toBe("QUERY_TIMEOUT");
    held.release();
    expect([await sql`table kept`, await stored()]).toEqual([[], []]);
  });

  test("queue_timeout ends the wait for the session of max: 1", async () => {
    const sql = open({ max: 1, queue_timeout: 2 }), held = await sql.reserve();
    const failures = Promise.all([sql`insert into notes values (1)`, sql.reserve()].map(failureOf));
    await until(() => sql.stats.waiting === 2, { what: "both wait" });
    expect((await failures).map(({ code }) => code)).toEqual(["QUEUE_TIMEOUT", "QUEUE_TIMEOUT"]);
    held.release();
    expect(await sql`table notes`).toEqual([]);
  });

  test("a write whose server does not answer the cancel is of unknown outcome", async () => {
    await using proxy = await startProxy(server.cluster.primary.port);
    const sql = open({ port: proxy.port, cancel_timeout: 0.2 }), locker = await open().reserve();
    await locker`begin`;
    await locker`lock notes`;
    const write = sql`insert into notes values (1)`.execute();
    await waitsFor("relation");
    await proxy.behave({ kind: "blackHole" });
    await write.cancel();
    const error = await failureOf(write);
    expect(error).toMatchObject({
      code: "CONNECTION_DESTROYED",
      cause: { code: "CANCEL_UNANSWERED" },
    });
    expect(findHoldfastError(error)?.executed).toBe("unknown");
    locker.release();
  });

  test("on a client of another driver it is refused by name", () => {
    const db = createHoldfast({ endpoints: [{ id: "db", connector: postgresJs(server.url) }] });
    onTestFinished(() => db.close());
    const query = open({}, db)`select 1`;
    expect(() => query.cancel()).toThrow(
      'cancel() needs a URL, or a client of "holdfast/postgres"',
    );
    expect(() => query.describe()).toThrow("describe() needs a URL");
  });
});
