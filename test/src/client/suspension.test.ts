/** A platform that suspends an instance once the promises given to `waitUntil` have settled; scripted, in virtual time. */

import { describe, expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Invocation } from "../../../src/ports/runtime.ts";
import { server, type Stage, stage, told } from "../../support/stage/mod.ts";
import { virtualRuntime } from "../../support/virtual.ts";

const INSERT = "insert into t values (1)";
const HOUR_MS = 3_600_000;
const MONITORED = { probe: {}, pool: { min: 2 }, readPreference: "secondaryPreferred" } as const;

/** A request: `pending` counts its promises that have not settled. */
function request(): { pending: number; waitUntil: (work: Promise<unknown>) => void } {
  const made = {
    pending: 0,
    waitUntil: (work: Promise<unknown>): void => {
      made.pending++;
      void work.then(() => made.pending--);
    },
  };
  return made;
}

/** Runs one statement in a request of its own. */
async function serve(s: Pick<Stage, "db" | "clock">, text: string = INSERT) {
  const made = request();
  await s.clock.runUntil(s.db.session({ waitUntil: made.waitUntil }).query(text));
  return made;
}

const open = ({ a, b, c }: Stage): number[] => [a.open, b.open, c.open];
const connects = ({ a, b, c }: Stage): number => a.connects + b.connects + c.connects;

describe("session({ waitUntil })", () => {
  test("closes all connections after 5 s without a call, and opens none until the next", async () => {
    const s = stage(MONITORED);
    const first = await serve(s);
    await s.clock.advance(4_900);
    expect([first.pending, open(s).every((count) => count >= 2)]).toEqual([1, true]);
    await s.clock.advance(200);
    expect([first.pending, open(s)]).toEqual([0, [0, 0, 0]]);
    const before = connects(s);
    s.db.session({ waitUntil: first.waitUntil });
    s.db.addEndpoint({ id: "d", role: "replica", connector: s.c });
    await s.clock.advance(HOUR_MS);
    expect(connects(s)).toBe(before);
  });

  test("the next call resumes health checks and pool.min, without an alert", async () => {
    const s = stage(MONITORED);
    await serve(s);
    await s.clock.advance(HOUR_MS);
    s.events.length = 0;
    await serve(s, "select 1");
    await s.clock.advance(1_000);
    expect(new Set(s.events.map(({ type }) => type))).toEqual(new Set(["connection", "probe"]));
    expect(told(s, "probe").map((said) => said.slice(0, 6)).toSorted())
      .toEqual(["a true", "b true", "c true"]);
    expect(open(s).every((count) => count >= 2)).toBe(true);
  });

  test("outside Vercel a client with automatic failover does not pause", async () => {
    const s = stage({ ...MONITORED, recovery: { failover: "automatic" } });
    const made = await serve(s);
    await s.clock.advance(60_000);
    s.events.length = 0;
    await s.clock.advance(60_000);
    expect([made.pending, told(s, "probe").length > 0]).toEqual([0, true]);
  });

  test("a busy instance keeps its connection, and no request waits for the later ones", async () => {
    const s = stage();
    let before = await serve(s);
    for (let n = 0; n < 100; n++) {
      await s.clock.advance(4_000);
      const present = await serve(s);
      await s.clock.advance(100);
      expect([before.pending, present.pending]).toEqual([0, 1]);
      before = present;
    }
    expect(told(s, "connection").filter((said) => said.includes("closed"))).toEqual([]);
  });

  test("the idle time begins when the last call has ended", async () => {
    const s = stage();
    const made = request();
    const transaction = s.db.session({ waitUntil: made.waitUntil }).transaction(async (tx) => {
      await tx.query(INSERT);
      await new Promise<void>((resolve) => s.clock.after(8_000, resolve));
    });
    await s.clock.runUntil(transaction);
    await s.clock.advance(4_000);
    expect([made.pending, s.a.open > 0]).toEqual([1, true]);
    await s.clock.advance(2_000);
    expect([made.pending, s.a.open]).toEqual([0, 0]);
  });

  test("a reserved connection does not keep the instance running, and is closed on its release", async () => {
    const s = stage(MONITORED);
    const made = request();
    const reserved = await s.clock.runUntil(s.db.session({ waitUntil: made.waitUntil }).reserve());
    await s.clock.advance(6_000);
    expect([made.pending, open(s)]).toEqual([0, [1, 0, 0]]);
    await s.clock.runUntil(reserved.release());
    await s.clock.advance(100);
    expect([made.pending, open(s)]).toEqual([0, [0, 0, 0]]);
  });

  test("discovery of a lost primary also stops while the client is idle", async () => {
    const s = stage(MONITORED);
    await serve(s);
    s.a.die();
    await serve(s).catch(() => {});
    await s.clock.advance(11_000);
    const before = connects(s);
    s.events.length = 0;
    await s.clock.advance(HOUR_MS);
    expect([open(s), connects(s), told(s, "probe")]).toEqual([[0, 0, 0], before, []]);
  });

  test("close() settles the waitUntil promise at once", async () => {
    const s = stage(MONITORED);
    const made = await serve(s);
    await s.clock.runUntil(s.db.close());
    await s.clock.advance(100);
    expect([made.pending, open(s)]).toEqual([0, [0, 0, 0]]);
  });

  test("if waitUntil throws, the previous request's promise stays pending", async () => {
    const s = stage();
    let isOver = false;
    const late = s.db.session({
      waitUntil: () => {
        if (isOver) throw new Error("The request is over");
      },
    });
    isOver = true;
    const made = await serve(s);
    await s.clock.runUntil(late.query(INSERT));
    await s.clock.advance(1_000);
    expect(made.pending).toBe(1);
  });

  test("a later call without waitUntil keeps the pool's connections open again", async () => {
    const s = stage(MONITORED);
    await serve(s);
    await s.clock.advance(60_000);
    await s.clock.runUntil(s.db.query(INSERT));
    await s.clock.advance(60_000);
    expect(open(s)).toEqual([2, 2, 2]);
  });

  test("a Durable Object keeps its connections and leaves no waitUntil promise pending", async () => {
    const s = stage({}, { background: false });
    const made = await serve(s);
    await s.clock.advance(1_000);
    expect(made.pending).toBe(0);
    await s.clock.advance(6_000);
    expect(s.a.open).toBeGreaterThan(0);
  });

  test("an HTTP connector leaves no waitUntil promise pending", async () => {
    const runtime = virtualRuntime(7);
    const { clock } = runtime;
    const connector = Object.assign(server(clock, "primary"), { transport: "http" as const });
    const db = createHoldfastOn(runtime, { endpoints: [{ id: "a", connector }] });
    const made = await serve({ db, clock });
    await clock.advance(1_000);
    expect(made.pending).toBe(0);
  });
});

