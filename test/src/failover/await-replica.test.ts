/** A read that only a replica may serve, after a change of the primary. */

import { expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Timer } from "../../../src/ports/runtime.ts";
import { VirtualClock, virtualRuntime } from "../../support/virtual.ts";
import { failoverStage } from "../../support/stage/failover.ts";
import { caught, errorOf, server, sqlError } from "../../support/stage/mod.ts";

const SECONDARY = { readPreference: "secondary" } as const;

test("a replica-only read waits until a replica follows the new primary", async () => {
  const s = await failoverStage();
  const { c } = s.servers;
  // It gets there a while after the promotion.
  c.deafFor = 3;
  s.a.die();
  while (s.db.stats().primary === "a") await s.clock.advance(1);
  const read = s.db.query("select 1", [], SECONDARY);
  expect((await s.clock.runUntil(read)).servedBy).toBe("c");
});

test("a replica-only read does not wait for a diverged or long-dead server", async () => {
  const s = await failoverStage();
  s.a.die();
  await s.clock.advance(1_000);
  s.c.die();
  await s.clock.advance(5_000);
  s.a.revive();
  // What has just died may be back in a moment.
  await s.clock.advance(30_000);
  const beganAt = s.clock.now();
  const read = s.db.query("select 1", [], SECONDARY);
  await errorOf(s, read);
  expect(s.clock.now() - beganAt).toBeLessThan(100);
});

test("a replica-only read does not wait long for a replica that refuses logins", async () => {
  const s = await failoverStage({ recovery: { failover: "automatic", synchronous: 0 } });
  s.a.die();
  while (s.db.stats().primary !== "b") await s.clock.advance(1);
  Object.assign(s.c, { loginRefusal: sqlError("28P01"), condition: "refusingLogins" });
  s.c.cut();
  const beganAt = s.clock.now();
  await errorOf(s, s.db.query("select 1", [], SECONDARY));
  expect(s.clock.now() - beganAt).toBeLessThan(2_500);
});

/** As a real one: time passes between two readings, and a timer may fire a hair early. */
class CreepingClock extends VirtualClock {
  earlyMs: number | undefined;
  #crept = 0;
  #readings = 0;
  override now(): number {
    if (this.earlyMs === undefined) return super.now();
    if (++this.#readings > 20_000) throw new Error("It spins: no timer fires any more");
    return super.now() + (this.#crept += 0.002);
  }
  override after(delayMs: number, wake: () => void): Timer {
    return super.after(Math.max(0, delayMs - (this.earlyMs ?? 0)), () => {
      this.#readings = 0;
      wake();
    });
  }
}

test("a read waiting for a replica times out without spinning if timers fire early", async () => {
  for (let n = 0; n < 40; n++) {
    const clock = new CreepingClock();
    const [a, b] = [server(clock, "primary"), server(clock, "replica")];
    a.generation = 2;
    b.report = () => ({ role: "replica", timeline: 1, receiving: true });
    const db = createHoldfastOn(virtualRuntime(7, clock), {
      endpoints: [
        { id: "a", role: "primary", connector: a },
        { id: "b", role: "replica", connector: b },
      ],
      probe: { intervalMs: 0 },
    });
    await clock.runUntil(db.discover());
    clock.earlyMs = n * 0.025;
    const read = db.query("select 1", [], { ...SECONDARY, timeoutMs: 100 });
    expect((await clock.runUntil(caught(read))).message).not.toContain("spins");
  }
});

test("a long read that a failover interrupts still waits for a replica", async () => {
  const s = await failoverStage();
  let isCut = false;
  for (const one of [s.b, s.c]) {
    const { answer } = one;
    one.answer = (text, params) =>
      text === "select long" && !isCut ? "silence" : answer(text, params);
  }
  const read = s.db.query("select long", [], { ...SECONDARY, timeoutMs: 20_000 });
  await s.clock.advance(3_000);
  s.a.die();
  while (s.db.stats().primary === "a") await s.clock.advance(1);
  isCut = true;
  for (const one of [s.b, s.c]) one.cut();
  expect((await s.clock.runUntil(read)).servedBy).toBe("c");
});
