import { describe, expect, test } from "vitest";
import { createPlans, planFor } from "../../../src/statement/statement-cache.ts";
import { classify } from "../../../src/statement/classify.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import { NO_READS, READS_BY_HAND } from "./corpus.ts";

function lossOf(text: string, dialect: Dialect = "postgres"): string | undefined {
  const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
  return planFor(plans, text, dialect).loss?.join(". ");
}

function refusalOf(text: string, dialect: Dialect = "postgres"): string | undefined {
  const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
  return planFor(plans, text, dialect).refusal;
}

describe("a standalone statement", () => {
  test.each([
    "select pg_try_advisory_lock(1) as mine",
    "select pg_advisory_lock(hashtext($1)), pg_backend_pid()",
    "select pg_advisory_lock((select id from jobs where name = $1))",
    "select pg_advisory_lock(app.key_of($1))",
    "select coalesce(pg_try_advisory_lock(1), false)",
    "select * from pg_try_advisory_lock(1)",
    "select pg_advisory_lock(k) from unnest($1::int[]) as k",
    "begin; select pg_advisory_lock(1); commit",
    "set role reader; listen news; prepare p as insert into t values (1)",
    "select set_config('app.user', lower($1), false)",
    "listen news",
    "create temp table t (id int default nextval('s') references u on update cascade)",
    "create local temporary table t as select * from u",
    "create temp view v as select next_job()",
    "select * into temp table t from u",
    "select * into table pg_temp.t from u",
    "declare c cursor with hold for select * from t",
    "set a = 1; select lastval()",
  ])("is refused if its whole effect would be lost: %s", (text) => {
    expect(refusalOf(text)).toContain("db.reserve()");
  });

  test.each([
    "update jobs set worker = 1 where pg_try_advisory_lock(id) returning id",
    "delete from jobs where pg_try_advisory_lock(id)",
    "insert into t select 1 where pg_try_advisory_lock(1)",
    "insert into t values (pg_try_advisory_lock(1))",
    "select id from jobs where pg_try_advisory_lock(id) limit 1",
    "select id, pg_try_advisory_lock(id) from jobs",
    "select k from unnest($1::int[]) as k where pg_try_advisory_lock(k)",
    "with l as (select pg_advisory_lock(1)) select count(*) from l, t",
    "with l as (select pg_try_advisory_lock(1) as free) select free from l",
    "select pg_advisory_lock(1), next_job()",
    "select * from pg_advisory_lock(1), next_job()",
    "insert into t values (1); select pg_advisory_lock(1)",
    '/* job */ select id from jobs where pg_catalog."pg_try_advisory_lock_shared"(id)',
    "select id from jobs join queues on pg_try_advisory_lock(id) order by 1",
    "select id from jobs group by id having pg_try_advisory_lock(id)",
    "update jobs set done = true returning pg_try_advisory_lock(id)",
    "select set_config('a.b', pg_try_advisory_lock(1)::text, true), id from jobs",
    "create table claimed as select id from jobs where pg_try_advisory_lock(id)",
    "copy (select id from jobs where pg_try_advisory_lock(id)) to stdout",
    "explain analyze select pg_advisory_lock(1)",
    "call claim(pg_try_advisory_lock(1))",
    "do $$ begin perform pg_advisory_lock(1); end $$",
    "do 'begin perform pg_advisory_lock(hashtext(''a'')); end'",
    "select id from jobs where pg_try_advisory_lock(id); insert into log values (1)",
    "select pg_try_advisory_lock(1); insert into log values (1)",
    "insert into t values (1); select pg_advisory_lock(1); set a = 1",
  ])("is refused if its lock would be lost: %s", (text) => {
    expect(refusalOf(text)).toContain("takes a lock that would end with this call");
    expect(lossOf(text)).toBeDefined();
  });

  test.each([
    "select id from jobs where pg_try_advisory_xact_lock(id) limit 1",
    "select pg_advisory_unlock(id) from jobs where pg_try_advisory_lock(id)",
    "update jobs set n = 1 where pg_try_advisory_lock(id); select pg_advisory_unlock_all()",
    "select pg_advisory_lock(1); update t set a = 1",
    "do $$ begin perform pg_advisory_lock(1); delete from t; perform pg_advisory_unlock(1); end $$",
    "do $$ begin raise notice 'pg_advisory_lock(1)'; /* pg_advisory_lock(1) */ end $$",
    "explain select id from jobs where pg_try_advisory_lock(id)",
    "create view v as select id from jobs where pg_try_advisory_lock(id)",
    "create function f() returns void language sql as 'select pg_advisory_lock(1)'",
    "select 'pg_try_advisory_lock(1)' from jobs -- pg_advisory_lock(1)",
  ])("runs if it leaves its caller no lock to rely on: %s", (text) => {
    expect(refusalOf(text)).toBeUndefined();
  });

  test.each([
    "listen news; insert into t values (1)",
    "insert into t values (1); listen news",
    "insert into t values (1); prepare p as select 1",
    "insert into t values (1); create temp table u (a int)",
    "insert into t values (1); declare c cursor with hold for select 1",
    "create temp table u as with d as (delete from t returning *) select * from d",
    "with d as (delete from t returning *) select * into temp u from d",
    "create temp table u as select nextval('s')",
    "declare c cursor with hold for select next_job()",
    "select set_config('a.b', nextval('s')::text, false)",
  ])("runs if it has another effect, but needs a session for the rest: %s", (text) => {
    expect(refusalOf(text)).toBeUndefined();
    expect(lossOf(text)).toBeDefined();
  });

  test.each([
    "insert into temp values (1)",
    "insert into temporary select 1",
    "insert into temp.t values (1)",
    "merge into temp t using u on true when matched then delete",
    "select * into temp from t",
    "select 1 into temporary",
    "select 1 into temp.t",
    "select 1 into pg_temperature",
    "create table temp (temp int)",
    "create table if not exists temp.t (a int)",
    "create index temp on t (a)",
    "create schema temporary",
    "create function f() returns int language sql set search_path = public, pg_temp as 'select 1'",
    "declare c cursor without hold for select hold from t",
    "insert into t select name from pg_settings",
  ])("leaves no session state just because an identifier looks like a keyword: %s", (text) => {
    expect(classify(text).leavesState).toBe(false);
    expect(lossOf(`set local a = 1; ${text}`)).toBeUndefined();
  });

  test.each([
    ["select coalesce(get_lock('x', 1), 0)", true],
    ["select count(*) into @n from t", true],
    ["set @a = 1, sql_mode = ''", true],
    ["create temporary table t select * from u", true],
    ["update jobs set worker = 1 where get_lock(id, 0)", true],
    ["select id from jobs where GET_LOCK(id, 0)", true],
    ["do get_lock('x', 1)", true],
    ["set @got = get_lock('x', 1)", true],
    ["select release_lock(id) from jobs where get_lock(id, 0)", false],
    ["insert into t values (1); create temporary table u (a int)", false],
    ["insert into t values (1); lock tables t write", false],
    ["insert into temp values (@a := 1)", false],
    ["set sql_mode = ''; create table temp (a int)", false],
    ["set sql_mode = '', global max_connections = 10", false],
    ["set @id = next_job()", false],
    ["select @a := 2, @a * @a", false],
  ])("on MySQL, %s is refused: %s", (text, isRefused) => {
    expect(refusalOf(text, "mysql") !== undefined).toBe(isRefused);
  });
});

