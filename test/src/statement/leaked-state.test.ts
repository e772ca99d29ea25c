import { describe, expect, test } from "vitest";
import { createPlans, planFor } from "../../../src/statement/statement-cache.ts";

const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
const leftToOthers = (text: string) => planFor(plans, text, "postgres").left;

describe("session state left by a statement", () => {
  test.each([
    ["set app.tenant = 'a'", "setting", "SET"],
    ["SET SESSION search_path TO ''; create table t (a int)", "setting", "SET"],
    ["set role reader; select 1", "setting", "SET"],
    ["begin; set a.b = 'c'; commit", "setting", "SET"],
    ["begin; set role a; commit; select 1; reset role", "setting", "SET"],
    ["begin; set search_path = a; end; reset all; select 1", "setting", "SET"],
    ["begin; set a.b = 'c'; commit and chain; reset a.b; rollback", "setting", "SET"],
    ["select set_config('a.b', 'c', false); commit; table t; reset all", "setting", "set_config()"],
    ["set a.b = 'c'; reset a.c", "setting", "SET"],
    ["select pg_catalog.set_config('search_path', '', false); select 1", "setting", "set_config()"],
    ["select set_config('a.b', 'c', $1)", "setting", "set_config()"],
    ["select pg_advisory_lock(id) from jobs", "lock", "pg_advisory_lock()"],
    ["select pg_advisory_lock(1); select pg_advisory_unlock(1)", "lock", "pg_advisory_lock()"],
    ["create temp table t (a int); drop table u", "temporary", "CREATE TEMPORARY …"],
    ["select 1 as a into temp t", "temporary", "SELECT INTO TEMPORARY"],
    ["declare c cursor with hold for select 1", "cursor", "DECLARE … WITH HOLD"],
    ["create type pg_temp.a as (); drop type pg_temp.b", "temporary", "CREATE TEMPORARY …"],
    ["prepare p as select 1", "prepared", "PREPARE"],
    ["update pg_settings set setting = '1' where name = 'x'", "other", "UPDATE"],
  ])("is detected in %s", (text, state, by) => {
    expect(leftToOthers(text)).toMatchObject({ state, by });
  });

  test.each([
    "set local app.tenant = 'a'",
    "select set_config('a.b', 'c', true)",
    "set session a.b = 'c'; select 1; reset a.b",
    "set a.b = 'c'; set c = 1; reset all",
    "set time zone 'UTC'; set time zone default",
    "set role reader; select 1; set role none",
    "set role reader; select 1; reset role",
    "set role a; set a.b = 'c'; begin; delete from t; commit; reset all; set role none",
    "begin; set role a; delete from t; reset role; commit; select 1",
    "begin; set role a; rollback; select 1; reset role",
    "set lock_timeout = 1; begin; delete from t; commit; delete from u; reset all",
    "select pg_advisory_xact_lock(1)",
    "create temp table t (a int) on commit drop",
    "create temp table if not exists pg_temp.t as select 1 as a; select * from t; drop table t",
    "select 1 as a into temp table t; drop table t",
    "declare c cursor with hold for select 1; fetch c; close c",
    "prepare p as select 1; execute p; deallocate all",
    "select setseed(0.5)",
    "do $$ begin perform 1; end $$",
    "discard all",
    "insert into t values (1)",
    "select 'open",
    "",
  ])("is not reported for %s", (text) => {
    expect(leftToOthers(text)).toBeUndefined();
  });
});
