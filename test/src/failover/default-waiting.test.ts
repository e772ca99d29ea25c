/** A platform fails over, and the application has set no option. */

import { describe, expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { HoldfastEvent } from "../../../src/model/event.ts";
import { OPTION_TABLE } from "../../../src/options/table.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { errorOf, failure, server, soloStage, type Stage, told } from "../../support/stage/mod.ts";
import { all, requests, requestStage } from "../../support/stage/request.ts";
import { INSERT, promote, written } from "../../support/stage/waiting.ts";
import { virtualRuntime } from "../../support/virtual.ts";

/** Three endpoints without a declared role. */
function cluster(options: Partial<HoldfastOptions> = {}): Stage {
  const runtime = virtualRuntime(7);
  const { clock } = runtime;
  const [a, b, c] = [server(clock, "primary"), server(clock, "replica"), server(clock, "replica")];
  const events: HoldfastEvent[] = [];
  const db = createHoldfastOn(runtime, {
    endpoints: Object.entries({ a, b, c }).map(([id, connector]) => ({ id, connector })),
    observer: (event) => events.push(event),
    ...options,
  });
  return { db, clock, a, b, c, events };
}

/** All numbers of a group of options, at their defaults. */
function defaultsOf(group: string): Record<string, unknown> {
  const rows = Object.entries(OPTION_TABLE).filter(([path]) => path.startsWith(`${group}.`));
  return Object.fromEntries(rows.map(([path, row]) => [path.slice(group.length + 1), row.default]));
}

/** What happens to the primary `a`. */
const OUTAGES: Record<string, (s: Stage) => void> = {
  "dies": ({ a }) => a.die(),
  "becomes a replica": ({ a }) => {
    a.role = "replica";
    a.cut();
  },
  "is shut down and comes back as a replica": ({ a, clock }) => {
    a.die();
    clock.after(3_000, () => {
      a.role = "replica";
      a.revive();
    });
  },
};

describe.each([
  ["no option", {}],
  ["an empty buffer", { buffer: {} }],
  ["the defaults of buffer", { buffer: defaultsOf("buffer") }],
  ["the defaults of circuit", { circuit: defaultsOf("circuit") }],
  ["a shorter pause of the circuit", { circuit: { cooldownMs: 500 } }],
  ["a circuit that opens sooner", { circuit: { consecutiveFailures: 3 } }],
])("with %s", (_, options) => {
  test.each(Object.keys(OUTAGES))(
    "no call fails if the primary %s and is replaced 25 s later",
    async (name) => {
      const s = cluster(options);
      await s.clock.runUntil(s.db.query(INSERT));
      OUTAGES[name]?.(s);
      const calls: Promise<{ readonly servedBy: string }>[] = [];
      for (let n = 0; n < 25; n++) {
        calls.push(
          s.db.query(INSERT),
          s.db.query("select 1"),
          s.db.transaction((tx) => tx.query(INSERT)),
        );
        await s.clock.advance(1_000);
      }
      promote(s);
      const results = await s.clock.runUntil(Promise.all(calls), 200);
      expect(new Set(results.map(({ servedBy }) => servedBy))).toEqual(new Set(["b"]));
      expect(written(s.b)).toBe(50);
    },
  );
});

describe("a process that starts", () => {
  test.each([0, 1, 2, 3, 5, 50])(
    "%d ms before the primary dies writes to the new primary",
    async (afterMs) => {
      const s = cluster();
      const first = s.db.query("select 1");
      await s.clock.advance(afterMs);
      s.a.die();
      const write = s.db.query(INSERT);
      await s.clock.advance(5_000);
      promote(s);
      expect((await s.clock.runUntil(write, 200)).servedBy).toBe("b");
      await s.clock.runUntil(first);
    },
  );

  test("while all servers are replicas waits for a promotion", async () => {
    const s = cluster();
    s.a.role = "replica";
    const write = s.db.query(INSERT);
    await s.clock.advance(5_000);
    promote(s);
    expect((await s.clock.runUntil(write, 200)).servedBy).toBe("b");
  });

  test("in a request, after its declared primary died, finds the promoted replica", async () => {
    using place = new RequestPlatform();
    const s = requestStage(place);
    s.a.die();
    const writes = requests(
      place,
      s.db,
      3,
      async (session) => (await session.query(INSERT)).servedBy,
    );
    await place.clock.advance(2_000);
    promote(s);
    expect(await all(place, writes)).toEqual(["b", "b", "b"]);
    expect(place.crossings).toEqual([]);
  });

  test("on a healthy cluster reports no buffering", async () => {
    const s = cluster();
    await s.clock.runUntil(Promise.all([s.db.query(INSERT), s.db.query("select 1")]));
    expect(told(s, "buffer")).toEqual([]);
    expect(s.db.stats().buffer).toMatchObject({ admitted: 0, waiting: 0 });
  });
});

describe("a misconfiguration fails fast", () => {
  test("if no address has ever responded", async () => {
    const s = cluster();
    for (const one of [s.a, s.b, s.c]) one.die();
    expect((await errorOf(s, s.db.query(INSERT))).code).toBe("UNAVAILABLE");
    expect(s.clock.now()).toBeLessThan(1_000);
  });

  test("if the only endpoint is a replica, with advice to add the primary", async () => {
    const s = soloStage();
    s.a.role = "replica";
    expect((await errorOf(s, s.db.query(INSERT))).message).toContain("Add the primary's address");
    expect(s.clock.now()).toBeLessThan(1_000);
  });

  test("if the primary refuses the password", async () => {
    const s = cluster();
    Object.assign(s.a, {
      condition: "refusingLogins",
      loginRefusal: failure({ origin: "server", phase: "connecting", code: "28P01" }),
    });
    expect(await errorOf(s, s.db.query(INSERT))).toMatchObject({ kind: "misconfigured" });
    expect(s.clock.now()).toBeLessThan(1_000);
  });
});

test("calls fail fast after a minute without a primary, and wait again in a later failover", async () => {
  const s = cluster();
  await s.clock.runUntil(s.db.query(INSERT));
  s.a.die();
  for (let n = 0; n < 3; n++) await errorOf(s, s.db.query(INSERT));
  for (let n = 0; n < 10; n++) {
    await s.clock.advance(20_000);
    const beganAt = s.clock.now();
    expect(await errorOf(s, s.db.query(INSERT))).toMatchObject({
      executed: "no",
      kind: "unavailable",
    });
    expect(s.clock.now() - beganAt).toBeLessThan(1_000);
  }
  promote(s);
  await s.clock.advance(1_000);
  expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("b");
  s.b.die();
  const write = s.db.query(INSERT);
  await s.clock.advance(5_000);
  Object.assign(s.c, { role: "primary", generation: 3 });
  expect((await s.clock.runUntil(write, 200)).servedBy).toBe("c");
});

test("a secondaryPreferred read goes to the first endpoint that recovers", async () => {
  const s = cluster({ readPreference: "secondaryPreferred" });
  await s.clock.runUntil(s.db.discover());
  for (const one of [s.a, s.b, s.c]) one.die();
  const read = s.db.query("select 1");
  await s.clock.advance(5_000);
  s.c.revive();
  expect((await s.clock.runUntil(read, 400)).servedBy).toBe("c");
});

test("waiting writes reach a recovered primary before waiting secondaryPreferred reads", async () => {
  const s = cluster({ readPreference: "secondaryPreferred" });
  await s.clock.runUntil(s.db.discover());
  for (const one of [s.a, s.b, s.c]) one.die();
  const reads = Array.from({ length: 50 }, () => s.db.query("select 1"));
  const writes = Array.from({ length: 4 }, () => s.db.query(INSERT));
  await s.clock.advance(2_000);
  s.a.statements.length = 0;
  s.a.revive();
  await s.clock.runUntil(Promise.all([...reads, ...writes]), 400);
  expect(s.a.statements.slice(0, 3)).toEqual([INSERT, INSERT, INSERT]);
});

test("3,000 writes that are sent at once during a failover all wait, and each runs once", async () => {
  const s = cluster();
  await s.clock.runUntil(s.db.query(INSERT));
  s.a.die();
  const first = s.db.query(INSERT);
  await s.clock.advance(1_000);
  const writes = Array.from({ length: 3_000 }, () => s.db.query(INSERT));
  await s.clock.advance(1_000);
  expect(s.db.stats().buffer).toMatchObject({ waiting: 3_001, refused: 0 });
  promote(s);
  await s.clock.runUntil(Promise.all([first, ...writes]));
  expect(written(s.b)).toBe(3_001);
});

test("a failed health check starts no primary discovery while no call waits", async () => {
  const s = cluster();
  await s.clock.runUntil(s.db.query(INSERT));
  s.a.die();
  const before = s.events.length;
  await s.clock.advance(30_000);
  const probes = s.events.slice(before).filter((one) =>
    one.type === "probe" && one.endpoint === "b"
  );
  expect(probes.length).toBeLessThan(5);
});
