/** What holdfast/pg and the driver conclude from the analysis of a text. */

import { expect, test } from "vitest";
import { needsOf } from "../../../adapters/integrations/pg/state/needs.ts";
import { factsOf } from "../../../adapters/shared/postgres/sql/text-facts.ts";
import { tokenize } from "../../../src/statement/lexer.ts";
import { readSessionUse } from "../../../src/statement/session/session-state.ts";
import { createPlans, planFor } from "../../../src/statement/statement-cache.ts";

const plans = createPlans({ writingFunctions: [], readingFunctions: [] });

test.each([
  ["select pg_advisory_lock(1), set_config('a.b', 'c', false)", true, true],
  ["select pg_advisory_lock(1), set_config('a.b', 'c', true)", false, true],
  ["select pg_advisory_lock(1), isn_weak(true)", true, true],
  ["begin; /* a * b */ set role reader; commit", true, false],
  ["/* job */ declare c cursor for select pg_advisory_lock(1)", false, true],
  ["do $$ begin reset role; end $$", true, false],
  ["begin; select query_to_xml('select setseed(0)', true, true, ''); commit", true, false],
  ["select 'it\\'s'; set role reader", true, false],
  ["begin; insert into t values ('listen; set a'); commit", false, false],
])("%s: sets %s, holds %s", (text, sets, holds) => {
  const { effects } = needsOf(planFor(plans, text, "postgres"));
  expect(effects).toMatchObject({ sets, holds });
});

test.each([
  "set search_path = a, 'X', b",
  "select set_config('search_path', 'X', false)",
  "select set_config('search_path', concat('a', 'X', 'b'), false)",
])("the driver tells apart values in the middle of a list: %s", (text) => {
  expect(factsOf(text).changes).not.toEqual(factsOf(text.replace("X", "Y")).changes);
});

test("any setting may change in a text that needs standard_conforming_strings off", () => {
  expect(factsOf("select 'it\\'s'; set role reader").changes).toMatchObject([{ name: undefined }]);
});

test.each([["* from (select ", ") t"], ["a is distinct from b, ", ""]])(
  "the work on a repeated `%s` is linear",
  (open, close) => {
    const [short = 0, long] = [100, 400].map((times) => {
      const text = `select ${open.repeat(times)}pg_advisory_lock(1)${close.repeat(times)}`;
      let reads = 0;
      const tokens = new Proxy(tokenize(text, "postgres").tokens, {
        get(all, key): unknown {
          reads++;
          return Reflect.get(all, key);
        },
      });
      readSessionUse({ tokens, from: 0, to: tokens.length }, text, "postgres");
      return reads;
    });
    expect(long).toBeLessThan(5 * short);
  },
);

test("a string is one schema for SET, and a list for set_config()", () => {
  const [set, call] = [
    "set search_path = 'a, b'",
    "select set_config('search_path', 'a, b', false)",
  ]
    .map((text) => factsOf(text).changes.map((change) => change.kind === "set" && change.value));
  expect(set).not.toEqual(call);
});
