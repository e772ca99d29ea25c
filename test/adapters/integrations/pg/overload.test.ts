/** The queue for the clients of a `Pool`, on virtual time. */

import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test } from "vitest";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { stage } from "../../../support/stage/mod.ts";
import {
  failures,
  rate,
  slowestMs,
  type TrafficStage,
  trafficStage,
} from "../../../support/stage/traffic.ts";

function withSessions(): TrafficStage {
  return trafficStage(stage({}, { asyncLocal: <T>() => new AsyncLocalStorage<T>() }));
}

function checkouts({ db, clock }: TrafficStage, heldMs: () => number): () => Promise<void> {
  const pool = new Pool(db, { idleTimeoutMillis: 0 });
  return () =>
    db.withSession(async () => {
      const client = await pool.connect();
      await new Promise<void>((wake) => clock.after(heldMs(), wake));
      client.release();
    }, { timeoutMs: 30_000 });
}

test("a slowdown of 20 s fails no checkout", async () => {
  const s = withSessions();
  const calls = s.send(12, [0, 50], checkouts(s, () => s.clock.now() < 20_000 ? 4_000 : 500));
  await s.clock.advance(90_000);
  expect([calls.length, failures(calls).length]).toEqual([600, 0]);
});

test("a lasting overload keeps the rate, and its leftover checkouts are refused", async () => {
  const s = withSessions();
  const call = checkouts(s, () => 1_000);
  const [during, after] = [s.send(30, [0, 90], call), s.send(4, [90, 110], call)];
  await s.clock.advance(140_000);
  expect(rate(during, 10, 90)).toBeGreaterThan(9.5);
  expect(failures(during).map(({ code }) => code)).toContain("EXHAUSTED");
  expect(slowestMs(after, 96)).toBeLessThan(1_100);
});