describe("on a platform that reports the request's deadline", () => {
  function platform() {
    let present: (() => Invocation) | undefined;
    const runtime = { ...virtualRuntime(7), invocation: () => present?.() };
    const { clock } = runtime;
    const a = server(clock, "primary");
    const db = createHoldfastOn(runtime, { endpoints: [{ id: "a", connector: a }] });
    db.on("release", () => {});
    const enter = (durationMs: number) => {
      const made = request();
      const deadlineAt = clock.now() + durationMs;
      present = () => ({ waitUntil: made.waitUntil, leftMs: deadlineAt - clock.now() });
      return made;
    };
    return { db, clock, a, enter };
  }

  test("connections are closed at least a second before the deadline", async () => {
    const { db, clock, a, enter } = platform();
    const made = enter(4_000);
    await clock.runUntil(db.query(INSERT));
    await clock.advance(2_900);
    expect([made.pending, a.open]).toEqual([0, 0]);
  });

  test("a call near the deadline does not extend the request, and its connection is closed", async () => {
    const { db, clock, a, enter } = platform();
    const made = enter(4_000);
    await clock.runUntil(db.query(INSERT));
    const slow = db.transaction(async (tx) => {
      await tx.query(INSERT);
      await new Promise<void>((resolve) => clock.after(3_500, resolve));
    });
    await clock.advance(3_100);
    expect(made.pending).toBe(0);
    await clock.runUntil(slow);
    await clock.advance(10);
    expect(a.open).toBe(0);
  });

  test("the request with the latest deadline keeps the waitUntil promise", async () => {
    const { db, clock, enter } = platform();
    const long = enter(60_000);
    await clock.runUntil(db.query(INSERT));
    await clock.runUntil(db.query(INSERT));
    const short = enter(3_000);
    await clock.runUntil(db.query(INSERT));
    await clock.advance(100);
    expect([long.pending, short.pending]).toEqual([1, 0]);
  });

  test("tick() after a suspension reconnects, and closes the connection again when idle", async () => {
    const { db, clock, a, enter } = platform();
    enter(60_000);
    await clock.runUntil(db.query(INSERT));
    await clock.advance(HOUR_MS);
    const [made, before] = [enter(60_000), a.connects];
    await clock.runUntil(db.tick());
    expect([made.pending, a.connects]).toEqual([1, before + 1]);
    await clock.advance(6_000);
    expect([made.pending, a.open]).toEqual([0, 0]);
  });
});
