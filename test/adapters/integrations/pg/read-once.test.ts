/**
 * The lexer reads a new text once on its way through holdfast/pg and the core. The driver reads it again only if it may
 * change a setting or the schema.
 */

import { expect, test, vi } from "vitest";
import { tokenize, wordsIn } from "../../../../src/statement/lexer.ts";
import { createPlans, planFor } from "../../../../src/statement/statement-cache.ts";
import { ground } from "./ground.ts";

// test/support/setup.ts has loaded the core already.
vi.hoisted(() => vi.resetModules());
vi.mock("../../../../src/statement/lexer.ts", { spy: true });

const here = ground(
  "create table t (a int); create function one() returns int language sql as 'select 1'",
);
const readingsOf = (text: string) =>
  [...vi.mocked(tokenize).mock.calls, ...vi.mocked(wordsIn).mock.calls].filter(([read]) =>
    read === text
  ).length;

test.each([
  { readings: 1, text: "select one() from t" },
  { readings: 1, text: "update t\nset a = 1" },
  { readings: 1, text: "select pg_advisory_lock(1)" },
  { readings: 1, text: `insert into t values ${"(1), ".repeat(30_000)}(2)` },
  { readings: 1, text: "set search_path = public" },
  { readings: 1, text: "select set_config('app.tenant', 'a', false)" },
  { readings: 2, text: "create temp table mine (a int)" },
  { readings: 2, text: "begin; set local work_mem = '5MB'; insert into t values (one()); commit" },
  { readings: 2, text: "do $$ begin set work_mem = '5MB'; end $$" },
])("the readings of $text are $readings", async ({ readings, text }) => {
  const pool = here.pool();
  await pool.query(text);
  await pool.end();
  expect(readingsOf(text)).toBe(readings);
});

test.each([
  "select a from t where a = $1 and a::text <> 'open'",
  "insert into t values ($1) on conflict do nothing",
  "/* job */ update t\nset a = $1",
  "select missing from t where a = $1",
])("%j is read once, however often it runs", async (text) => {
  const db = here.holdfast();
  for (let run = 0; run < 4; run++) {
    await Promise.allSettled([db.query(text, [1]), db.transaction((tx) => tx.query(text, [1]))]);
  }
  expect(readingsOf(text)).toBe(1);
});

test("a text that the cache does not admit is read once", () => {
  const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
  let n = 0;
  while (!planFor(plans, `select ${++n} as n`, "postgres").isOneOff);
  planFor(plans, `select ${n} as n`, "postgres");
  expect(readingsOf(`select ${n} as n`)).toBe(1);
});
