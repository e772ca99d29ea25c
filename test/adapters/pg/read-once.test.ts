/** The lexer reads a new text once on its way through holdfast/pg, the core and the driver. */

import { expect, test, vi } from "vitest";
import { tokenize, wordsIn } from "../../../src/statement/lexer.ts";
import { createPlans, planFor } from "../../../src/statement/statement-cache.ts";
import { ground } from "./ground.ts";

// test/support/setup.ts has loaded the core already.
vi.hoisted(() => vi.resetModules());
vi.mock("../../../src/statement/lexer.ts", { spy: true });

const here = ground(
  "create table t (a int); create function one() returns int language sql as 'select 1'",
);
const readingsOf = (text: string) =>
  [...vi.mocked(tokenize).mock.calls, ...vi.mocked(wordsIn).mock.calls].filter(([read]) =>
    read === text
  ).length;

test.each([
  "select one() from t",
  "update t\nset a = 1",
  "set search_path = public",
  "select set_config('app.tenant', 'a', false)",
  "select pg_advisory_lock(1)",
  "create temp table mine (a int)",
  "begin; set local work_mem = '5MB'; insert into t values (one()); commit",
  "do $$ begin set work_mem = '5MB'; end $$",
  `insert into t values ${"(1), ".repeat(30_000)}(2)`,
].map((text) => [text.slice(0, 50), text]))("%j is read once", async (_, text) => {
  const pool = here.pool();
  await pool.query(text);
  await pool.end();
  expect(readingsOf(text)).toBe(1);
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
