import { expect, test } from "vitest";
import { caught, errorOf, next, soloStage } from "../../support/stage/mod.ts";

/** Both connections of the endpoint are in use, and two calls wait for one. */
async function busy() {
  const s = soloStage({ pool: { max: 2, maxQueue: 2, acquireTimeoutMs: 300 } });
  next(s.a, "silence", "silence");
  const running = [1, 2].map((n) => caught(s.db.query(`select ${n}`, [], { timeoutMs: 900 })));
  await s.clock.advance(50);
  const waiting = [3, 4].map((n) => caught(s.db.query(`select ${n}`)));
  return { s, running, waiting };
}

test("an acquire timeout reports the connections in use and the calls waiting", async () => {
  const { s, running, waiting } = await busy();
  const [first] = await s.clock.runUntil(Promise.all(waiting));
  expect(first).toMatchObject({ code: "EXHAUSTED", executed: "no" });
  expect(first?.message).toContain(
    'No connection to endpoint "a" came free within 300 ms (2 of 2 connections in use, 2 calls waiting)',
  );
  await s.clock.runUntil(Promise.all(running));
});

test("a full queue reports the endpoint, the connections in use and the calls waiting", async () => {
  const { s, running, waiting } = await busy();
  const refused = await errorOf(s, s.db.query("select 5"));
  expect(refused).toMatchObject({ code: "EXHAUSTED", executed: "no" });
  expect(refused.message).toContain(
    'The queue for a connection to endpoint "a" is full (2 of 2 connections in use, 2 calls waiting)',
  );
  await s.clock.runUntil(Promise.all([...running, ...waiting]));
});

test("a deadline in the pool's queue reports the connections in use and the calls waiting", async () => {
  const s = soloStage({ pool: { max: 1 } });
  next(s.a, "silence");
  const running = caught(s.db.query("select 1", [], { timeoutMs: 900 }));
  await s.clock.advance(50);
  const error = await errorOf(s, s.db.query("select 2", [], { timeoutMs: 200 }));
  expect(error).toMatchObject({ code: "DEADLINE", executed: "no" });
  expect(error.message).toContain("(1 of 1 connections in use, 1 call waiting)");
  await s.clock.runUntil(running);
});

test("a timeout on the pool's first connect is UNAVAILABLE with 0 connections in use", async () => {
  const s = soloStage({ pool: { max: 5, acquireTimeoutMs: 300 } });
  s.a.condition = "silent";
  const error = await errorOf(s, s.db.execute("insert into t values (1)"));
  expect(error).toMatchObject({ code: "UNAVAILABLE", executed: "no" });
  expect(error.message).toContain("(0 of 5 connections in use, 1 call waiting)");
});

test("a call keeps waiting for a busy pool if no other endpoint can serve it", async () => {
  const s = soloStage({ pool: { max: 1 } });
  s.a.latencyMs = 8_000;
  const slow = s.db.query("select 1");
  await s.clock.advance(50);
  s.a.latencyMs = 1;
  const waiting = [s.db.query("select 2"), s.db.execute("insert into t values (1)")];
  const answers = await s.clock.runUntil(Promise.all([slow, ...waiting]));
  expect(answers.map(({ servedBy }) => servedBy)).toEqual(["a", "a", "a"]);
});
