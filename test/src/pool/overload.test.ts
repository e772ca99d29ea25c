/** More calls than the pool can run, a lock, and a storm of slow queries, with default options. */

import { expect, test, vi } from "vitest";
import type { Holdfast } from "../../../src/holdfast.ts";
import { failure, next, soloStage, stage } from "../../support/stage/mod.ts";
import { failures, rate, slowestMs, trafficStage } from "../../support/stage/traffic.ts";

const WRITE = "insert into t select pg_sleep(1000)";
/** Each takes a second on average, so ten connections finish ten a second. */
const KINDS: Record<string, (db: Holdfast, n: number) => Promise<unknown>> = {
  "a known text": (db) => db.query(WRITE),
  "new texts": (db, n) => db.query(`${WRITE} as c${n}`),
  "uneven times": (db, n) => db.query(`insert into t select pg_sleep(${n * 617 % 2_000})`),
  "mixed timeouts": (db, n) =>
    db.query(`${WRITE} as c${n}`, [], { timeoutMs: n % 2 ? 3_000 : 30_000 }),
  transactions: (db) => db.transaction((tx) => tx.query(WRITE)),
  "short transactions": (db) => db.transaction((tx) => tx.query(WRITE), { timeoutMs: 4_000 }),
  batches: (db) => db.batch([{ text: WRITE }]),
  reservations: (db) => db.reserve((one) => one.query(WRITE)),
};

test.each(
  Object.entries(KINDS).flatMap(([kind, call]) =>
    [15, 30].map((perSecond) => ({ kind, call, perSecond }))
  ),
)(
  "$perSecond a second of $kind: ten succeed, and latency is normal 5 s after the overload",
  async ({ call, perSecond }) => {
    const { db, clock, send, logins } = trafficStage();
    const during = send(perSecond, [0, 210], (n) => call(db, n));
    const after = send(4, [210, 230], (n) => call(db, n));
    await clock.advance(210_000);
    expect.soft(logins()).toBeLessThanOrEqual(20);
    await clock.advance(15_000);
    expect.soft(db.stats().endpoints[0]?.pool.waiting).toBe(0);
    await clock.advance(60_000);
    expect.soft(rate(during, 10, 210)).toBeGreaterThan(9.5);
    expect.soft(failures(during).filter(({ executed }) => executed !== "no").length)
      .toBeLessThanOrEqual(10);
    expect.soft(slowestMs(after, 215)).toBeLessThan(3_000);
  },
);

test("calls whose signals fire after 3 s keep the pool's rate", async () => {
  const { db, clock, send } = trafficStage();
  const calls = send(30, [0, 60], () => {
    const controller = new AbortController();
    clock.after(3_000, () => controller.abort());
    return db.query(WRITE, [], { signal: controller.signal });
  });
  await clock.advance(70_000);
  expect(rate(calls, 10, 60)).toBeGreaterThan(9.5);
});

test.each(["a known text", "new texts", "uneven times"])(
  "a burst of %s that needs nine tenths of its timeout is served whole, beside other traffic",
  async (kind) => {
    const { db, clock, send } = trafficStage();
    const call = async (n: number) => await KINDS[kind]?.(db, n);
    const [burst, others] = [send(265, [0, 1], call), send(5, [1, 40], call)];
    await clock.advance(80_000);
    expect(failures([...burst, ...others])).toHaveLength(0);
  },
);

test("of a burst that is too large, all that fits is served and the rest does not start", async () => {
  const { db, clock, send, logins } = trafficStage();
  const burst = send(1_000, [0, 1], () => db.transaction((tx) => tx.query(WRITE)));
  await clock.advance(62_000);
  expect(failures(burst).length).toBeLessThanOrEqual(410);
  expect(logins()).toBe(10);
});

test("a pool of one connection keeps its order and its rate", async () => {
  const { db, clock, send } = trafficStage(soloStage({ pool: { max: 1 } }));
  const calls = send(3, [0, 120], (n) => db.query(`${WRITE} as c${n}`));
  await clock.advance(160_000);
  const order = calls.filter(({ error }) => !error).map(({ sentAt }) => sentAt);
  expect(order).toEqual(order.toSorted((a, b) => a - b));
  expect(rate(calls, 10, 120)).toBeGreaterThan(0.95);
});

test("one query that hangs fails no call of workers that always keep a queue", async () => {
  const { db, clock, send } = trafficStage();
  send(1, [1, 2], () => db.query("select pg_sleep(99000)"));
  const workers = send(100, [0, 1], async () => {
    while (clock.now() < 90_000) await db.query("select pg_sleep(300)");
  });
  await clock.advance(130_000);
  expect([workers.length, failures(workers).length]).toEqual([100, 0]);
});

