import { expect, test } from "vitest";
import {
  isAllOrNothing,
  isBlockWhole,
  isConcurrentDdl,
} from "../../../src/statement/partial-commits.ts";
import { createPlans, planFor } from "../../../src/statement/statement-cache.ts";

test.each([
  "do $$ begin raise exception 'no commit'; end $$",
  "DO $do$ begin /* rollback */ insert into t values (1) on conflict do nothing; end $do$;",
  "do 'begin raise exception ''x''; end'",
  "do $$ begin execute 'call p()'; end $$",
])("a DO block without COMMIT is treated as atomic: %s", (text) => {
  expect(isBlockWhole(text)).toBe(true);
});

test.each([
  "do $$ begin insert into t values (1); COMMIT; perform 1/0; end $$",
  "do $$ begin call p(); perform 1/0; end $$",
  "do $a$ begin do $b$ begin commit; end $b$; end $a$",
  "do $$ spi_commit(); $$ language plperl",
  "do language plperl $$ spi_commit(); $$",
  "do e'begin \\x63ommit; end'",
  "do $$ begin raise exception 'open; end $$",
  "call p()",
  "insert into t values ('x')",
])("a statement is not treated as an atomic DO block: %s", (text) => {
  expect(isBlockWhole(text)).toBe(false);
});

test.each([
  ["insert into t values (1); select 1 / 0", true],
  ["begin; insert into t values (1); commit", true],
  ["begin; insert into t values (1); commit; select 1 / 0", false],
  ["insert into t values (1); /* a */ end; select 1 / 0", false],
  ["begin; insert into t values (1); prepare transaction 'a'; select 1 / 0", false],
])("the script %j is atomic: %s", (text, isAtomic) => {
  const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
  expect(isAllOrNothing(planFor(plans, text, "postgres"))).toBe(isAtomic);
});

test.each([
  ["create index concurrently on t (n)", true],
  ["alter table t detach partition p concurrently", true],
  ['create index "concurrently" on t (n)', false],
  ["refresh materialized view concurrently v", false],
])("%j commits in steps: %s", (text, commits) => {
  expect(isConcurrentDdl(text)).toBe(commits);
});
