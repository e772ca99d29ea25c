/** Many calls at once, with default options: all are answered, as with `pg`. */

import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { caught, next, soloStage, stage } from "../../support/stage/mod.ts";

function times<T>(length: number, call: () => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length }, call));
}

test("100,000 concurrent queries succeed on a cold client", async () => {
  const { db, a, clock } = soloStage();
  a.latencyMs = 0;
  expect(await clock.runUntil(times(100_000, () => db.query("select 1")))).toHaveLength(100_000);
});

test("1,500 each of concurrent transactions, session calls and holdfast/pg calls succeed", async () => {
  const { db, a, clock } = soloStage();
  const session = db.session();
  const pool = new Pool(db);
  await clock.runUntil(Promise.all([
    times(1_500, () => db.transaction((tx) => tx.query("select 'each'"))),
    times(1_500, () => session.query("select 'each'")),
    times(1_500, () => pool.query("select 'each'")),
  ]));
  expect(a.statements.filter((text) => text === "select 'each'")).toHaveLength(4_500);
  await clock.runUntil(pool.end());
});

test("calls that share a signal share one listener, and all end when it fires", async () => {
  const { db, a, clock } = soloStage();
  a.condition = "silent";
  const controller = new AbortController();
  const { signal } = controller;
  const errors = times(100, () => caught(db.query("select 1", [], { signal })));
  await clock.advance(10);
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  controller.abort();
  expect(new Set((await errors).map(({ code }) => code))).toEqual(new Set(["ABORTED"]));
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

/** 2 000 reads of 100 ms on ten connections take 20 s. */
function longQueue(s: Pick<ReturnType<typeof stage>, "a" | "db" | "clock">) {
  s.a.latencyMs = 100;
  return s.clock.runUntil(
    times(2_000, () => s.db.query("select 1").then(({ servedBy }) => servedBy, ({ code }) => code)),
  ).then((outcomes) => new Set(outcomes));
}

test("a queue that moves fast enough keeps its calls, although other endpoints could take them", async () => {
  expect(await longQueue(stage({ readPreference: "primaryPreferred" }))).toEqual(new Set(["a"]));
});

test("calls stay in a moving queue, without retries, when the server is at max_connections", async () => {
  const s = soloStage();
  s.a.maxConnections = 9;
  s.a.latencyMs = 50;
  const answers = await s.clock.runUntil(times(1_500, () => s.db.query("select 1")));
  expect(answers.filter(({ attempts }) => attempts > 1)).toEqual([]);
  expect(s.clock.now()).toBeGreaterThan(5_000);
});

test("all calls in a stalled queue move to other endpoints, whatever the retry budget", async () => {
  const s = stage({ readPreference: "primaryPreferred", pool: { max: 1 } });
  next(s.a, "silence");
  const stuck = caught(s.db.query("select 0", [], { timeoutMs: 20_000 }));
  const answers = await s.clock.runUntil(times(1_000, () => s.db.query("select 1")));
  expect(new Set(answers.map(({ servedBy }) => servedBy))).toEqual(new Set(["b", "c"]));
  await s.clock.runUntil(stuck);
});

test("an explicit acquireTimeoutMs applies even in a moving queue", async () => {
  const s = soloStage({ pool: { acquireTimeoutMs: 5_000 } });
  expect(await longQueue(s)).toEqual(new Set(["a", "EXHAUSTED"]));
});
