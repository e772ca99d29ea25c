/** A role or a schema that a function sets for its session reaches no other caller. */

import { sql as drizzleSql } from "drizzle-orm";
import { Kysely, sql } from "kysely";
import pg from "pg";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import dropIn from "../../../adapters/integrations/compat/postgres/mod.ts";
import { copyTo } from "../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../mod.ts";
import { startDouble } from "../../neon/double.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { countRoundTrips } from "../workerd/round-trips.ts";
import { startPooler, whyNoPooler } from "../../support/cluster/pooler.ts";

const SCHEMA = `
create schema ann;
create function enter() returns int language plpgsql as $$ begin
  set search_path = ann, public; set app.tenant = ann; set role ann;
  return 1;
end $$;
create procedure enter_and_commit() language plpgsql as $$ begin perform public.enter(); commit; end $$;
create function set_tenant() returns text language sql as $$ select set_config('app.tenant', 'ann', false) $$;
create function sign_in() returns text return set_tenant();
create function tax() returns int language sql as 'select 1';
create table note (id int unique deferrable initially deferred);
create table seen (who text, tenant text);
create function record() returns trigger language plpgsql as $$ begin
  insert into public.seen values (current_user, current_setting('app.tenant', true));
  set work_mem = 77;
  return null;
end $$;
create constraint trigger late after insert on note initially deferred for each row execute function record();
grant all on note, seen to public`;
const STATE = `select current_user::text as who, current_setting('search_path') as path,
  current_setting('work_mem') as memory, coalesce(current_setting('app.tenant', true), '') as tenant`;
const PID = "select pg_backend_pid() as pid";
const ENTER = "select enter()";

/** Runs the texts in one transaction. */
type Use = (db: Holdfast, ...texts: string[]) => Promise<unknown>;

async function inOrder(texts: string[], run: (text: string) => unknown): Promise<void> {
  for (const text of texts) await run(text);
}

const TRANSACTIONS = {
  "db.transaction": (db, ...texts) =>
    db.transaction((tx) => inOrder(texts, (one) => tx.query(one))),
  "db.batch": (db, ...texts) => db.batch([...texts, "select 1"].map((text) => ({ text }))),
  Drizzle: (db, ...texts) =>
    drizzle(db).transaction((tx) => inOrder(texts, (one) => tx.execute(drizzleSql.raw(one)))),
  Kysely: (db, ...texts) =>
    new Kysely({ dialect: new HoldfastDialect(db) }).transaction()
      .execute((tx) => inOrder(texts, (one) => sql.raw(one).execute(tx))),
  "sql.begin": (db, ...texts) => dropIn(db).begin((tx) => inOrder(texts, (one) => tx.unsafe(one))),
  "db.reserve": (db, ...texts) =>
    db.reserve((own) =>
      inOrder(["begin", ...texts, "/* traced */ commit"], (one) => own.query(one))
    ),
  "holdfast/pg": async (db, ...texts) => {
    const pool = new Pool(db), client = await pool.connect();
    await inOrder(["BEGIN", ...texts, "COMMIT"], (one) => client.query(one))
      .finally(() => client.release()).finally(() => pool.end());
  },
} satisfies Record<string, Use>;
const STATEMENTS: Record<string, Use> = {
  "a stream": (db, text) => Array.fromAsync(db.stream(text)),
  "a COPY": (db, text) => Array.fromAsync(copyTo(db, `copy (${text}) to stdout`)),
  "a reserved connection": (db, text) => db.reserve((own) => own.query(text)),
  "a tenant's reserved connection": (db, text) =>
    db.withSession(() => db.reserve((own) => own.query(text)), { settings: { "app.id": "1" } }),
  "a procedure that commits": (db) => db.reserve((own) => own.query("call enter_and_commit()")),
};

