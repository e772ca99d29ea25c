/** Behind a transaction pooler, a session advisory lock of `holdfast/pg` excludes others, or is refused. */

import { Kysely, PostgresDialect, sql } from "kysely";
import { Migrator } from "kysely/migration";
import pg from "pg";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { connect as connectNeon } from "../../../../adapters/connectors/neon/mod.ts";
import { Pool as NeonPool } from "../../../../adapters/integrations/compat/neon-serverless/mod.ts";
import { startDouble } from "../../connectors/neon/double.ts";
import { createHoldfast } from "../../../../mod.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { until } from "../../../support/cluster/mod.ts";
import { type PoolerOptions, startPooler, whyNoPooler } from "../../../support/cluster/pooler.ts";
import { ground, valueOf } from "./ground.ts";

const the = ground(`create table jobs as select 7 as id; create table written (n int);
  create function claim(k int) returns bool language sql as 'select pg_try_advisory_lock(k)';
  create function claim_first() returns bool language plpgsql as $$ begin return claim(1); end $$;
  create function my_advisory_lock(k int) returns text language plpgsql as $$ begin
    -- not pg_advisory_lock(k)
    perform pg_advisory_xact_lock(k); return current_setting('app.tenant', true); end $$;
  create function briefly() returns bool language plpgsql as $$ begin
    perform pg_advisory_lock(1); return pg_advisory_unlock(1); end $$`);

const lock = (key: unknown): string => `select pg_advisory_lock(${String(key)})`;
const tryLock = (key: unknown): string => `select pg_try_advisory_lock(${String(key)})`;
const unlock = (key: unknown): string => `select pg_advisory_unlock(${String(key)})`;

/** Without the lock by which holdfast tests a pooler. */
const ADVISORY = "from pg_locks where locktype = 'advisory' and classid <> 1751543910";
const LOCKS =
  `select array(select concat_ws(' ', classid, objid, objsubid, mode) ${ADVISORY} and granted order by 1)`;
const locks = () => valueOf(the.other, LOCKS);
const isFree = (key: number) => valueOf(the.other, `select pg_try_advisory_xact_lock(${key})`);
const untilNoLock = () => until(async () => String(await locks()) === "", { what: "no lock" });

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
  await the.other.query("select pg_advisory_unlock_all()");
  await untilNoLock();
});

async function behindPooler(options: Partial<PoolerOptions> = {}) {
  const pooler = await startPooler(the.cluster, { mode: "transaction", size: 5, ...options });
  closers.push(() => pooler[Symbol.asyncDispose]());
  const url = pooler.url();
  const connected = async <C extends pg.Client>(client: C): Promise<C> => {
    await client.on("error", () => {}).connect();
    closers.push(() => client.end());
    return client;
  };
  return {
    url,
    client: (config: pg.ClientConfig = {}) =>
      connected(new Client({ connectionString: url, ...config })),
    bare: (to = url) => connected(new pg.Client(to)),
    pool(config: pg.PoolConfig = {}): pg.Pool {
      const pool = new Pool({ connectionString: url, ...config }), out = new Set<pg.PoolClient>();
      pool.on("acquire", (one) => out.add(one)).on("release", (_, one) => out.delete(one));
      closers.push(() => {
        const ended = pool.end();
        for (const one of out) one.release(true);
        return ended;
      });
      return pool;
    },
    db(given: Parameters<typeof connect>[1] = {}) {
      const db = connect(url, given);
      closers.push(() => db.close());
      return db;
    },
  };
}

/** Waits until a client has tried a lock in vain. */
async function untilWaiting(): Promise<void> {
  const text =
    "select exists (select from pg_stat_activity where query = 'rollback' and state = 'idle')";
  await until(() => valueOf(the.other, text), { what: "an attempt" });
}

type Step = string | [string, unknown[]];

/** Each statement's result, and the server's locks after it. */
async function outcomes(client: pg.Client, steps: readonly Step[]): Promise<unknown[]> {
  const all = [];
  for (const step of steps) {
    const [text, values] = typeof step === "string" ? [step] : step;
    const outcome = await client.query(text, values).then(
      (
        { command, rowCount, rows, fields },
      ) => [command, rowCount, rows, fields.map((f) => ({ ...f }))],
      (error: pg.DatabaseError) => error.code,
    );
    all.push([text, outcome, await locks()]);
  }
  return all;
}