test.each([[25, 2], [40, 2], [40, 60]])(
  "a lock of %i s among statements of %i ms fails only the calls whose timeout it outlasts",
  async (seconds, ms) => {
    const { db, clock, send, lock, events } = trafficStage();
    clock.after(10_000, () => lock.until = 10_000 + seconds * 1_000);
    const blocked = send(20, [0, 80], () => db.query(`insert into locked select pg_sleep(${ms})`));
    const others = send(20, [0, 80], () => db.query(`insert into t select pg_sleep(${ms})`));
    await clock.advance(120_000);
    expect.soft(failures(blocked).length).toBeLessThanOrEqual(Math.max(0, seconds - 28.5) * 20);
    expect.soft(failures(blocked).filter(({ executed }) => executed !== "no").length)
      .toBeLessThanOrEqual(10);
    expect.soft(failures(others).length).toBe(0);
    // So long a plain pool of ten needs for what has piled up.
    const drained = 40 * seconds / (10_000 / ms - 40);
    expect.soft(slowestMs([...blocked, ...others], 10.1 + seconds + drained)).toBeLessThan(2 * ms);
    expect.soft(events.filter(({ type }) => type === "circuit")).toEqual([]);
  },
);

test("a storm of slow queries keeps its rate, and fails no quick one", async () => {
  const { db, clock, send } = trafficStage();
  const quick = send(30, [0, 150], () => db.query("select 1"));
  const slow = send(6, [10, 130], () => db.query("select pg_sleep(5000)"));
  await clock.advance(190_000);
  // The bulkhead leaves one connection to the quick ones.
  expect.soft(rate(slow, 20, 130)).toBeGreaterThan(1.75);
  expect.soft(failures(quick)).toHaveLength(0);
  expect.soft(slowestMs(quick, 135)).toBeLessThan(5_000);
});

test.each([200, 500, 2_000])(
  "a text that takes %i ms instead of 5 keeps the rate of the nine connections that it may use",
  async (ms) => {
    const { db, clock, send } = trafficStage();
    const call = (takesMs: number) => () => db.query("select pg_sleep($1)", [takesMs]);
    send(2, [0, 300], call(5));
    send(2, [0, 300], () => db.query("select 1"));
    send(20, [300, 330], () => db.query("select 1"));
    const slow = send(15_000 / ms, [300, 330], call(ms));
    await clock.advance(360_000);
    expect(rate(slow, 302, 330)).toBeGreaterThan(0.95 * 9_000 / ms);
  },
);

test("pipelined reads keep the pool's rate, and its connections", async () => {
  const { db, clock, send, logins } = trafficStage(soloStage({ pool: { max: 2 } }));
  const calls = send(2_000, [0, 4], () => db.query("select $1", [2], { timeoutMs: 500 }));
  await clock.advance(5_000);
  expect(db.stats().endpoints[0]?.pool.pipelined).toBeGreaterThan(1_000);
  expect(rate(calls, 1, 4)).toBeGreaterThan(950);
  expect(logins()).toBeLessThanOrEqual(5);
});

test("two overloaded replicas keep their rate, and neither is taken out", async () => {
  const { db, clock, send, events } = trafficStage(stage({ readPreference: "secondary" }));
  const call = () => db.query("select $1", [1_000]);
  const [during, after] = [send(60, [0, 70], call), send(5, [70, 90], call)];
  await clock.advance(125_000);
  expect.soft(rate(during, 10, 70)).toBeGreaterThan(19);
  expect.soft(slowestMs(after, 76)).toBeLessThan(3_000);
  expect(events.filter(({ type }) => type === "circuit" || type === "ejection")).toEqual([]);
});

test.each([
  { beside: "three slow reads of another table", slowReads: 3, updatesFrom: 70, most: 110 },
  { beside: "a second locked text that arrives late", slowReads: 0, updatesFrom: 13, most: 180 },
])(
  "a lock of 40 s leaves few writes ambiguous, beside $beside",
  async ({ slowReads, updatesFrom, most }) => {
    const { db, clock, send, lock } = trafficStage();
    clock.after(10_000, () => lock.until = 50_000);
    let slow = 0;
    const calls = send(20, [0, 80], (n) => {
      if (n % 4 === 0) return db.query("insert into locked select pg_sleep(2)");
      if (n % 4 === 1) return db.query("select pg_sleep(2) from locked");
      return db.query("select pg_sleep($1)", [
        clock.now() > 11_300 && slow++ < slowReads ? 3_000 : 2,
      ]);
    });
    const updates = send(5, [updatesFrom, 80], () => db.query("update locked set n = 1"));
    await clock.advance(120_000);
    const failed = failures([...calls, ...updates]);
    expect.soft(failed.filter(({ code }) => code === "AMBIGUOUS_WRITE").length).toBeLessThanOrEqual(
      10,
    );
    expect.soft(failed.length).toBeLessThanOrEqual(most);
    expect.soft(slowestMs([...calls, ...updates], 51)).toBeLessThan(20);
  },
);

