import { expect, test } from "vitest";
import { isBlockWhole } from "../../../src/statement/partial-commits.ts";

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
