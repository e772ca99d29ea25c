/** Statements of `holdfast/compat/postgres` that start together share round trips, and each has the outcome that it has alone. */

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import realPostgres from "postgres";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import type { Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import {
  startPgpool,
  startPooler,
  until,
  whyNoCluster,
  whyNoPgpool,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";
import { TestServer } from "./postgres-server.ts";

const upTo = (length: number, from = 1) => Array.from({ length }, (_, i) => from + i);
const insert = (sql: Pick<Sql, "unsafe">, id: number) =>
  (sql as Sql)`insert into notes values (${id}, ${`note ${id}`})`;

/** The count of each statement, or the code of its error. */
async function outcomes(all: readonly PromiseLike<{ count: number }>[]): Promise<unknown[]> {
  return (await Promise.allSettled(all)).map((one) =>
    one.status === "fulfilled" ? one.value.count : one.reason.code
  );
}

describe.skipIf(whyNoCluster())("statements that start together", () => {
  const server = new TestServer(1), { named, open, stored, terminate, sleeps } = server;
  beforeEach(async () => void await server.cluster.primary.query("delete from notes"));

  async function urlVia(way: string): Promise<string> {
    if (way === "directly") return server.url;
    const pooler = way === "through PgBouncer"
      ? await startPooler(server.cluster, { mode: "transaction", size: 2 })
      : await startPgpool(server.cluster);
    onTestFinished(() => pooler[Symbol.asyncDispose]());
    return pooler.url();
  }

  describe.each([
    "directly",
    ...whyNoPooler() ? [] : ["through PgBouncer"],
    ...whyNoPgpool() ? [] : ["through pgpool-II"],
  ])("%s", (way) => {
    test("a write that fails among 200 fails alone, and each commits by itself", async () => {
      const sql = open({}, await urlVia(way));
      await insert(sql, 150);
      expect(await outcomes(upTo(200).map((id) => insert(sql, id))))
        .toEqual(upTo(200).map((id) => id === 150 ? "23505" : 1));
      expect(await server.cluster.primary.query("select distinct xmin::text from notes"))
        .toHaveLength(200);
    });

    test("with max: 1, reads see exactly the writes before them", async () => {
      const sql = open({ max: 1 }, await urlVia(way));
      // pgpool-II sends a read that locks to the primary.
      const reads = () => upTo(3).map(() => sql`select id from notes for share`);
      expect(await outcomes(upTo(10).flatMap((id) => [insert(sql, id), ...reads()])))
        .toEqual(upTo(10).flatMap((id) => [1, id, id, id]));
    });

    test("with max: 1, a read that fails among 50 new ones fails alone", async () => {
      const sql = open({ max: 1 }, await urlVia(way));
      expect(await outcomes(upTo(50).map((n) => sql`select 1 / (${n}::int - 7)`)))
        .toEqual(upTo(50).map((n) => n === 7 ? "22012" : 1));
    });

    test("with max: 1, a transaction's statements have the outcomes that postgres.js gives them", async () => {
      const url = await urlVia(way), real = realPostgres(url, { max: 1, prepare: false });
      onTestFinished(() => real.end());
      async function run(sql: Sql): Promise<unknown> {
        let seen: unknown;
        const ended = await sql.begin(async (tx) => {
          seen = await outcomes([1, 2, 3, 2, 4, 5].map((id) => insert(tx, id)));
        }).catch((error) => error.code);
        return [seen, ended, await stored()];
      }
      const expected = [[1, 1, 1, "23505", "25P02", "25P02"], "23505", []];
      expect(await run(open({ max: 1 }, url))).toEqual(expected);
      if (way === "directly") expect(await run(real as unknown as Sql)).toEqual(expected);
    });

    test("with max: 1, a savepoint undoes only its own statements", async () => {
      await open({ max: 1 }, await urlVia(way)).begin(async (tx) => {
        await Promise.all(upTo(5).map((id) => insert(tx, id)));
        await tx.savepoint((inner) => [6, 7, 1, 8].map((id) => insert(inner, id))).catch(() => {});
        await Promise.all([9, 10].map((id) => insert(tx, id)));
      });
      expect(await stored()).toEqual([1, 2, 3, 4, 5, 9, 10]);
    });
  });

  test.skipIf(whyNoPooler()).each([2, 3])(
    "a first burst is answered if its later logins take all %i sessions of PgBouncer",
    async (size) => {
      await using pooler = await startPooler(server.cluster, { mode: "session", size });
      let accepted = 0;
      // The first connection, on which the server's role is asked for, is never passed on.
      const relay = createServer((client) => {
        client.on("error", () => {});
        if (++accepted === 1) return void client.resume();
        const upstream = connect(pooler.port, "127.0.0.1");
        pipeline(client, upstream, client, () => {});
      }).listen(0, "127.0.0.1");
      await once(relay, "listening");
      onTestFinished(() => void relay.close());
      const sql = open({ port: (relay.address() as AddressInfo).port, connect_timeout: 600 });
      expect(await outcomes(upTo(30).map((n) => sql`select ${n}::int`))).toEqual(Array(30).fill(1));
    },
  );

  test("with max: 1, a transaction keeps the order around a setting, a script and a COMMIT", async () => {
    const sql = open({ max: 1 });
    const tenant = (tx: Pick<Sql, "unsafe">) =>
      tx.unsafe(
        "select current_setting('app.tenant', true) as name, count(*)::int as n from notes",
      );
    const results = await sql.begin((tx) => [
      insert(tx, 1),
      insert(tx, 2),
      tx`set app.tenant = 'ann'`,
      insert(tx, 3),
      tenant(tx),
      tx.unsafe("insert into notes values (4); insert into notes values (5)"),
      tx`commit`,
      insert(tx, 6),
      tenant(tx),
    ]).catch((error: unknown) => error);
    expect(results).toMatchObject({ 4: [{ name: "ann", n: 3 }], 8: [{ name: "ann", n: 6 }] });
    expect(await server.cluster.primary.query("select distinct xmin::text from notes"))
      .toHaveLength(2);
  });

  test("with max: 1, a value that is refused unsent fails its transaction", async () => {
    const ended = open({ max: 1 }).begin((tx) => [
      insert(tx, 1),
      insert(tx, 2),
      tx`insert into notes values (3, ${new Map() as never})`,
      insert(tx, 4),
    ]);
    await expect(ended).rejects.toThrow(/parameter for a text is an object/);
    expect(await stored()).toEqual([]);
  });

  test("with max: 1, a transaction whose connection is lost has written nothing, and the next one runs", async () => {
    const sql = open({ ...named(), max: 1 });
    const ended = sql.begin((tx) => [
      insert(tx, 1),
      insert(tx, 2),
      tx`select pg_sleep(60)`,
      insert(tx, 3),
    ]).catch((error: unknown) => error);
    await sleeps();
    await terminate();
    expect(findHoldfastError(await ended)).toMatchObject({ executed: "no" });
    await sql.begin((tx) => [4, 5, 6].map((id) => insert(tx, id)));
    expect(await stored()).toEqual([4, 5, 6]);
  });

  test("with max: 1, a write that runs again stays ahead of those behind it", async () => {
    await server.cluster.primary.migrate(`create sequence tries;
      create function fail_once() returns int language plpgsql as $$ begin
        if nextval('tries') = 30 then raise exception using errcode = '40P01'; end if;
        return 0;
      end $$`);
    const sql = open({ max: 1 });
    await Promise.all(
      upTo(50).map((n) =>
        sql`insert into notes select count(*) + 1 + fail_once(), ${String(n)}::text from notes`
      ),
    );
    expect(await server.cluster.primary.query("select from notes where id::text = text"))
      .toHaveLength(50);
  });

  test("in a restart, no write is stored twice, and each that fails has an unknown outcome", async () => {
    const sql = open(), { primary } = server.cluster;
    const succeeded: number[] = [], failures: unknown[] = [], state = { isOver: false };
    const writing = (async () => {
      for (let from = 1; !state.isOver; from += 50) {
        await Promise.all(
          upTo(50, from).map((id) =>
            insert(sql, id).then(() => succeeded.push(id), (error) => failures.push(error))
          ),
        );
      }
    })();
    const goesOn = (from: number) =>
      until(() => succeeded.length > from + 200, { what: "further writes" });
    await goesOn(0);
    await primary.stop();
    await primary.start();
    await goesOn(succeeded.length);
    state.isOver = true;
    await writing;
    expect(await stored()).toEqual(expect.arrayContaining(succeeded));
    // Only the statement that each connection was running: those behind it are sent again.
    expect(failures.length).toBeLessThanOrEqual(10);
    expect(failures.filter((one) => findHoldfastError(one)?.executed !== "unknown")).toEqual([]);
  });
});