describe.skipIf(whyNoCluster() ?? whyNoPooler())("what a function sets", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`create role ann role "${cluster.user}"; ${SCHEMA}`);
  });
  afterAll(() => cluster?.stop());

  function open(target: Parameters<typeof connect>[0]): Holdfast {
    const db = connect(target, { pool: { max: 1 }, probe: { timeoutMs: 500 } });
    onTestFinished(() => db.close());
    return db;
  }

  async function behindPooler(options: Partial<Parameters<typeof startPooler>[1]> = {}) {
    const pooler = await startPooler(cluster, { mode: "transaction", size: 1, ...options });
    onTestFinished(() => pooler[Symbol.asyncDispose]());
    const other = await new pg.Client(pooler.url()).connect();
    onTestFinished(() => other.end());
    return { url: pooler.url(), other, found: (await other.query(STATE)).rows };
  }

  /** What another client of the pooler sees. It always waits, and so gets the session whenever that is free. */
  async function seenDuring(other: pg.Client, work: () => Promise<unknown>): Promise<unknown[]> {
    const seen = new Map<string, unknown>();
    const progress = { isDone: false };
    const worked = work().finally(() => progress.isDone = true);
    worked.catch(() => {});
    for (let isLast = false; !isLast;) {
      isLast = progress.isDone;
      const [row] = (await other.query(STATE)).rows;
      seen.set(JSON.stringify(row), row);
    }
    await worked;
    return [...seen.values()];
  }

  describe.each(["", "set work_mem = 99"])(
    "behind PgBouncer with connect_query %j",
    (connectQuery) => {
      test.each(Object.entries({ ...TRANSACTIONS, ...STATEMENTS }))(
        "is gone when the next client gets the session of %s",
        async (_name, use) => {
          const { url, other, found } = await behindPooler(connectQuery ? { connectQuery } : {});
          const db = open(url);
          const seen = await seenDuring(other, async () => {
            for (let round = 0; round < 3; round++) await use(db, ENTER);
          });
          expect(seen).toEqual(found);
        },
      );
    },
  );

  test.each(Object.entries({ ...TRANSACTIONS, ...STATEMENTS }).slice(0, -1))(
    "is gone after %s, also if it is only a custom setting of a nested function",
    async (_name, use) => {
      const { url, other, found } = await behindPooler({ size: 3 });
      expect(await seenDuring(other, () => use(open(url), "select sign_in()"))).toEqual(found);
    },
  );

  test("holds for the rest of kysely.connection(), and for no other caller", async () => {
    const db = open(cluster.primary.url()), { rows: found } = await db.query(STATE);
    await new Kysely({ dialect: new HoldfastDialect(db) }).connection().execute(async (own) => {
      await sql.raw(ENTER).execute(own);
      expect((await sql.raw(STATE).execute(own)).rows).toMatchObject([{ who: "ann" }]);
    });
    expect((await db.query(STATE)).rows).toEqual(found);
  });

  test("ends with sql.begin() and sql.reserve() on the drop-in's own connections", async () => {
    const tag = dropIn(cluster.primary.url(), { max: 2 }), found = await tag.unsafe(STATE);
    onTestFinished(() => tag.end());
    const both = () => Promise.all([1, 2].map(() => tag.begin((tx) => tx.unsafe(STATE))));
    await tag.begin((tx) => tx.unsafe(ENTER));
    expect(await both()).toEqual([found, found]);
    const reserved = await tag.reserve();
    await reserved.unsafe(ENTER);
    reserved.release();
    await until(() => tag.stats.leased === 0, { what: "the release" });
    expect(await both()).toEqual([found, found]);
  });

  test.each(["db.transaction", "Kysely", "db.reserve"] as const)(
    "is gone after %s over holdfast/postgres-js",
    async (name) => {
      const { url, other, found } = await behindPooler();
      const db = open(postgresJs(url));
      expect(await seenDuring(other, () => TRANSACTIONS[name](db, ENTER))).toEqual(found);
    },
  );

  test.each(Object.entries(TRANSACTIONS))(
    "holds for the deferred triggers of %s, and theirs is gone too",
    async (_name, use) => {
      const { url, other, found } = await behindPooler({ size: 3 });
      await cluster.primary.query("truncate note, seen");
      await use(open(url), "select 1", ENTER, "insert into note values (1)");
      expect(await cluster.primary.query("table seen")).toEqual([{ who: "ann", tenant: "ann" }]);
      for (let session = 0; session < 3; session++) {
        const holder = await new pg.Client(url).connect();
        onTestFinished(() => holder.end());
        await holder.query("begin");
        expect((await holder.query(STATE)).rows).toEqual(found);
      }
      await other.end();
    },
  );

  test.each(Object.entries(TRANSACTIONS))(
    "a commit of %s that fails says so",
    async (_name, use) => {
      const { url, other, found } = await behindPooler();
      await cluster.primary.query("truncate note");
      const db = open(url);
      await expect(use(db, ENTER, "insert into note values (1), (1)")).rejects.toSatisfy((error) =>
        [error, error.cause].some((one) => (one?.sqlState ?? one?.code) === "23505")
      );
      expect((await other.query(STATE)).rows).toEqual(found);
      expect((await db.query("table note")).rows).toEqual([]);
    },
  );

  test.each(Object.entries({ ...TRANSACTIONS, ...STATEMENTS }).slice(0, -1))(
    "a function that sets nothing costs %s no server session",
    async (_name, use) => {
      const { url, other } = await behindPooler();
      const { rows } = await other.query(PID);
      await use(open(url), "select tax()");
      expect((await other.query(PID)).rows).toEqual(rows);
    },
  );

  test("a client goes on resetting only after the functions whose code may set something", async () => {
    await using trips = await countRoundTrips(cluster.primary.port);
    const lines = trips.record(), db = open(trips.via(cluster.primary.url()));
    const { rows: found } = await db.query(STATE);
    const resetsOf = async (text: string): Promise<number> => {
      const count = () => lines.map(({ sent }) => sent).join().split("clears the session").length;
      const before = count();
      for (let round = 0; round < 5; round++) await TRANSACTIONS["db.transaction"](db, text);
      expect((await db.query(STATE)).rows).toEqual(found);
      return count() - before;
    };
    expect(await resetsOf("select public.tax()"), "until its code is read").toBe(2);
    expect(await resetsOf("select sign_in(), tax()"), "a nested SET").toBe(5);
  });

  test("a client replaces a session once if it had not read it, and keeps the write", async () => {
    const { url, other } = await behindPooler();
    await cluster.primary.query("truncate note");
    const db = open(url), sessions = [(await other.query(PID)).rows[0].pid];
    for (const id of [1, 2, 3]) {
      await TRANSACTIONS["db.transaction"](
        db,
        "select 1",
        ENTER,
        `insert into note values (${id})`,
      );
      sessions.push((await other.query(PID)).rows[0].pid);
    }
    expect(new Set(sessions).size).toBe(2);
    expect(await cluster.primary.query("table note")).toHaveLength(3);
  });

  test("a reserved connection refuses the statement that would run without the role", async () => {
    const { url } = await behindPooler();
    await open(url).reserve(async (own) => {
      await own.query("select tax()");
      await expect(own.query("select 1 / (tax() - 1)")).rejects.toMatchObject({
        sqlState: "22012",
      });
      await own.query(ENTER);
      await expect(own.query(STATE)).rejects.toMatchObject({
        code: "USAGE",
        message: expect.stringContaining("Call the function in the transaction that needs it"),
      });
    });
  });

  test("a function runs on a reserved connection in statement mode", async () => {
    const { url } = await behindPooler({ mode: "statement" });
    const { rows } = await open(url).reserve((own) => own.query("select tax() + $1 as sum", [1]));
    expect(rows).toEqual([{ sum: 2 }]);
  });

  test.each([[ENTER], ["begin", ENTER, "commit"]])(
    "stays on a reserved connection in undeclared session mode: %s",
    async (...texts) => {
      const { url } = await behindPooler({ mode: "session", size: 5 });
      await open(url).reserve(async (own) => {
        await inOrder(texts, (text) => own.query(text));
        expect((await own.query(STATE)).rows).toMatchObject([{ who: "ann", tenant: "ann" }]);
      });
    },
  );

  test("stays with a client of holdfast/pg in undeclared session mode", async () => {
    const { url } = await behindPooler({ mode: "session", size: 5 });
    const pool = new Pool(open(url)), client = await pool.connect();
    await inOrder(["begin", "select set_tenant()", "commit"], (text) => client.query(text));
    expect((await client.query(STATE)).rows).toMatchObject([{ tenant: "ann" }]);
    client.release();
    await pool.end();
  });

  describe.each(["postgres", "postgres-js", "neon"])("without a pooler, over %s", (name) => {
    test.each(["db.transaction", "Drizzle", "Kysely"] as const)("ends with %s", async (way) => {
      const double = await startDouble(cluster.primary.port);
      onTestFinished(() => double.close());
      const url = cluster.primary.url();
      const db = open(
        name === "neon"
          ? neon(double.options(cluster.user))
          : (name === "postgres" ? postgres : postgresJs)(url),
      );
      const state = async () =>
        (await db.transaction((tx) => tx.query(`${STATE}, pg_backend_pid()`))).rows;
      const found = await state();
      await TRANSACTIONS[way](db, ENTER);
      expect(await state()).toEqual(found);
    });
  });
});
