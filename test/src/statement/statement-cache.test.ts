/** What is kept of texts when there are more of them than fit. */

import { expect, test } from "vitest";
import {
  MAX_CACHED_WEIGHT,
  MAX_USUAL_TEXT,
  TextCache,
  weightOf,
} from "../../../src/model/text-cache.ts";
import { createPlans, learnWrite, planFor } from "../../../src/statement/statement-cache.ts";

function after(count: number) {
  const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
  const plan = (text: string) => planFor(plans, text, "postgres");
  for (let n = 0; n < count; n++) plan(`select ${n}`);
  return { plans, plan };
}

test("TextCache keeps entries that are read, and evicts the rest within two generations", () => {
  const cache = new TextCache<number>(10 * weightOf("000"));
  cache.set("hot", -1);
  for (let n = 100; n < 200; n++) {
    cache.set(String(n), n);
    expect([cache.get("hot"), cache.get(String(n - 25))]).toEqual([-1, undefined]);
  }
  const long = "x".repeat(MAX_CACHED_WEIGHT + 1);
  cache.set(long, 1);
  cache.delete("hot");
  expect([long, "hot", "199"].map((text) => cache.get(text))).toEqual([undefined, undefined, 199]);
});

test("TextCache keeps the newest bulky texts within a limit, and they displace no other text", () => {
  const cache = new TextCache<number>(10 * weightOf("000"));
  const bulky = ["a", "b", "c", "d", "e"].map((one) => one.repeat(MAX_CACHED_WEIGHT / 3));
  cache.set("short", -1);
  bulky.forEach((text, at) => cache.set(text, at));
  expect(["short", ...bulky].map((text) => cache.get(text)))
    .toEqual([-1, undefined, undefined, 2, 3, 4]);
  cache.delete(bulky[2]!);
  expect(cache.get(bulky[2]!)).toBeUndefined();
  cache.clear();
  expect(cache.get(bulky[4]!)).toBeUndefined();
});

test("a bulky statement is cached on its second use, also among others", () => {
  const { plan } = after(0);
  const insert = (table: string) =>
    `insert into ${table} values (1)${", (2)".repeat(MAX_USUAL_TEXT / 4)}`;
  const plans = ["a", "b", "a", "b", "a"].map((table) => plan(insert(table)));
  expect(plans.map(({ isOneOff }) => isOneOff)).toEqual([true, true, false, false, false]);
  expect(plans[4]).toBe(plans[2]);
});

test("after thousands of distinct statements, a new statement is cached on its second use", () => {
  expect(after(100).plan("select a from t").isOneOff).toBe(false);
  const { plan } = after(3_000);
  const [first, second, third] = [1, 2, 3].map(() => plan("select a from t"));
  expect([first?.isOneOff, second?.isOneOff]).toEqual([true, false]);
  expect(third).toBe(second);
});

test("a statement that a replica refused on its first run is a write from then on", () => {
  const { plans, plan } = after(3_000);
  learnWrite(plans, plan("select a from v"), "postgres");
  expect(plan("select a from v").classification.intent).toBe("write");
});

test("statements that differ only in literals share a cost estimate until one has run often", () => {
  const { plan } = after(0);
  const { cost } = plan("select a from t1 where b in (?, ?) limit 10");
  cost.ms = 1;
  const similar = "select a from t2 where b in ('x') limit 20 -- page";
  expect(plan(similar).cost).toBe(cost);
  expect(plan("select a from t1 where c in (?, ?) limit 10").cost).not.toBe(cost);
  for (let run = 0; run < 64; run++) plan(similar);
  cost.ms = 100;
  expect(plan(similar).cost.ms).toBe(1);
});
