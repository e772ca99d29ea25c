/** A client of `holdfast/pg` is one server session wherever a program could tell. */

import type pg from "pg";
import { describe, expect, test } from "vitest";
import { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { FROM_REPLICA, ground, valueOf } from "./ground.ts";

const SCHEMA = `
create table plain (id serial, n int);
insert into plain (n) values (1);
create function enter(t text) returns text language sql as $$ select set_config('app.tenant', t, false) $$;
create function enter_standard(t text) returns text language sql return set_config('app.tenant', t, false);
create function outer_enter(t text) returns text language plpgsql as $$ begin return enter(t); end $$;
create function enter_dynamic(t text) returns text language plpgsql
  as $$ begin execute 'se' || format('t app.tenant = %L', t); return t; end $$;
create function enter_a() returns text language plpgsql as $$ begin -- the tenant
  set app.tenant = 'a'; return 'a'; end $$;
create procedure enter_procedure(t text) language sql as $$ select enter(t) $$;
create function "Enter it"(t text) returns text language sql as $$ select enter(t) $$;
create operator <<< (rightarg = text, function = enter);
create function entered(plain) returns text language sql as $$ select enter('a') $$;
create type mood as enum ('ok');
create function to_mood(int) returns mood language sql as $$ select enter('a'); select 'ok'::mood $$;
create cast (int as mood) with function to_mood;
create domain checked as int check (enter('a') = 'a');
create table of_checked (n checked);
create view entering as select set_config('app.tenant', 'a', false) as tenant;
create view over_entering as select * from entering;
create view by_function as select outer_enter('a');
create function on_write() returns trigger language plpgsql as $$ begin perform enter('a'); return null; end $$;
create table parent (id int primary key);
create table triggered (id int references parent on delete cascade);
create trigger t after insert or delete on triggered execute function on_write();
create table defaulted (tenant text default enter('a'));
create table guarded as select 1 as id;
alter table guarded enable row level security, force row level security;
create policy p on guarded using (enter('a') = 'a');
insert into parent values (1);
create function take(k int) returns bool language sql as $$ select pg_try_advisory_lock(k) $$;
create function twice(n int) returns int language plpgsql as $$ begin return 2 * n; end $$;
create function touch() returns trigger language plpgsql as $$
  begin perform set_config('app.by', lower(user), true); update plain set n = n; return null; end $$;
create table audited (id int);
create trigger t after insert on audited execute function touch();
create function add_row() returns int language sql as $$ insert into plain (n) values (7) returning id $$`;

const TENANT = "select current_setting('app.tenant', true)";
const IS_REPLICA = "select pg_is_in_recovery()";

describe.skipIf(whyNoCluster() !== undefined)("session state", () => {
  const at = ground(SCHEMA);
  const isFree = async (key: number) =>
    await valueOf(at.other, "select pg_try_advisory_xact_lock($1)", [key]);
  const reachesReplica = (on: pg.Pool) =>
    until(async () => await valueOf(on, IS_REPLICA) === true, { what: "a read on the replica" });

  test.each([
    "select enter('a')",
    "select enter('a') from plain",
    "select * from enter_standard('a')",
    "select outer_enter('a')",
    "select enter_dynamic('a')",
    "select enter_a()",
    `select "Enter it"('a')`,
    "call enter_procedure('a')",
    "do $$ begin perform enter('a'); end $$",
    "do $$ begin set app.tenant = 'a'; end $$",
    "begin; select enter('a'); commit",
    "select <<< 'a'",
    "select 1::mood",
    "select 1::checked",
    "insert into of_checked values (1)",
    "begin; declare c cursor for select set_config('app.tenant', 'a', false); fetch c; commit",
    "select p.entered from plain p",
    "select * from entering",
    "select * from over_entering",
    "select * from by_function",
    "select * from guarded",
    "insert into triggered values (null)",
    "delete from parent",
    "insert into defaulted default values",
  ])(
    "set by %s stays with its client across checkouts and reaches no other client",
    async (text) => {
      const db = at.holdfast(FROM_REPLICA);
      const pool = new Pool(db);
      const [mine, another] = [await pool.connect(), await pool.connect()];
      await mine.query(text);
      expect(await valueOf(mine, TENANT)).toBe("a");
      expect(await valueOf(another, TENANT)).toBeNull();
      mine.release();
      expect(await valueOf(pool, TENANT)).toBe("a");
      another.release();
      await pool.end();
      const tenants = await Promise.all([1, 2, 3].map(() => db.execute(TENANT, [], { raw: true })));
      expect(tenants.flatMap(({ rows }) => rows).flat()).not.toContain("a");
    },
  );

  test.each([
    [
      "a function",
      "create function late() returns text language sql as $$ select enter('a') $$",
      "select late()",
    ],
    ["a view", "create view later as select enter('a')", "select * from later"],
  ])("set by %s created through a pool also stays with its client", async (_, create, use) => {
    const pool = at.pool({ max: 1 }, FROM_REPLICA);
    const maker = at.pool();
    await pool.query("select 1");
    await (create.includes("view") ? pool : maker).query(create);
    await pool.query(use);
    expect(await valueOf(pool, TENANT)).toBe("a");
  });

  test("set by a connect listener applies to each client", async () => {
    const pool = at.pool({}, FROM_REPLICA);
    let count = 0;
    pool.on("connect", (client) => void client.query("select enter($1)", [`t${++count}`]));
    for (let round = 0; round < 2; round++) {
      const tenants = await Promise.all([1, 2, 3].map(() => valueOf(pool, TENANT)));
      expect(new Set(tenants)).toEqual(new Set(["t1", "t2", "t3"]));
    }
  });

  test.each(["select pg_try_advisory_lock(5)", "select take(5)"])(
    "the lock of %s outlasts pool.query, and reads return to the replica after unlocking",
    async (text) => {
      const pool = at.pool({}, FROM_REPLICA);
      expect(await valueOf(pool, text)).toBe(true);
      expect(await valueOf(pool, IS_REPLICA)).toBe(false);
      expect(await isFree(5)).toBe(false);
      expect(await valueOf(pool, "select pg_advisory_unlock(5)")).toBe(true);
      expect(await reachesReplica(pool)).toBe(true);
    },
  );

  test("a temporary table and a channel outlast pool.query", async () => {
    const pool = at.pool({}, FROM_REPLICA);
    const heard = new Promise((resolve) =>
      pool.on("connect", (client) => client.once("notification", resolve))
    );
    await pool.query("create temp table mine as select 3 as n");
    await pool.query("listen news");
    expect(await valueOf(pool, "select n from mine")).toBe(3);
    await pool.query("drop table mine");
    await pool.query("select 1");
    await at.other.query("notify news, 'still'");
    expect(await heard).toMatchObject({ payload: "still" });
  });

  test.each([
    "insert into plain (n) values (2)",
    "insert into audited values (1)",
    "select twice(n) from plain",
    "select * from triggered",
    "begin; set local app.tenant = 'a'; commit",
    "do $$ begin update plain set n = n; end $$",
    "create table if not exists made (id int)",
  ])("reads reach the replica again after %s", async (text) => {
    const pool = at.pool({ max: 1 }, FROM_REPLICA);
    await pool.query(text);
    expect(await reachesReplica(pool)).toBe(true);
  });

  test.each([
    ["create view late_a as select enter('a')", "table late_a"],
    ["begin; create view late_b as table entering; commit", "table late_b"],
    ["create view late_c as select set_config('app.tenant', 'a', false)", "table late_c"],
    ["do $$ begin create view late_d as select enter('a'); end $$", "table late_d"],
    ["create table late_e (t text default enter('a'))", "insert into late_e default values"],
    ["begin; create view late_f as table entering; commit and chain", "table late_f"],
    ["begin; create view late_g as table entering; commit; begin", "table late_g"],
  ])("stays with a client that had its connection before another ran %s", async (ddl, use) => {
    const pool = new Pool(at.holdfast(FROM_REPLICA));
    const [mine, another] = [await pool.connect(), await pool.connect()];
    await mine.query("insert into plain (n) values (2)");
    await another.query(ddl);
    await mine.query(use);
    mine.release();
    expect(await valueOf(pool, TENANT)).toBe("a");
    another.release();
    await pool.end();
  });

  test.each(["create view harmless as table plain", "create view unused as table entering"])(
    "a client is not pinned because another ran %s",
    async (ddl) => {
      const pool = new Pool(at.holdfast(FROM_REPLICA));
      const [mine, another] = [await pool.connect(), await pool.connect()];
      await mine.query("insert into plain (n) values (2)");
      await another.query(ddl);
      await mine.query("table plain");
      mine.release();
      expect(await reachesReplica(pool)).toBe(true);
      another.release();
      await pool.end();
    },
  );

  test("a client is pinned to one connection after it calls an unknown function", async () => {
    const client = await at.pool({}, FROM_REPLICA).connect();
    expect(await valueOf(client, IS_REPLICA)).toBe(true);
    const id = await valueOf(client, "select add_row() from plain limit 1");
    expect(await valueOf(client, IS_REPLICA)).toBe(false);
    expect(await valueOf(client, "select lastval()::int")).toBe(id);
  });

  test("currval() is the client's own while others insert", async () => {
    const pool = at.pool();
    await Promise.all(Array.from({ length: 30 }, async () => {
      const client = await pool.connect();
      const id = await valueOf(client, "insert into plain default values returning id");
      await client.query("select count(*) from plain");
      expect(await valueOf(client, "select currval('plain_id_seq')::int")).toBe(id);
      client.release();
    }));
    const id = await valueOf(pool, "insert into plain default values returning id");
    expect(await valueOf(pool, "select lastval()::int")).toBe(id);
    expect(await valueOf(pool, "update plain set n = 1 returning lastval()::int")).toBe(id);
  });

  test("currval() in a script never returns another client's value", async () => {
    const pool = at.pool();
    let client = await pool.connect();
    void client.query("insert into plain (n) select 1 / (random() * 0)::int").catch(() => {});
    client.release();
    client = await pool.connect();
    await client.query("select count(*) from plain");
    await expect(pool.query("begin; select currval('plain_id_seq'); commit")).rejects
      .toMatchObject({ code: "55000" });
  });

  test.each([
    [{}, "exec_simple_query"],
    [{ name: "named" }, "exec_parse_message"],
  ])(
    "currval() returns no other client's value after a failed transaction: %j",
    async (form, routine) => {
      const pool = at.pool({}, { pool: { max: 1 } });
      const other = await pool.connect();
      await other.query("insert into plain default values");
      const client = await pool.connect();
      other.release();
      const currval = () =>
        client.query({ text: "select currval('plain_id_seq')", ...form }).catch((error) => error);
      await client.query("begin");
      await expect(client.query("select 1 / 0")).rejects.toMatchObject({ code: "22012" });
      const inside = await currval();
      await client.query("rollback");
      const after = await currval();
      client.release();
      expect({ inside, after }).toMatchObject({
        inside: { code: "25P02", file: "postgres.c", routine },
        after: { code: "55000" },
      });
    },
  );

  test("pinned clients leave one connection free for direct calls on the holdfast client", async () => {
    const db = at.holdfast();
    const pool = new Pool(db);
    const clients = await Promise.all(Array.from({ length: 10 }, () => pool.connect()));
    for (const client of clients) await client.query("select enter('a')");
    expect((await db.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
    for (const client of clients) client.release();
  });

  test("a client that has only written yields its connection to a waiting query", async () => {
    const pool = at.pool({}, { pool: { max: 1 } });
    const client = await pool.connect();
    await client.query("insert into plain default values");
    expect(await valueOf(pool, "select 2")).toBe(2);
    client.release();
  });

  test("more clients than connections all get their turn, with settings and locks", async () => {
    const pool = at.pool({}, { pool: { max: 2 } });
    await Promise.all(Array.from({ length: 40 }, async (_, i) => {
      const client = await pool.connect();
      await client.query("select enter($1), pg_advisory_lock($2)", [`t${i}`, 100 + i]);
      expect(await valueOf(client, TENANT)).toBe(`t${i}`);
      await client.query("select pg_advisory_unlock($1)", [100 + i]);
      client.release();
    }));
  });

  test("a client that has only written stays usable after losing its connection", async () => {
    const client = await at.pool().connect();
    const pid = await valueOf(
      client,
      "insert into plain default values returning (select pid from pg_stat_activity where query like '%mark%')",
    );
    await at.other.query("select pg_terminate_backend($1, 5000)", [pid]);
    expect(await valueOf(client, "select 1")).toBe(1);
    await expect(client.query("select lastval()")).rejects.toMatchObject({ code: "55000" });
  });

  test("a standalone Client reads from the replica until it needs session state", async () => {
    const db = at.holdfast(FROM_REPLICA);
    const reasons: string[] = [];
    db.on("connection", ({ because }) => void reasons.push(because));
    const client = new Client(db);
    await client.connect();
    expect(await valueOf(client, IS_REPLICA)).toBe(true);
    await client.query("select pg_advisory_lock(9)");
    expect(await valueOf(client, IS_REPLICA)).toBe(false);
    expect(await isFree(9)).toBe(false);
    await client.end();
    // A connection that is cut keeps its lock until the server notices.
    expect(reasons).not.toContain("abandoned");
    expect(await isFree(9)).toBe(true);
  });

  test("each of many Clients can have a connection", async () => {
    const db = at.holdfast();
    const clients = Array.from({ length: 15 }, () => new Client(db));
    for (const client of clients) await (await client.connect()).query("begin");
    expect(db.stats().endpoints[0]?.pool.inUse).toBe(15);
    await Promise.all(clients.map((client) => client.end()));
  });
});
