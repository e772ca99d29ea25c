/** The connections of `holdfast/compat/postgres`: who shares them, when they end, and the one session of `max: 1`. */

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { attachDatabasePool } from "@vercel/functions";
import { describe, expect, test, vi } from "vitest";
import { postgres as connectorOf } from "../../../../adapters/connectors/postgres/mod.ts";
import postgres, { type Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { VercelInstance } from "../../../support/vercel-instance.ts";
import { TestServer } from "./postgres-server.ts";
import { failureOf } from "./statements.ts";

describe.skipIf(whyNoCluster())(
  `the connections of holdfast/compat/postgres ${whyNoCluster() ?? ""}`,
  () => {
    const server = new TestServer(0),
      { named, connections, terminate, sleeps, open, client } = server;

    test(
      "a burst's surplus connections close, except with idle_timeout or a function's state",
      async () => {
        const burst = async (sql: Sql): Promise<void> => {
          const reserved = await Promise.all([1, 2, 3].map(() => sql.reserve()));
          await Promise.all(reserved.map((one) => one`select 1`));
          for (const one of reserved) one.release();
        };
        const withState = open(named());
        await burst(withState);
        await withState`select set_tenant('ann')`;
        const kept = [
          withState,
          open({ ...named(), idle_timeout: 0 }),
          open({ ...named(), idle_timeout: 60 }),
        ];
        for (const sql of kept) await burst(sql);
        await burst(open(named()));
        await until(async () => await connections() === 1, {
          what: "the surplus is closed",
          timeoutMs: 30_000,
        });
        for (const { stats } of kept) expect(stats.connections).toBeGreaterThanOrEqual(3);
      },
      60_000,
    );

    describe("postgres(url) in every request", () => {
      test("reuses one connection if it is never ended", async () => {
        const options = named(), pids = new Set();
        for (let i = 0; i < 30; i++) {
          pids.add(
            (await postgres(server.url, { ...options })`select pg_backend_pid() pid`)[0]?.["pid"],
          );
        }
        expect(pids.size).toBe(1);
      });

      test("keeps few connections if each call has a new function, and gives each its own notices", async () => {
        const options = named(), notices: string[] = [];
        for (let i = 0; i < 20; i++) {
          const sql = postgres(server.url, {
            ...options,
            onnotice: ({ message }) => notices.push(`${i} ${/n(\d+)_/.exec(message ?? "")?.[1]}`),
          });
          // The name is truncated with a notice. After a DO block, only the garbage collector would close the connection.
          await sql.unsafe(`select 1 as n${i}_${"x".repeat(63)}`);
        }
        expect(notices).toEqual(Array.from({ length: 20 }, (_, i) => `${i} ${i}`));
        await until(async () => await connections() <= 8, { what: "the others are closed" });
      });

      test.each([10, 1])(
        "with max: %i, keeps what a function has set for its own tag, also after a script",
        async (max) => {
          const options = { ...named(), max }, first = open(options), second = open(options);
          const tenantOf = async (sql: Sql) =>
            (await sql`select current_setting('app.tenant', true) name`)[0]?.["name"];
          await first`select set_tenant('ann')`;
          expect(await tenantOf(second)).toBeNull();
          await second.begin((tx) => tx`select set_tenant('bob')`);
          await first.unsafe("select 1; select 2");
          expect([await tenantOf(first), await tenantOf(second), await tenantOf(open(options))])
            .toEqual(["ann", max === 1 ? "bob" : "", null]);
        },
      );

      test("closes the connections that a tag has kept for its state once it is collected, unless it listens", async () => {
        const options = named(), payloads: string[] = [];
        await (async () => {
          await postgres(server.url, options)`select set_tenant('ann')`;
          await postgres(server.url, { ...options, max: 1 })`set work_mem = '5MB'`;
          const listening = postgres(server.url, { connection: { application_name: "listening" } });
          await listening`select set_tenant('ann')`;
          await listening.listen("kept", (payload) => payloads.push(payload));
        })();
        setFlagsFromString("--expose-gc");
        await until(async () => (runInNewContext("gc")(), await connections() === 0), {
          what: "they are closed",
        });
        await open().notify("kept", "still");
        await until(() => payloads.length > 0, { what: "it has arrived" });
        expect(payloads).toEqual(["still"]);
      });

      test("keeps few connections if each call has other settings", async () => {
        const { connection } = named();
        for (let i = 0; i < 45; i++) {
          await postgres(server.url, {
            connection: { ...connection, "app.user": `u${i}` },
          })`select 1`;
        }
        expect(
          await until(async () => await connections() <= 32, { what: "the others are closed" }),
        )
          .toBe(true);
      });

      test("does not wait for the connection of an equal tag", async () => {
        const first = open({ max: 1 }), second = open({ max: 1 });
        expect(await first.begin(async (tx) => [await tx`select 1 a`, await second`select 2 b`]))
          .toEqual([[{ a: 1 }], [{ b: 2 }]]);
      });

      test("does not lend a login to another password", async () => {
        await open({ password: () => "correct horse" })`select 1`;
        expect(await failureOf(open({ password: () => "wrong" })`select 1`)).toMatchObject({
          name: "PostgresError",
          code: "28P01",
        });
      });

      test("waits for a restart of a server that an ended tag has reached", async () => {
        const before = open(named());
        await before`select 1`;
        await before.end();
        await server.cluster.primary.stop();
        const write = open(named())`insert into notes values (1) returning id`.execute();
        const warn = vi.spyOn(console, "warn");
        await until(
          () => warn.mock.calls.some(([text]) => String(text).includes("is down")),
          { what: "it has noticed" },
        );
        await server.cluster.primary.start();
        expect(await write).toEqual([{ id: 1 }]);
      });

      test("goes on waiting after its connector was renewed", async () => {
        let isRenewed = false;
        const connector = Object.assign(connectorOf(server.url), {
          knownAddress: { hasAnswered: true },
        });
        await server.cluster.primary.stop();
        const db = client(connector, {
          recovery: { attemptsPerRung: 1, backoffMs: 10 },
          observer: (event) =>
            event.type === "recovery" && event.rung === "rebuildClient" && (isRenewed = true),
        });
        const first = db.query("select 1");
        await until(() => isRenewed, { what: "it is renewed" });
        const all = Promise.all([first, db.query("select 1")]);
        all.catch(() => {});
        await server.cluster.primary.start();
        expect(await all).toHaveLength(2);
      });

      test("waits at an address that has never answered if it has the option buffer", async () => {
        const error = await failureOf(
          open({ port: await freePort(), buffer: { windowMs: 200 } })`select 1`,
        );
        expect(error.message).toContain("within the 200 ms");
      });

      test("fails without a wait at an address that has never answered", async () => {
        const error = await failureOf(open({ port: await freePort() })`select 1`);
        expect(error).toMatchObject({
          code: "ECONNREFUSED",
          message: expect.stringContaining("did not wait"),
        });
      });
    });

    describe("end()", () => {
      test("lets running statements finish, closes the connections, and refuses new statements", async () => {
        const sql = open(named()), running = sql`select pg_sleep(0.05), 1 a`.execute();
        await sql.end();
        expect(await running).toMatchObject([{ a: 1 }]);
        await until(async () => await connections() === 0, { what: "they are closed" });
        expect(await failureOf(sql`select 1`)).toMatchObject({ code: "CONNECTION_ENDED" });
      });

      test("with a timeout gives up a running write, whose outcome is unknown", async () => {
        const sql = open(named()),
          write = failureOf(sql`insert into notes select 2, pg_sleep(60)::text`);
        await sleeps();
        await sql.end({ timeout: 0 });
        expect(await write).toMatchObject({ code: "CONNECTION_DESTROYED" });
        expect(findHoldfastError(await write)?.executed).toBe("unknown");
        await until(async () => await connections() === 0, { what: "they are closed" });
      });

      test("leaves an equal tag and the application's client open", async () => {
        const db = client(server.url), other = open();
        await other`select 1`;
        for (const sql of [open(), open({}, db)]) await sql`select 1`.then(() => sql.end());
        expect([await other`select 1 a`, (await db.query("select 1 a")).rows]).toEqual([
          [{ a: 1 }],
          [{
            a: 1,
          }],
        ]);
      });
    });

    describe("attachDatabasePool(sql)", () => {
      const brief = { idle_timeout: 0.05 };
      test.each([
        ["a pool", () => open({ ...named(), ...brief }), "select pg_sleep(0.01)"],
        [
          "a session with state",
          () => open({ ...named(), ...brief, max: 1 }),
          "set work_mem = '5MB'",
        ],
        [
          "a session whose statements outlast idle_timeout",
          () => open({ ...named(), ...brief, max: 1 }),
          "set work_mem = '5MB'; select pg_sleep(0.2)",
        ],
        [
          "the application's client",
          () =>
            open(
              {},
              client({ url: server.url, ...named() } as never, { pool: { idleTimeoutMs: 50 } }),
            ),
          "select 1",
        ],
      ])("leaves no connection of %s open at the suspension", async (_, make, text) => {
        using instance = new VercelInstance();
        const sql = make();
        attachDatabasePool(sql);
        await Promise.all([1, 2, 3].map(() => instance.serve(async () => await sql.unsafe(text))));
        await instance.suspended();
        expect(sql.stats.connections).toBe(0);
        // A backend is listed until its process has ended, a moment after the socket has closed.
        await until(async () => await connections() === 0, { what: "the backends have ended" });
      });
    });

    test("the error of a write with an unknown outcome names no option that the tag lacks", async () => {
      const messages = [];
      for (
        const make of [
          () => open(named()),
          () => open({}, client({ url: server.url, ...named() } as never)),
        ]
      ) {
        const write = failureOf(make()`insert into notes select 5, pg_sleep(60)::text`);
        await sleeps();
        await server.cluster.primary.kill();
        messages.push((await write).message);
        await server.cluster.primary.start();
      }
      expect(messages).toEqual([
        expect.stringMatching(/only if not$/),
        expect.stringContaining("exactlyOnce"),
      ]);
    });

    describe("max: 1", () => {
      test("keeps settings, locks and temporary tables for later statements and transactions", async () => {
        const sql = open({ max: 1 });
        await sql`set work_mem = '5MB'`;
        await sql.begin((
          tx,
        ) => [tx`create temp table mine as select 1 a`, tx`select pg_advisory_lock(7)`]);
        const [row] =
          await sql`select a, current_setting('work_mem') memory, pg_advisory_unlock(7) held from mine`;
        expect(row).toEqual({ a: 1, memory: "5MB", held: true });
      });

      test("keeps what a transaction or a script has set", async () => {
        const first = open({ max: 1 }), second = open({ max: 1 });
        await first.begin((tx) => tx`set work_mem = '6MB'`);
        await second.unsafe("set work_mem = '7MB'; select 1");
        expect([await first`show work_mem`, await second`show work_mem`]).toEqual([[{
          work_mem: "6MB",
        }], [{ work_mem: "7MB" }]]);
      });

      test("gives no other tag its settings", async () => {
        const first = open({ max: 1 });
        await first`select set_config('app.user', 'ann', false)`;
        const setting = async () =>
          (await open({ max: 1 })`select current_setting('app.user', true) a`)[0]?.["a"];
        expect(await setting()).not.toBe("ann");
        await first.end();
        expect(await setting()).not.toBe("ann");
      });

      test("runs statements that start together in their order, also around begin and rollback", async () => {
        const sql = open({ max: 1 }), ids = () => sql`select id from notes where id = 3`;
        const results = await Promise.all([
          sql`begin`,
          sql`insert into notes values (3)`,
          ids(),
          ids(),
          sql`rollback`,
          ids(),
        ]);
        expect(results.map(({ length }) => length)).toEqual([0, 0, 1, 1, 0, 0]);
      });

      test("fails no statement if a connection without state was lost", async () => {
        const sql = open({ ...named(), max: 1 });
        await sql.begin((tx) => tx`select 1`);
        await terminate();
        expect(await sql`select 1 a`).toEqual([{ a: 1 }]);
      });

      const block = (code: string): string => `do $$ begin ${code}; end $$`;
      /** Runs the statements, cuts the idle connection, and writes. */
      async function writeAfterCut(texts: readonly string[]): Promise<unknown> {
        const sql = open({ ...named(), max: 1, onnotice: () => {} });
        for (const text of texts) await sql.unsafe(text);
        await terminate();
        await until(() => sql.stats.connections === 0, { what: "it has noticed" });
        return await sql`update notes set text = '' where false`;
      }

      test.each([
        [block("create type cut as enum ('a'); exception when duplicate_object then null")],
        [block(
          `create table if not exists cut_child (a int references "notes"("id") on delete set null)`,
        )],
        ["begin", "create temp table mine (a int) on commit drop", "commit"],
        ["create temp table mine (a int)", "drop table mine"],
        ["select pg_advisory_lock(8)", "select pg_advisory_unlock(8)"],
      ])("fails no statement after an idle cut if nothing is left of %s", async (...texts) => {
        expect(await writeAfterCut(texts)).toEqual([]);
      });

      test("refuses currval() of an earlier call, and runs it in a transaction", async () => {
        const sql = open({ max: 1 });
        await sql`select nextval('numbers')`;
        await expect(sql`select lastval()`).rejects.toThrow("sql.begin()");
        const [next, last] = await sql.begin((
          tx,
        ) => [tx`select nextval('numbers') n`, tx`select lastval() n`]);
        expect(last).toEqual(next);
      });

      test("commits savepoints that overlap, unless one of them fails", async () => {
        const sql = open({ max: 1 });
        const both = (ids: number[]) =>
          sql.begin((tx) =>
            Promise.allSettled(
              ids.map((id) => tx.savepoint((inner) => inner`insert into notes values (${id})`)),
            )
          );
        await both([10, 11]);
        await expect(both([12, 10])).rejects.toThrow("Await each savepoint");
        expect(await sql`select id from notes where id between 10 and 12 order by id`).toEqual([{
          id: 10,
        }, { id: 11 }]);
      });
    });
  },
);
