import { expect, test } from "vitest";
import { mayReturnRows } from "../../../src/statement/returns-rows.ts";

test.each([
  "create table t (n int)",
  "/* select */ insert into t select 'returning'",
  "with old as (delete from a returning *) insert into b table old",
  "truncate t; do $$ begin end $$;",
  'update t set "returning" = 1',
])("%j returns no rows", (text) => {
  expect(mayReturnRows(text, "postgres")).toBe(false);
});

test.each([
  "select f()",
  "(table t)",
  "delete from t returning *",
  "with gone as (delete from a) select * from b",
  "with update as (delete from a) (select 1)",
  "with a as (select 1), delete (n) as (select 1) table a",
  "delete from t; table t",
  "call p(null)",
  "explain analyze delete from t",
  "delete from t where a = '",
])("%j may return rows", (text) => {
  expect(mayReturnRows(text, "postgres")).toBe(true);
});
