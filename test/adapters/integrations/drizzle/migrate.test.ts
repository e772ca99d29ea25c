/** The lock of `migrate()`, and files with a COMMIT, on PostgreSQL: directly, behind PgBouncer and at Neon. */

import { sql } from "drizzle-orm";
import pg from "pg";
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { connect as connectNeon } from "../../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { drizzle, migrate } from "../../../../adapters/integrations/drizzle/mod.ts";
import { createHoldfast, findHoldfastError, type Holdfast, type Session } from "../../../../mod.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import {
  folderOf,
  PRICES,
  TO_CENTS,
  UNTIDY,
  WITH_COMMIT,
  WITH_COMMIT_IN_SCRIPT,
} from "./migrations.ts";

const missing = whyNoCluster() ?? whyNoPooler();
const ONE = { pool: { max: 1 }, alerts: false, requireTenant: [] } as const;
const INDEX = "create index concurrently by_price on prices (price)";
/** Waits until the test opens the gate. */
const GATE = "select pg_advisory_xact_lock_shared(77)";

describe.skipIf(missing)(`migrate() ${missing ?? ""}`, () => {
  let cluster: Cluster, database: string, databases = 0;
  let pooler: Pooler,
    single: Pooler,
    wide: Pooler,
    inSessions: Pooler,
    neon: Double,
    pooledNeon: Double;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
    const settings = { server_idle_timeout: 1 };
    pooler = await startPooler(cluster, { mode: "transaction", size: 2, settings });
    single = await startPooler(cluster, { mode: "transaction", size: 1, settings });
    wide = await startPooler(cluster, { mode: "transaction", settings });
    inSessions = await startPooler(cluster, { mode: "session", size: 8, settings });
    neon = await startDouble(cluster.primary.port);
    pooledNeon = await startDouble(pooler.port);
  });
  afterAll(async () => {
    for (const one of [neon, pooledNeon, pooler, single, wide, inSessions, cluster]) {
      await one?.[Symbol.asyncDispose]();
    }
  });
  beforeEach(async () => {
    database = `shop${++databases}`;
    await cluster.createDatabase(database);
  });

  function closing(db: Holdfast): Holdfast {
    onTestFinished(() => db.close());
    return db;
  }
  const direct = () => closing(connect(cluster.primary.url(database), ONE));
  const pooled = () => closing(connect(pooler.url(database), ONE));
  const overPostgresJs = (url: string) =>
    closing(createHoldfast({ endpoints: [{ id: "a", connector: postgresJs(url) }], ...ONE }));
  const SETUPS: [string, () => Holdfast][] = [
    ["directly", direct],
    ["behind a transaction pooler", pooled],
    ["behind a session pooler", () => closing(connect(inSessions.url(database), ONE))],
    ["with postgres.js", () => overPostgresJs(cluster.primary.url(database))],
    ["with postgres.js behind a pooler", () => overPostgresJs(pooler.url(database))],
    ["at Neon", () => closing(connectNeon(neon.options(undefined, "pw", database), ONE))],
    ["at Neon's pooler", () => {
      const options = pooledNeon.options(undefined, "pw", database);
      return closing(
        connectNeon({ ...options, url: options.url.replace("double", "double-pooler") }, ONE),
      );
    }],
  ];

  const ask = (text: string) => cluster.primary.query(text, [], { database });
  const valueOf = async (text: string) => Object.values((await ask(text))[0] ?? {})[0];
  const count = async (from: string) => Number(await valueOf(`select count(*) from ${from}`));
  const LOCKS = "pg_locks where locktype = 'advisory' and objsubid = 1 and " +
    "database = (select oid from pg_database where datname = current_database())";
  const stored = async () => ({
    price: Number(await valueOf("select price from prices")),
    recorded: await count("drizzle.__drizzle_migrations"),
    locks: await count(LOCKS),
  });

  async function apply(on: Holdfast | Session, files: readonly (readonly string[])[], config = {}) {
    using folder = folderOf(files);
    await migrate(drizzle(on), { migrationsFolder: folder.migrationsFolder, ...config });
  }
  const failureOf = (work: Promise<unknown>) =>
    work.then(() => expect.unreachable(), findHoldfastError);

  /** Starts migrations, and resolves when they are at `GATE`. */
  async function stopAtGate(on: Holdfast | Session, files: readonly (readonly string[])[]) {
    const keeper = new pg.Client(cluster.primary.url(database));
    await keeper.connect();
    onTestFinished(() => keeper.end());
    await keeper.query("select pg_advisory_lock(77)");
    const done = apply(on, files);
    done.catch(() => {});
    await until(async () => await count(`${LOCKS} and not granted`) === 1, { what: "the gate" });
    return { done, open: () => keeper.query("select pg_advisory_unlock(77)") };
  }

  /** Starts migrations, and resolves when they have found the lock taken. */
  async function startWaiting(session: Session, files: readonly (readonly string[])[]) {
    const attempts = vi.spyOn(session, "transaction"), done = apply(session, files);
    done.catch(() => {});
    await until(() => attempts.mock.calls.length > 1, { what: "a second attempt" });
    return { done };
  }

  describe.each(SETUPS)("%s", (_, open) => {
    test.each([
      ["in one transaction", [TO_CENTS]],
      ["with a COMMIT", ["COMMIT;", TO_CENTS, INDEX]],
    ])("three instances on a new database apply each file once, %s", async (_, file) => {
      await Promise.all([open(), open(), open()].map((db) => apply(db, [PRICES, file])));
      expect(await stored()).toEqual({ price: 500, recorded: 2, locks: 0 });
    });

    test("files with every kind of transaction control run", async () => {
      const db = open();
      for (const [name, file] of Object.entries({ ...WITH_COMMIT, ...WITH_COMMIT_IN_SCRIPT })) {
        await apply(db, [PRICES, file, ["select 1"]]);
        expect({ name, ...await stored() }).toEqual({ name, price: 500, recorded: 3, locks: 0 });
        expect(await count("pg_index where not indisvalid")).toBe(0);
        await ask("drop schema drizzle cascade; drop table prices; drop type if exists mood");
      }
    });

    test.each([[[]], [["commit"]]])(
      "empty parts and byte order marks do not stop a file %j",
      async (last) => {
        await apply(open(), [...UNTIDY, last]);
        expect(await stored()).toEqual({ price: 500, recorded: 6, locks: 0 });
      },
    );

    test("an error says whether a part is committed", async () => {
      const db = open(), conflict = "do $$ begin raise sqlstate '40001'; end $$";
      expect(await failureOf(apply(db, [PRICES, ["select 1/0"]]))).toMatchObject({
        executed: "no",
      });
      expect(await failureOf(apply(db, [PRICES, ["begin", "select 1/0", "commit"]])))
        .toMatchObject({ executed: "no" });
      expect(await count("drizzle.__drizzle_migrations")).toBe(0);
      expect(await failureOf(apply(db, [PRICES, ["commit; begin", "select 1/0"]])))
        .toMatchObject({ code: "QUERY", sqlState: "22012", executed: "unknown" });
      expect(await failureOf(apply(db, [PRICES, [TO_CENTS, "commit", conflict]])))
        .toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown" });
      expect(await stored()).toEqual({ price: 500, recorded: 1, locks: 0 });
    });
  });

  describe.each([
    ["directly", direct],
    ["behind a pooler", () => closing(connect(wide.url(database), ONE))],
  ])("%s", (_, open) => {
    test("the lock outlasts a COMMIT, and its waiter does not stop a concurrent index", async () => {
      await ask(`alter database ${database} set default_transaction_isolation = 'repeatable read'`);
      const files = [PRICES, [TO_CENTS, "COMMIT;", GATE, INDEX]];
      const holder = await stopAtGate(open(), files);
      const waiter = await startWaiting(open().session(), files);
      await holder.open();
      await Promise.all([holder.done, waiter.done]);
      expect(await stored()).toEqual({ price: 500, recorded: 2, locks: 0 });
    });

    test("a waiter outlasts its role's timeouts, and sees the history at repeatable read", async () => {
      await ask(`alter database ${database} set default_transaction_isolation = 'repeatable read'`);
      const files = [PRICES, [
        "set local lock_timeout = 0",
        GATE,
        "select pg_sleep(0.2)",
        TO_CENTS,
      ]];
      await ask(`alter database ${database} set lock_timeout = 50`);
      const holder = await stopAtGate(open(), files);
      const waiter = await startWaiting(open().session(), files);
      await holder.open();
      await Promise.all([holder.done, waiter.done]);
      expect(await stored()).toEqual({ price: 500, recorded: 2, locks: 0 });
    });

    test("a signal ends the wait, and another history table does not wait", async () => {
      const holder = await stopAtGate(open(), [PRICES, [GATE]]), stop = new AbortController();
      const waiter = await startWaiting(open().session({ signal: stop.signal }), [PRICES]);
      stop.abort();
      expect(await failureOf(waiter.done)).toMatchObject({ code: "ABORTED", executed: "no" });
      await apply(open(), [["select 1"]], { migrationsTable: "other" });
      await holder.open();
      await holder.done;
    });

    test("a holder that loses its lock stops, and the waiter takes over", async () => {
      const files = [PRICES, ["COMMIT;", GATE, TO_CENTS]];
      const holder = await stopAtGate(open(), files);
      const waiter = await startWaiting(open().session(), files);
      await ask(`select pg_terminate_backend(pid) from ${LOCKS} and objid <> 77`);
      expect(await failureOf(holder.done)).toMatchObject({ code: "AMBIGUOUS_WRITE" });
      await holder.open();
      await waiter.done;
      expect(await stored()).toEqual({ price: 500, recorded: 2, locks: 0 });
    });

    test("a file that releases all locks does not release this one", async () => {
      const files = [PRICES, ["commit", "select pg_advisory_unlock_all()", GATE, TO_CENTS]];
      const holder = await stopAtGate(open(), files);
      const waiter = await startWaiting(open().session(), files);
      await holder.open();
      await Promise.all([holder.done, waiter.done]);
      expect(await stored()).toEqual({ price: 500, recorded: 2, locks: 0 });
    });
  });

  test("with one server session, files run once, and a COMMIT is refused before any of them", async () => {
    const open = () => closing(connect(single.url(database), ONE));
    await Promise.all([open(), open()].map((db) => apply(db, [PRICES, [TO_CENTS]])));
    const error = await failureOf(
      apply(open(), [PRICES, [TO_CENTS], [TO_CENTS], ["commit", INDEX]]),
    );
    expect(error).toMatchObject({
      code: "USAGE",
      executed: "no",
      message: expect.stringContaining("pool size"),
    });
    expect(await stored()).toEqual({ price: 500, recorded: 2, locks: 0 });
  });

  test("with one server session, a COMMIT that is applied already is no obstacle", async () => {
    await apply(direct(), [PRICES, ["commit", INDEX]]);
    await apply(closing(connect(single.url(database), ONE)), [PRICES, ["commit", INDEX], [
      TO_CENTS,
    ]]);
    expect(await stored()).toEqual({ price: 500, recorded: 3, locks: 0 });
  });

  describe("a session's role and settings", () => {
    const OPTIONS = { role: "owner", settings: { search_path: "shop" } };
    const owned = () =>
      count("pg_class where relnamespace = 'shop'::regnamespace and relowner = 'owner'::regrole");
    beforeAll(() =>
      cluster.primary.query(`create role owner; grant owner to ${cluster.user}`).then(() => {})
    );
    beforeEach(async () => {
      await ask(
        `create schema shop authorization owner; grant create on database ${database} to owner`,
      );
    });

    test.each(
      SETUPS.filter(([name]) => !/transaction pooler|behind a pooler|'s pooler/.test(name)),
    )(
      "apply after a COMMIT, and end with the migrations, %s",
      async (_, open) => {
        const db = open(), files = [PRICES, ["commit; create table later ()", INDEX]];
        await db.withSession(() => apply(db, files), OPTIONS);
        expect(await owned()).toBe(3);
        const { rows } = await db.query("select current_user as role, current_schema() as schema");
        expect(rows).toEqual([{ role: cluster.user, schema: "public" }]);
      },
    );

    test("behind a pooler, apply after a COMMIT, and a concurrent index is refused beforehand", async () => {
      const session = pooled().session(OPTIONS);
      expect(await failureOf(apply(session, [PRICES, ["commit", INDEX]]))).toMatchObject({
        code: "USAGE",
      });
      expect(await owned()).toBe(0);
      await apply(session, [PRICES, ["commit", "create table later ()"]]);
      expect(await owned()).toBe(2);
    });
  });

  test("behind a pooler, a SET after a COMMIT is refused before any file runs", async () => {
    const error = await failureOf(apply(pooled(), [PRICES, ["commit", "set lock_timeout = 0"]]));
    expect(error).toMatchObject({ code: "USAGE", executed: "no" });
    expect(await valueOf("select to_regclass('prices')")).toBeNull();
  });

  test("a command of psql is named before any file runs", async () => {
    const error = await failureOf(apply(direct(), [PRICES, ["commit"], ["\\i other.sql"]]));
    expect(error?.message).toContain("\\i in line 1 is a command of psql");
    expect(await valueOf("select to_regclass('prices')")).toBeNull();
  });

  test.each([[[TO_CENTS]], [["commit", TO_CENTS, INDEX]]])(
    "it runs under the application's own lock %j",
    async (file) => {
      const db = closing(connect(cluster.primary.url(database), { pool: { max: 2 } }));
      await db.reserve(async (connection) => {
        await connection.query("select pg_advisory_lock(1)");
        await apply(db, [PRICES, file]);
      });
      await db.transaction(async (tx) => {
        await tx.query("select pg_advisory_xact_lock(1)");
        await apply(db, [PRICES, file, ["select 1"]]);
      });
      expect(await stored()).toEqual({ price: 500, recorded: 3, locks: 0 });
    },
  );

  test("with nothing pending it keeps its connection, and logs no statement of a file", async () => {
    const db = direct(), logged: string[] = [];
    const orm = drizzle(db, { logger: { logQuery: (text) => logged.push(text) } });
    using folder = folderOf([PRICES, ["commit", TO_CENTS]]);
    await migrate(orm, folder);
    const pid = async () => (await orm.execute(sql`select pg_backend_pid()`)).rows;
    const before = await pid(), transactions = vi.spyOn(db["~sessionOfTools"], "transaction");
    await migrate(orm, folder);
    expect(transactions).toHaveBeenCalledOnce();
    expect(await pid()).toEqual(before);
    expect(logged.filter((text) => /^\s*(?:insert|update)/.test(text))).toHaveLength(4);
  });
});