describe.skipIf(whyNoPooler())("advisory locks of holdfast/pg behind PgBouncer", {
  timeout: 30_000,
}, () => {
  test.each<Step[]>([
    [lock(7), lock(7), tryLock(7), unlock(7), unlock(7), unlock(7), unlock(7)],
    [lock(1), lock(2), tryLock("3, -4"), unlock(1), unlock("3, -4"), unlock(9), unlock(2)],
    [lock(-1), lock("9223372036854775807"), lock("'-9223372036854775808'"), unlock("- 1")],
    [
      lock(1),
      "select pg_advisory_lock_shared(1)",
      unlock(1),
      "select pg_advisory_unlock_shared(1)",
    ],
    [
      "select pg_try_advisory_lock_shared(1)",
      unlock(1),
      lock(1),
      "select pg_advisory_unlock_all()",
    ],
    [lock(1), lock(2), "discard all", unlock(1)],
    [[lock("$1"), ["7"]], [tryLock("$2, $1"), [1, 2]], [unlock("$1::bigint"), [7]], unlock("2, 1")],
    [[lock("hashtext($1)"), ["a"]], unlock("hashtext(concat('', 'a'))"), lock("(table jobs)")],
    [
      '/* a */ SELECT pg_catalog.PG_TRY_ADVISORY_LOCK(7 /* , */) AS "Got"; -- b',
      `${unlock(7)} gone`,
    ],
    ["select * from pg_try_advisory_lock(7)", "select * from pg_advisory_unlock(7) as gone"],
    [`${lock(7)}::text`, `${tryLock(8)}::text as got`, `${unlock(9)}::text`],
    [lock("null"), [tryLock("$1"), [null]], [lock("$1"), ["seven"]], lock("1 / 0")],
    ["begin", lock(7), "rollback", "begin", unlock(7), "commit"],
    [lock(7), "begin", "select 1 / 0", unlock(7), lock(8), "rollback", unlock(7)],
    ["set app.job = 5", lock("current_setting('app.job')::int"), unlock(5)],
    [lock(7), "begin", "select pg_advisory_xact_lock(8)", "commit", "select briefly()"],
    ["set app.tenant = a", "begin", "select my_advisory_lock(1)", "commit"],
    ["do $$ begin perform pg_advisory_lock(1); perform pg_advisory_unlock(1); end $$"],
  ].map((steps) => [steps as never]))("as with pg on the server itself: %j", async (steps) => {
    const place = await behindPooler(), warn = vi.spyOn(console, "warn");
    onTestFinished(() => warn.mockRestore());
    const direct = await place.bare(the.cluster.primary.url());
    const expected = await outcomes(direct, steps as unknown as Step[]);
    await direct.query("select pg_advisory_unlock_all()");
    expect(await outcomes(await place.client(), steps as unknown as Step[])).toEqual(expected);
    expect(warn).not.toHaveBeenCalled();
  });

  test("one of several workers gets the lock, and shared locks exclude only that", async () => {
    const place = await behindPooler({ size: 4 });
    const workers = await Promise.all([1, 2, 3, 4, 5, 6].map(() => place.client()));
    const got = await Promise.all(workers.map((one) => valueOf(one, tryLock(7))));
    expect(got.filter(Boolean)).toEqual([true]);
    const [first, second, third] = workers.filter((_, at) => !got[at]) as [
      pg.Client,
      pg.Client,
      pg.Client,
    ];
    expect(await valueOf(first, unlock(7)), "another's lock").toBe(false);
    for (const one of [first, second]) {
      expect(await valueOf(one, "select pg_try_advisory_lock_shared(8)")).toBe(true);
    }
    expect(await valueOf(third, tryLock(8))).toBe(false);
  });

  test.each([
    "select id from jobs where pg_try_advisory_lock(id)",
    "select pg_advisory_lock(id) from jobs",
    "select pg_advisory_unlock(id) from jobs",
    "select pg_try_advisory_lock(1), pg_try_advisory_lock(2)",
    "select not pg_try_advisory_lock(1)",
    "select pg_advisory_lock(1) where false",
    "select pg_advisory_lock(generate_series(1, 2))",
    "select pg_advisory_lock(1); select 1",
    "insert into written select 1 where pg_try_advisory_lock(1)",
    "explain analyze select pg_advisory_lock(1)",
    "with s as (select set_config('app.tenant', 'a', false)) select pg_advisory_lock(1) from s where true",
    "do $$ begin perform pg_advisory_lock(1); end $$",
    "do 'begin execute ''select pg_advisory_lock(1)''; end'",
    "select claim(1)",
    "select claim_first()",
  ])("refuses %j, which runs without a pooler", async (text) => {
    const place = await behindPooler();
    for (const before of ["select 1", "begin"]) {
      const client = await place.client({ application_name: before });
      await client.query(before);
      await expect(client.query(text)).rejects.toMatchObject({
        code: "USAGE",
        message: expect.stringContaining('"select pg_advisory_lock($1)"'),
      });
      expect(await locks()).toEqual([]);
    }
    const direct = await place.client({ connectionString: the.cluster.primary.url() });
    await direct.query(text);
  });

  test("an unlock within a write is refused, and a text that only names one runs", async () => {
    const client = await (await behindPooler()).client();
    await client.query(lock(7));
    await expect(client.query("insert into written values (1) returning pg_advisory_unlock(7)"))
      .rejects.toMatchObject({ code: "USAGE" });
    await client.query("select 'pg_advisory_unlock(7)'");
    await client.query("create view unlocking as select pg_advisory_unlock(7)");
    expect(await isFree(7)).toBe(false);
  });

  test("Neon's Pool holds its lock in the same way", async () => {
    const place = await behindPooler(), double = await startDouble(Number(new URL(place.url).port));
    closers.push(() => double.close());
    const db = connectNeon(double.options());
    closers.push(() => db.close());
    const pool = new NeonPool(db), [first, second] = [await pool.connect(), await pool.connect()];
    closers.push(() => [first, second].map((one) => one.release(true)));
    const answers = [];
    for (
      const [one, text] of [[first, tryLock(7)], [second, tryLock(7)], [first, unlock(7)], [
        second,
        tryLock(7),
      ]] as const
    ) {
      answers.push((await one.query(`${text} as got`)).rows[0].got);
    }
    expect(answers).toEqual([true, false, true, true]);
  });

  test("in session mode every form runs, on the client's only session", async () => {
    const place = await behindPooler({ mode: "session", size: 2 });
    const client = await place.client();
    for (const text of [lock(1), "select claim(2)", "select pg_advisory_lock(id) from jobs"]) {
      await client.query(text);
    }
    expect(await valueOf(client, `select count(*)::int ${ADVISORY} and pid = pg_backend_pid()`))
      .toBe(3);
  });

  test("a full pooler in session mode has to be declared as one", async () => {
    const place = await behindPooler({ mode: "session", size: 1 }), client = await place.client();
    await expect(client.query(lock(7))).rejects.toMatchObject({
      code: "EXHAUSTED",
      message: expect.stringContaining('pooler: "session"'),
    });
    await client.end();
    const endpoints = [{ id: "a", connector: postgres(place.url), pooler: "session" as const }];
    const db = createHoldfast({ endpoints });
    closers.push(() => db.close());
    expect(await valueOf(new Pool(db), tryLock(7))).toBe(true);
  });

  test("a lock that another client has left on the server session is not granted", async () => {
    const place = await behindPooler({ size: 2 }), client = await place.client();
    await (await place.bare()).query(lock(7));
    expect(await valueOf(client, tryLock(7))).toBe(false);
    await client.query(lock(8));
    expect(await valueOf(client, tryLock(7))).toBe(false);
    await client.query("select pg_advisory_unlock_all()");
    expect([await isFree(7), await isFree(8)]).toEqual([false, true]);
  });

  describe("the end of a lock", () => {
    test("it outlasts release(), and ends with release(true) and end()", async () => {
      const place = await behindPooler(), pool = place.pool({ max: 1 });
      await pool.query(lock(7));
      expect(await isFree(7)).toBe(false);
      (await pool.connect()).release(true);
      await untilNoLock();
      const client = await place.client();
      await client.query(lock(7));
      await client.end();
      expect(await isFree(7)).toBe(true);
    });

    test("it ends with its holdfast client, and with its pool", async () => {
      const place = await behindPooler(), db = place.db();
      await new Pool(db).query(lock(7));
      await db.close();
      await untilNoLock();
      const pool = new Pool({ connectionString: place.url });
      await pool.query(lock(7));
      await pool.end();
      expect(await isFree(7)).toBe(true);
    });

    const TERMINATE = `select pg_terminate_backend(pid) ${ADVISORY}`;

    test("its loss is an error event, and the open transaction cannot commit", async () => {
      const client = await (await behindPooler()).client();
      for (const text of [lock(7), "begin", "insert into written values (7)"]) {
        await client.query(text);
      }
      const lost = new Promise((resolve) => client.once("error", resolve));
      await the.other.query(TERMINATE);
      expect(await lost).toMatchObject({ code: "57P01" });
      await expect(client.query("commit")).rejects.toThrow("not queryable");
      expect(await valueOf(the.other, "select count(*)::int from written where n = 7")).toBe(0);
    });

    test("the pool reports the loss of a released client's lock", async () => {
      const pool = (await behindPooler()).pool();
      await pool.query(lock(7));
      const lost = new Promise((resolve) => pool.on("error", resolve));
      await the.other.query(TERMINATE);
      expect(await lost).toBeInstanceOf(Error);
      expect(await valueOf(pool, tryLock(7))).toBe(true);
    });

    test("a running statement fails when the lock is lost", async () => {
      const client = await (await behindPooler()).client();
      await client.query(lock(7));
      await the.other.query("begin; lock table jobs");
      closers.push(() => the.other.query("rollback"));
      const running = client.query("table jobs").catch((error: unknown) => error);
      await the.other.query(TERMINATE);
      expect(await running).toBeInstanceOf(Error);
    });

    test("the timeouts for idle transactions do not end it", async () => {
      const place = await behindPooler({
        connectQuery:
          "set idle_in_transaction_session_timeout = 300; set transaction_timeout = 1500",
        settings: { idle_transaction_timeout: 2 },
      });
      const client = await place.client();
      for (const text of [lock(6), lock(7), unlock(6)]) await client.query(text);
      const age = `select max(clock_timestamp() - xact_start) > '3 s' from pg_stat_activity
        where pid in (select pid ${ADVISORY})`;
      await until(() => valueOf(the.other, age), { what: "a lock older than the timeouts" });
      expect(await valueOf(client, unlock(7))).toBe(true);
    });
  });

  describe("nothing hangs", () => {
    /** Each worker increments a counter in two steps, which is right only under the lock. */
    async function countUnderLock(pool: pg.Pool, workers: number): Promise<unknown> {
      await the.other.query("truncate written; insert into written values (0)");
      await Promise.all(Array.from({ length: workers }, async () => {
        const client = await pool.connect();
        await client.query(lock(7));
        const n = await valueOf(client, "table written");
        await client.query("update written set n = $1::int + 1", [n]);
        await client.query(unlock(7));
        client.release();
      }));
      return await valueOf(the.other, "table written");
    }

    test("with more waiters than the pooler has sessions, in a full pool", async () => {
      const place = await behindPooler({ size: 2 });
      expect(await countUnderLock(place.pool({ max: 6 }), 12)).toBe(12);
    });

    test("with several pools, whose tests of the pooler compete for its sessions", async () => {
      const place = await behindPooler({ size: 2 });
      const clients = await Promise.all([1, 2, 3, 4].map(() => place.pool().connect()));
      const got = await Promise.all(clients.map((one) => valueOf(one, tryLock(7))));
      expect(got.filter(Boolean)).toEqual([true]);
    });

    test("with one client, and with one connection for all clients", async () => {
      const place = await behindPooler({ size: 2 });
      expect(await countUnderLock(place.pool({ max: 1 }), 3)).toBe(3);
      expect(await countUnderLock(new Pool(place.db({ pool: { max: 1 } })), 3)).toBe(3);
    });

    test("with more keys than the pooler has sessions", async () => {
      const pool = (await behindPooler({ size: 3 })).pool();
      await Promise.all([1, 2, 3, 4, 5, 6].map(async (key) => {
        const client = await pool.connect();
        for (const text of [lock(key), "table jobs", unlock(key)]) await client.query(text);
        client.release();
      }));
      expect(await locks()).toEqual([]);
    });

    test.each([["select 1", 1], ["begin", 1], ["select 1", 2]])(
      "the last server session is not taken: after %j, of %i",
      async (before, size) => {
        const place = await behindPooler({ size }), client = await place.client();
        if (size === 2) await (await place.client()).query(lock(6));
        await client.query(before);
        await expect(client.query(lock(7))).rejects.toMatchObject({ code: "EXHAUSTED" });
        await client.query("rollback");
        expect([await valueOf(client, "table jobs"), await isFree(7)]).toEqual([7, true]);
      },
    );

    test("CREATE INDEX CONCURRENTLY runs beside the lock and its waiters", async () => {
      const place = await behindPooler({
        connectQuery: 'set default_transaction_isolation = "repeatable read"',
      });
      const [holder, first, second] = [
        await place.client(),
        await place.client(),
        await place.client(),
      ];
      await holder.query(lock("$1"), [7]);
      await second.query(lock(8));
      const waited = [first, second].map(async (one) => {
        for (const text of [lock(7), unlock(7)]) await one.query(text);
      });
      await until(() => valueOf(the.other, `select exists (select ${ADVISORY} and not granted)`), {
        what: "a waiter in the server",
      });
      await holder.query("create index concurrently on jobs (id)");
      expect(await isFree(8), "the waiter's other lock").toBe(false);
      await holder.query(unlock(7));
      await Promise.all(waited);
    });

    test("a transaction that CREATE INDEX CONCURRENTLY may wait for is replaced", async () => {
      const client = await (await behindPooler()).client();
      await client.query(lock(7));
      const transaction = () => valueOf(the.other, `select min(virtualtransaction) ${ADVISORY}`);
      const first = await transaction();
      await until(async () => await transaction() !== first, {
        what: "a new transaction",
        timeoutMs: 25_000,
      });
      expect([await isFree(7), await valueOf(client, unlock(7)), await isFree(7)]).toEqual([
        false,
        true,
        true,
      ]);
    });

    test("a deadlock fails one client, which keeps its other lock", async () => {
      const place = await behindPooler(), clients = [await place.client(), await place.client()];
      for (const [key, one] of clients.entries()) await one.query(lock(key));
      const ends = await Promise.all(clients.map(async (one, key) => {
        const code = await one.query(lock(1 - key)).then(
          () => "ok",
          (error: pg.DatabaseError) => error.code,
        );
        return [code, await valueOf(one, unlock(key))];
      }));
      expect(ends).toContainEqual(["40P01", true]);
      expect(ends).toContainEqual(["ok", true]);
    });

    test.each([
      [{}, ["set lock_timeout = 100"], { code: "55P03" }],
      [{}, [lock(8), "set lock_timeout = 100"], { code: "55P03" }],
      [{}, ["set statement_timeout = 500"], { code: "57014" }],
      [{ query_timeout: 1_500 }, [], { message: "Query read timeout" }],
    ])("a wait ends by %j, %j", async (config, texts, error) => {
      const client = await (await behindPooler()).client(config);
      await the.other.query(lock(7));
      for (const text of texts) await client.query(text);
      await expect(client.query(lock(7))).rejects.toMatchObject(error);
      await the.other.query(unlock(7));
      expect(await valueOf(client, tryLock(7))).toBe(true);
    });

    test("a wait in a transaction is limited, and fails that transaction", async () => {
      const client = await (await behindPooler()).client();
      for (const text of ["begin", "select pg_advisory_xact_lock(7)"]) await client.query(text);
      await expect(client.query(lock(7))).rejects.toMatchObject({ code: "55P03" });
      await expect(client.query("select 1")).rejects.toMatchObject({ code: "25P02" });
      expect((await client.query("commit")).command).toBe("ROLLBACK");
    });

    test("a transaction's lock with the key of the client's own lock is refused", async () => {
      const client = await (await behindPooler()).client();
      await client.query(lock(7));
      await expect(client.query("select pg_advisory_xact_lock($1)", [7])).rejects.toMatchObject({
        code: "USAGE",
      });
    });

    test("a wait ends with its client, and with its caller's signal", async () => {
      const place = await behindPooler(), db = place.db(), pool = new Pool(db);
      const client = await pool.connect(), controller = new AbortController();
      await the.other.query(lock(7));
      const ends = Promise.allSettled([
        client.query(lock(7)),
        db.withSession(() => pool.query(lock(7)), { signal: controller.signal }),
      ]);
      await untilWaiting();
      client.release(true);
      controller.abort();
      expect(await ends).toMatchObject([{ status: "rejected" }, { reason: { code: "ABORTED" } }]);
    });
  });

  test.each([false, true])(
    "Kysely's migrators apply a migration once, with disableTransactions: %s",
    async (disableTransactions) => {
      const place = await behindPooler({ size: 2 }), name = `pets_${disableTransactions}`;
      const up = async (db: Kysely<unknown>): Promise<void> => {
        await db.schema.createTable(name).addColumn("id", "integer").execute();
        if (!disableTransactions) return;
        await sql`create index concurrently on ${sql.id(name)} (id)`.execute(db);
      };
      const migrate = (migrations: Record<string, { up: typeof up }>) =>
        new Migrator({
          db: new Kysely({ dialect: new PostgresDialect({ pool: place.pool({ max: 1 }) }) }),
          migrationTableName: `done_${name}`,
          disableTransactions,
          provider: { getMigrations: () => Promise.resolve(migrations) },
        }).migrateToLatest();
      await migrate({});
      const ends = await Promise.all([1, 2, 3].map(() => migrate({ first: { up } })));
      expect(ends.flatMap(({ error }) => error ?? [])).toEqual([]);
      expect(ends.flatMap(({ results }) => results)).toMatchObject([{ status: "Success" }]);
      expect(await locks()).toEqual([]);
    },
  );
});
