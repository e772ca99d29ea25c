/** Why a read passes over an endpoint, one reason at a time. Without a reason it takes the first replica, `b`. */

import { describe, expect, test } from "vitest";
import { firstOf, READ } from "../../support/stage/hedge.ts";
import { failure, next, type Stage, stage, told } from "../../support/stage/mod.ts";
import { sharedStage } from "../../support/stage/shared.ts";
import { loadFor, statsOf, watched } from "../../support/stage/watch.ts";
import { withReplacedPrimary } from "../call/role-stages.ts";

const OPTIONS = { readPreference: "secondaryPreferred", balance: firstOf, rampMs: 0 } as const;
const NEVER_OPENS = { consecutiveFailures: 1_000, minimumCalls: 1_000_000 };

/** The endpoint that serves a read, and the number of attempts. */
async function read({ db, clock }: Pick<Stage, "db" | "clock">): Promise<[string, number]> {
  const { servedBy, attempts } = await clock.runUntil(db.query(READ));
  return [servedBy, attempts];
}

async function untilHealth(s: Stage, id: string, health: string): Promise<void> {
  for (let n = 0; n < 500 && statsOf(s, id).health !== health; n++) await s.clock.advance(20);
  expect(statsOf(s, id).health).toBe(health);
}

describe("a read takes the primary before a replica", () => {
  test("if it has tried that replica", async () => {
    const s = stage(OPTIONS);
    s.db.isolate("c");
    next(s.b, failure());
    expect([await read(s), await read(s)]).toEqual([["a", 2], ["b", 1]]);
  });

  test("if the replica's circuit is open, until a read is its trial", async () => {
    const s = stage({ ...OPTIONS, circuit: { consecutiveFailures: 1, cooldownMs: 1_000 } });
    s.db.isolate("c");
    s.b.die();
    await read(s);
    s.b.revive();
    expect(await read(s)).toEqual(["a", 1]);
    await s.clock.advance(3_000);
    expect(await read(s)).toEqual(["b", 1]);
  });

  test("if the replica has failed its last health check", async () => {
    const s = await watched(OPTIONS);
    s.db.isolate("c");
    s.b.die();
    await untilHealth(s, "b", "suspect");
    expect(await read(s)).toEqual(["a", 1]);
  });

  test("if the replica is down, also when its circuit would admit a trial", async () => {
    const s = await watched({ ...OPTIONS, circuit: { cooldownMs: 100, maxCooldownMs: 100 } });
    s.db.isolate("c");
    s.b.die();
    await untilHealth(s, "b", "down");
    for (let n = 0; n < 20; n++) {
      await s.clock.advance(70);
      expect(await read(s)).toEqual(["a", 1]);
    }
  });

  test("if another process suspects the replica", async () => {
    const s = sharedStage();
    s.store.hear("other", { id: "b", silent: true }, { id: "c", silent: true });
    expect(await read({ ...s, db: s.isolate(OPTIONS) })).toEqual(["a", 1]);
  });
});

test("a replica that answers again comes after its peer until it counts as alive", async () => {
  const s = await watched({ ...OPTIONS, circuit: NEVER_OPENS, probe: { rise: 10 } });
  s.b.die();
  await untilHealth(s, "b", "suspect");
  s.b.revive();
  await s.clock.runUntil(s.db.discover());
  expect(await read(s)).toEqual(["c", 1]);
  await untilHealth(s, "b", "alive");
  expect(await read(s)).toEqual(["b", 1]);
});

test("balancing is not offered a replica that another process suspects", async () => {
  const s = sharedStage();
  s.store.hear("other", { id: "b", silent: true });
  const offered = new Set<string>();
  const db = s.isolate({
    balance(candidates) {
      for (const { endpoint } of candidates) offered.add(endpoint.id);
      return firstOf(candidates);
    },
  });
  await read({ ...s, db });
  expect([...offered]).toEqual(["c"]);
});

test("without health checks, a read is the trial of a replica that balancing would not choose", async () => {
  let isAvoided = false;
  const s = stage({
    ...OPTIONS,
    balance: (all) => firstOf(isAvoided ? all.toReversed() : all),
    circuit: { consecutiveFailures: 1, cooldownMs: 1_000 },
  });
  s.b.die();
  await read(s);
  s.b.revive();
  isAvoided = true;
  await s.clock.advance(3_000);
  expect(await read(s)).toEqual(["b", 1]);
});

test("a read tries a suspect replica again before one that is down", async () => {
  const circuit = { cooldownMs: 1, maxCooldownMs: 1 };
  const s = await watched({
    ...OPTIONS,
    readPreference: "secondary",
    circuit,
    probe: { rise: 10 },
  });
  s.b.die();
  await untilHealth(s, "b", "down");
  s.c.die();
  await untilHealth(s, "c", "suspect");
  s.c.revive();
  await s.clock.runUntil(s.db.discover());
  await s.clock.advance(20);
  next(s.c, failure());
  expect(await read(s)).toEqual(["c", 2]);
});

test("a read takes the primary before a former primary that has not told its role", async () => {
  const s = await withReplacedPrimary(OPTIONS);
  s.db.isolate("c");
  s.a.condition = "silent";
  expect((await s.clock.runUntil(s.db.query(READ), 50)).servedBy).toBe("b");
});

describe("a hedged read sends no copy", () => {
  async function copiesOfSlowRead(s: Stage): Promise<string[]> {
    s.c.latencyMs = 60;
    const reading = s.db.query(READ, [], { hedge: { afterMs: 10 } });
    expect((await s.clock.runUntil(reading)).servedBy).toBe("c");
    return told(s, "hedge");
  }

  test("to a former primary that has not told its role", async () => {
    const s = await withReplacedPrimary();
    s.a.latencyMs = 300;
    expect(await copiesOfSlowRead(s)).toEqual([]);
  });

  test("to an ejected replica", async () => {
    const s = await watched({
      readPreference: "secondary",
      balance: "roundRobin",
      pool: { latencyTolerance: 0 },
    });
    await loadFor(s, 2_000);
    s.b.latencyMs = 100;
    for (let n = 0; n < 100 && !statsOf(s, "b").ejected; n++) await loadFor(s, 100);
    expect(statsOf(s, "b").ejected).toBe(true);
    expect(await copiesOfSlowRead(s)).toEqual([]);
  });
});