describe("detection of SQL that needs a persistent session", () => {
  test.each([
    "select pg_try_advisory_lock(1)",
    "select pg_catalog.pg_advisory_lock_shared(1, 2)",
    "select id from jobs where pg_try_advisory_lock(id) limit 1",
    "update jobs set worker = 1 where pg_try_advisory_lock(id) returning id",
    "insert into t values (1); select pg_advisory_lock(1)",
    "begin; select pg_advisory_lock(1); commit",
    "set statement_timeout = 0",
    "set session characteristics as transaction read only",
    "set role reader; set search_path to app",
    "set local work_mem = '1GB'",
    "select set_config('app.user', $1, false)",
    "select set_config('app.user', lower($1), true)",
    "select set_config(k, v, false) from unnest($1::text[], $2::text[]) as t (k, v)",
    "with s as (select set_config('a.b', 'c', false)) select * from s",
    "select set_config('app.user', '7', true), current_setting('app.other')",
    "select current_setting('app.user'), set_config('app.user', '7', true)",
    "select setseed(0.5)",
    "select dblink_connect('other', 'dbname=x')",
    "select pg_replication_origin_session_setup('x')",
    "select pg_create_logical_replication_slot('s', 'pgoutput', true)",
    "select * from pg_create_physical_replication_slot('s', temporary => true)",
    "listen news",
    "listen news; select 1",
    "create temp table t (id int)",
    "create or replace temporary view v as select 1",
    "create table pg_temp.t (id int)",
    "select 1 into temp t",
    "prepare p as select 1",
    "load 'auto_explain'",
    "declare c cursor with hold for select 1",
    "select lastval()",
    "insert into child (parent) values (currval('parent_id_seq'))",
  ])("recommends db.reserve() for %s", (text) => {
    expect(lossOf(text)).toContain("db.reserve()");
  });

  test.each([
    "set statement_timeout = 0; select set_config('search_path', '', false); create table t (id int)",
    "set check_function_bodies = false; select 1; set check_function_bodies = true",
    "create temp table t (id int); insert into t values (1); select * from t",
    "select pg_advisory_lock(1); update t set a = 1",
    "select pg_advisory_lock(1); update t set a = 1; select pg_advisory_unlock(1)",
    "with l as (select pg_advisory_lock(1)) select work(), pg_advisory_unlock(1) from l",
    "begin; set local role reader; select * from t; commit",
    "select set_config('app.user', $1, false), visible_to_user(id) from t",
    "with s as materialized (select set_config('app.user', $1, false)) select t.* from s, t",
    "insert into audit select set_config('app.user', '7', true), 1",
    "select set_config('app.tenant', '7', true), current_setting('app.tenant')",
    "with s as (select set_config('App.tenant', $1, true)) select pg_catalog.current_setting('app.tenant') from s",
    "select setseed(0.5), random()",
    "select random() from generate_series(1, 3), (select setseed(0.5)) s",
    "prepare p as select 1; execute p",
    "insert into t (a) values (1); select lastval()",
    "select nextval('s'), currval('s')",
    "insert into t (id, code) values (default, 'A' || currval('t_id_seq'))",
    "insert into t (id, code) values (default, currval(pg_get_serial_sequence('t', 'id')))",
    "insert into t (a) values (1) returning lastval()",
    "select pg_create_logical_replication_slot('s', 'pgoutput')",
    "select pg_create_logical_replication_slot('s', 'pgoutput', false, true)",
    "select pg_try_advisory_xact_lock(1)",
    "select pg_advisory_unlock(1)",
    "select pg_advisory_unlock_all()",
    "reset all",
    "discard all",
    "deallocate all",
    "unlisten *",
    "close all",
    "notify news",
    "create table t (pg_template int, temp text)",
    "create table temp_orders (id int)",
    "declare c cursor for select 1",
    "select pg_listening_channels()",
  ])("reports no loss for %s", (text) => {
    expect(lossOf(text)).toBeUndefined();
  });

  test.each([
    "select get_lock('x', 1)",
    "lock tables t write",
    "flush tables with read lock",
    "use other",
    "set names utf8mb4",
    "set @@session.sql_mode = ''",
    "set global max_connections = 10, sql_mode = ''",
    "set transaction isolation level serializable",
    "set @id = 1",
    "select count(*) into @n from t",
    "create temporary table t (id int)",
    "prepare p from 'select 1'",
    "select last_insert_id()",
    "insert into child (parent) values (last_insert_id())",
    "select found_rows()",
    "select row_count()",
    "select @id",
    "show warnings",
    "show count(*) errors",
  ])("on MySQL, recommends db.reserve() for %s", (text) => {
    expect(lossOf(text, "mysql")).toContain("db.reserve()");
  });

  test.each([
    "select get_lock('x', 1), work(), release_lock('x')",
    "set global max_connections = 10",
    "set persist max_connections = 10, @@global.wait_timeout = 5",
    "set password for a = 'b'",
    "set statement max_statement_time = 1 for select 1",
    "set @id = 1; select @id",
    "select @r := @r + 1, id from t, (select @r := 0) r",
    "update t set id = last_insert_id(id + 1)",
    "insert into t (a) values (1) on duplicate key update id = last_insert_id(id)",
    "insert into t (mail) values ('a@b.c')",
    "insert into t (a) values (1); select last_insert_id()",
    "select release_lock('x')",
    "select is_free_lock('x')",
    "select @@version",
    "flush logs",
    "show tables",
    "call p(@out)",
  ])("on MySQL, reports no loss for %s", (text) => {
    expect(lossOf(text, "mysql")).toBeUndefined();
  });

  test("reports no loss for plain reads", () => {
    expect(READS_BY_HAND.filter((text) => lossOf(text) !== undefined)).toEqual([]);
  });

  test("suggests a specific alternative", () => {
    expect(lossOf("select pg_try_advisory_lock(1)")).toContain("pg_advisory_xact_lock()");
    expect(lossOf("set a = 1")).toContain("alter role");
    expect(lossOf("select lastval()")).toContain("returning id");
    expect(lossOf("select last_insert_id()", "mysql")).toContain("lastInsertId");
  });

  /** What leaves something behind and is allowed all the same, each for a reason of its own. */
  const KEPT = [
    // what runs there is work of its own
    "explain analyze",
    "do ",
    // slots stay unless they are temporary
    "select pg_create_",
    "discard",
    "deallocate",
  ];

  test("reports every statement that leaves session state, apart from the listed exceptions", () => {
    const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
    const kept = NO_READS.filter((text) => {
      const { classification: { leavesState, intent }, loss } = planFor(plans, text, "postgres");
      return leavesState && intent !== "unknown" && loss === undefined;
    });
    expect(kept.filter((text) => !KEPT.some((begin) => text.startsWith(begin)))).toEqual([]);
  });
});
