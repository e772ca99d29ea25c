/** Behind a pooler in transaction mode, what one client leaves on a session is the next one's. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const LEAVES = [
  ["set_config()", "select set_config('search_path', '', false)"],
  ["SET", "set app.tenant = 'A'"],
  ["pg_advisory_lock()", "select pg_advisory_lock(42)"],
  ["LISTEN", "listen news"],
  ["CREATE TEMPORARY …", "create temp table work (a int)"],
] as const;

/** `users` is found without its schema only where nobody has changed the search path. */
const LOOK = `select coalesce(current_setting('app.tenant', true), '') as tenant,
  (select count(*)::int from pg_locks where locktype = 'advisory' and objid = 42) as locks,
  (select count(*)::int from pg_class where relpersistence = 't') as tables,
  (select count(*)::int from users where id = 0) as users`;
const CLEAN = { tenant: "", locks: 0, tables: 0, users: 0 };

let cluster: Cluster;
beforeAll(async () => {
  if (missing === undefined) cluster = await startCluster({ replicas: 0 });
  await cluster?.primary.query("create table users (id int)");
});
afterAll(() => cluster?.stop());

describe.skipIf(missing).each(["transaction", "session"] as const)(
  `session state behind PgBouncer in %s mode ${missing ?? ""}`,
  (mode) => {
    const open: Holdfast[] = [];
    let pooler: Pooler;
    beforeAll(async () => {
      pooler = await startPooler(cluster, { mode, size: 5 });
    });
    afterEach(async () => {
      await Promise.all(open.splice(0).map((db) => db.close()));
    });
    afterAll(() => pooler?.[Symbol.asyncDispose]());

    /** As another process would. */
    function holdfast(through = pooler): Holdfast {
      const endpoints = [{ id: "pooled", connector: postgres(through.url()) }];
      const db = createHoldfast({ endpoints, alerts: false });
      open.push(db);
      return db;
    }

    /** What another process finds on the pooler's sessions, several at once. */
    async function leftovers(through = pooler): Promise<unknown[]> {
      const other = holdfast(through);
      const found = [1, 2, 3, 4].map(async () => (await other.query(LOOK)).rows[0]);
      return await Promise.all(found);
    }

    test.each(LEAVES)(
      "%s does not leak from a transaction, a script or a batch",
      async (by, text) => {
        const db = holdfast();
        const ways = [
          () => db.transaction(async (tx) => [await tx.query(text), await tx.query("select 1")]),
          () => db.query(`${text}; create table if not exists public.made (id int)`),
          () => db.batch([text, "insert into public.users values (1)"]),
        ];
        for (const way of ways) {
          const outcome = await way().then(() => "done", (error: unknown) => error);
          if (mode === "session") expect(outcome).toBe("done");
          else {
            expect(outcome).toMatchObject({ code: "USAGE", executed: "no", endpoint: "pooled" });
            expect((outcome as Error).message).toContain(by);
          }
        }
        await db.close();
        expect(await leftovers()).toEqual([CLEAN, CLEAN, CLEAN, CLEAN]);
      },
    );

    test.each([
      "select 1 / 0; reset all",
      "begin; select 1 / 0; commit; reset all",
      "reset app.tenant; select 1 / 0",
      "begin; reset app.tenant; rollback",
    ])("a committed setting does not leak from a script that goes on with %s", async (rest) => {
      await using own = await startPooler(cluster, { mode, size: 5 });
      const db = holdfast(own);
      await db.query(`begin; set app.tenant = 'A'; delete from users; commit; ${rest}`).catch(
        (error: { code: string; sqlState?: string }) =>
          expect(error.sqlState ?? error.code).toMatch(/^(?:22012|USAGE)$/),
      );
      await db.close();
      expect(await leftovers(own)).toEqual([CLEAN, CLEAN, CLEAN, CLEAN]);
    });

    test("transaction-local state and state that is reset again are allowed", async () => {
      const db = holdfast();
      const tenant = await db.transaction(async (tx) => {
        await tx.query("set local app.tenant = 'A'");
        await tx.query("select set_config('search_path', 'public', true)");
        await tx.query("select pg_advisory_xact_lock(42)");
        await tx.query("create temp table work (a int) on commit drop");
        return (await tx.query("select current_setting('app.tenant') as tenant")).rows;
      });
      expect(tenant).toEqual([{ tenant: "A" }]);
      await db.query("set statement_timeout = 0; create table if not exists made (); reset all");
      await db.query(
        "create temp table work (a int); insert into work values (1); drop table work",
      );
      await db.close();
      expect(await leftovers()).toEqual([CLEAN, CLEAN, CLEAN, CLEAN]);
    });

    test("the error for a refused startup parameter says where to set it", async () => {
      const connector = postgres(`${pooler.url()}?currentSchema=app`);
      const db = createHoldfast({ endpoints: [{ id: "pooled", connector }], alerts: false });
      open.push(db);
      const error = await db.query("select 1").catch((refused: Error) => refused);
      expect(error).toMatchObject({
        code: "UNAVAILABLE",
        message: expect.stringMatching(
          /search_path.*alter role/,
        ),
      });
    });

    test("a transaction whose write takes a session advisory lock runs only in session mode", async () => {
      const written = holdfast().transaction((tx) =>
        tx.query("insert into users select 1 where pg_try_advisory_lock(42)")
      );
      const outcome = await written.catch((error: unknown) => error);
      expect(outcome).toMatchObject(mode === "session" ? { rowsAffected: 1 } : { code: "USAGE" });
      expect(await leftovers()).toEqual([CLEAN, CLEAN, CLEAN, CLEAN]);
    });

    test("the pooler's mode is detected despite a row transform", async () => {
      const connector = postgres({ url: pooler.url(), transform: { row: () => ({}) } });
      const db = createHoldfast({ endpoints: [{ id: "pooled", connector }], alerts: false });
      open.push(db);
      const outcome = await db.query("set a.b = 1; select 1").then(() => "done", () => "refused");
      expect(outcome).toBe(mode === "session" ? "done" : "refused");
    });

    test("a transaction can continue after a rejected SET", async () => {
      const db = holdfast();
      const rows = await db.transaction(async (tx) => {
        await tx.query("set app.tenant = 'A'").catch(() => tx.query("set local app.tenant = 'A'"));
        return (await tx.query("select current_setting('app.tenant') as tenant")).rows;
      });
      expect(rows).toEqual([{ tenant: "A" }]);
    });
  },
);
