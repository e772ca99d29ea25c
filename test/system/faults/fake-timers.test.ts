/** An application's tests may install fake timers and never advance them. */

import { afterEach, describe, expect, test, vi } from "vitest";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { createWebClock } from "../../../adapters/shared/runtimes/web-clock.ts";
import type { Holdfast } from "../../../mod.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { oneServer } from "./one-server.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const CONFLICT = "do $$ begin raise serialization_failure; end $$";

async function warm(db: Holdfast): Promise<void> {
  for (let i = 0; i < 30; i++) await db.query("select 1");
}

describe("the clock", () => {
  afterEach(() => void vi.useRealTimers());

  test.each(["before", "after"])(
    "created %s vi.useFakeTimers() advances by each timer's delay",
    async (when) => {
      if (when === "after") vi.useFakeTimers();
      const clock = createWebClock();
      const begun = clock.now();
      if (when === "before") vi.useFakeTimers();
      await new Promise<void>((resolve) => clock.after(5, resolve));
      expect(clock.now() - begun).toBeCloseTo(5);
    },
  );

  test("follows fake timers that are advanced, and calls each timer once", () => {
    const clock = createWebClock();
    vi.useFakeTimers();
    const begun = clock.now();
    const woken: number[] = [];
    clock.after(60_000, () => woken.push(clock.now() - begun));
    clock.after(1, () => woken.push(0)).cancel();
    vi.advanceTimersByTime(200_000);
    expect(woken).toEqual([expect.closeTo(60_000)]);
  });

  test("cancels a real timer while fake timers are installed", async () => {
    const clock = createWebClock();
    const wake = vi.fn<() => void>();
    const timer = clock.after(1, wake);
    const later = new Promise<void>((resolve) => clock.after(1, resolve));
    vi.useFakeTimers();
    timer.cancel();
    await later;
    expect(wake).not.toHaveBeenCalled();
  });
});

describe.skipIf(missing)(`under fake timers ${missing ?? ""}`, () => {
  const { holdfast } = oneServer("select 1");
  afterEach(() => void vi.useRealTimers());

  test.each(["cold", "warm"])("a %s pool opens connections, retries and closes", async (state) => {
    if (state === "cold") vi.useFakeTimers();
    const db = holdfast();
    await warm(db);
    if (state === "warm") vi.useFakeTimers();
    const held = [await db.reserve(), await db.reserve()];
    await db.transaction(() => db.transaction(() => db.query("select $1::int", [1])));
    await Promise.all(Array.from({ length: 50 }, () => db.query("select 1")));
    let runs = 0;
    await db.transaction((tx) => tx.query(++runs < 3 ? CONFLICT : "select 1"), { attempts: 3 });
    expect(runs).toBe(3);
    await Promise.all(held.map((connection) => connection.release()));
    await db.close();
  });

  test("holdfast/pg opens a connection for each transaction, also after the timers are real again", async () => {
    const db = holdfast();
    await warm(db);
    const pool = new Pool(db);
    const clients = [];
    for (const toggle of [vi.useFakeTimers, vi.useRealTimers]) {
      toggle();
      for (let i = 0; i < 3; i++) {
        const client = await pool.connect();
        clients.push(client);
        await client.query("begin");
      }
    }
    expect(db.stats().endpoints[0]?.pool.reserved).toBe(6);
    for (const client of clients) client.release();
    await pool.end();
  });
});