test("a lock of 40 s on two replicas takes neither out", async () => {
  const { db, clock, send, lock, events } = trafficStage(stage({ readPreference: "secondary" }));
  clock.after(10_000, () => lock.until = 50_000);
  const calls = send(20, [0, 80], (n) => db.query(`select * from ${n % 2 ? "locked" : "t"}`));
  await clock.advance(90_000);
  expect.soft(rate(calls, 0, 80)).toBeGreaterThan(18);
  expect.soft(slowestMs(calls, 51)).toBeLessThan(20);
  expect(events.filter(({ type }) => type === "circuit" || type === "ejection")).toEqual([]);
});

test.each<[string, (db: Holdfast) => Promise<unknown>]>([
  ["statements", (db) => db.query("select 1")],
  ["transactions", (db) => db.transaction((tx) => tx.query("select 1"), { timeoutMs: 30_000 })],
])("the time of one slow text refuses no other %s behind it", async (_, call) => {
  const { db, clock } = trafficStage();
  const slow = Array.from({ length: 30 }, () => db.query("select pg_sleep(8000)"));
  const quick = Array.from({ length: 100 }, () => call(db));
  expect(await clock.runUntil(Promise.all([...slow, ...quick]), 30_000)).toHaveLength(130);
});

test("after a pause, quick statements do not wait for all slow ones that were held back", async () => {
  const { db, clock, send } = trafficStage();
  send(20, [0, 20], () => db.query("select 1"));
  send(8, [2, 30], () => db.query("select pg_sleep(2000)"));
  const later = send(20, [21, 30], () => db.query("select 1"));
  await clock.advance(70_000);
  expect(slowestMs(later, 21)).toBeLessThan(2_100);
});

test("the checks of a pool that waits for a lock become rare", async () => {
  const s = soloStage();
  const { db, clock, send, lock } = trafficStage(s);
  clock.after(5_000, () => lock.until = 33_000);
  send(4, [0, 33], () => db.query("insert into locked values (1)"));
  await clock.advance(20_000);
  const connects = vi.spyOn(s.a, "connect");
  await clock.advance(12_000);
  expect(connects.mock.calls.length).toBeLessThanOrEqual(5);
});

test.each([[4_000, 20, 0], [4_000, 30, 0], [12_000, 15, 0], [4_000, 30, 20]])(
  "statements that take %i ms instead of 500 for %i s all succeed, beside %i quick ones a second",
  async (ms, seconds, quickPerSecond) => {
    const { db, clock, send, slowdown } = trafficStage();
    clock.after(5_000, () => slowdown.factor = ms / 500);
    clock.after(5_000 + seconds * 1_000, () => slowdown.factor = 1);
    const calls = send(12, [0, 60], () => db.query("select pg_sleep(500)"));
    const quick = send(quickPerSecond, [0, 60], () => db.query("select 1"));
    await clock.advance(100_000);
    expect(failures([...calls, ...quick])).toHaveLength(0);
  },
);

test("slow statements that need every connection get the one that is kept for quick ones", async () => {
  const { db, clock, send } = trafficStage();
  const quick = send(20, [0, 150], () => db.query("select 1"));
  const slow = send(
    9.8,
    [0, 150],
    () => db.query("select pg_sleep(1000)", [], { timeoutMs: 10_000 }),
  );
  await clock.advance(170_000);
  expect(failures([...slow, ...quick])).toHaveLength(0);
  expect(slowestMs(quick, 0)).toBeLessThan(1_100);
});

test("a retry does not wait for the queue a second time", async () => {
  const s = soloStage({ pool: { max: 2 } });
  const { db, clock, send } = trafficStage(s);
  const call = () => db.query("select pg_sleep(1000)");
  const [burst, steady] = [send(40, [0, 1], call), send(2, [1, 40], call)];
  clock.after(20_000, () => next(s.a, failure()));
  await clock.advance(80_000);
  expect(failures([...burst, ...steady])).toHaveLength(0);
});

test("after a restart, long statements do not run one at a time as trials", async () => {
  const s = soloStage();
  const { db, clock, send } = trafficStage(s);
  send(1, [0, 1], () => db.query("select 1"));
  clock.after(2_000, () => s.a.die());
  clock.after(4_000, () => s.a.revive());
  const calls = send(8, [2, 3], () => db.query("select pg_sleep(16000)"));
  await clock.advance(40_000);
  expect(failures(calls)).toHaveLength(0);
});
