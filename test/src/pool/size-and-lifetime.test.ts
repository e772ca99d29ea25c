import { describe, expect, test } from "vitest";
import type { Lease } from "../../../src/pool/lease.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { Bench } from "./pool-bench.ts";
import { sqlError } from "../../support/stage/mod.ts";

describe("surplus connections of a pool without an idle timeout", () => {
  async function afterBurst(): Promise<Bench> {
    const b = new Bench({ max: 4, idleTimeoutMs: 0, maxLifetimeMs: 0 });
    b.pool.closeSurplusAfter(5_000);
    const callers = ["a", "b", "c", "d"].map((name) => b.ask(name));
    await b.clock.advance(100);
    for (const { lease } of callers) b.release(lease);
    return b;
  }

  test("close after their idle time, and the last one stays", async () => {
    const b = await afterBurst();
    await b.clock.advance(4_900);
    expect(b.pool.size).toBe(4);
    await b.clock.advance(1_100);
    expect(b.pool.size).toBe(1);
    await b.clock.advance(600_000);
    expect(b.pool.size).toBe(1);
  });

  test("close while calls go on that need fewer", async () => {
    const b = await afterBurst();
    for (let second = 0; second < 7; second++) {
      const callers = [b.ask("a"), b.ask("b")];
      await b.clock.advance(10);
      for (const { lease } of callers) b.release(lease);
      await b.clock.advance(990);
    }
    expect([b.pool.size, b.endpoint.connects]).toEqual([2, 4]);
  });

  test("stay once that is turned off", async () => {
    const b = await afterBurst();
    b.pool.closeSurplusAfter(0);
    await b.clock.advance(600_000);
    expect(b.pool.size).toBe(4);
  });
});

describe("dynamic size", () => {
  test("a caller waits for the duration of a connect before another connection is opened", async () => {
    const b = new Bench();
    b.endpoint.latencyMs = 20;
    const first = b.ask("first");
    await b.clock.advance(20);
    b.ask("second");
    expect(b.endpoint.connects).toBe(1);
    // The last connect took 20 ms, and no caller waits more than 10.
    await b.clock.advance(9);
    expect(b.endpoint.connects).toBe(1);
    await b.clock.advance(1);
    expect(b.endpoint.connects).toBe(2);
    b.release(first.lease);
    expect(b.served).toEqual(["first", "second"]);
  });

  test("a short burst opens no connection if releases come faster than a connect", async () => {
    const b = new Bench();
    b.endpoint.latencyMs = 20;
    const first = b.ask("first");
    await b.clock.advance(20);
    const others = [b.ask("second"), b.ask("third")];
    await b.clock.advance(2);
    b.release(first.lease);
    await b.clock.advance(2);
    for (const { lease } of others) b.release(lease);
    await b.clock.advance(100);
    expect(b.served).toEqual(["first", "second", "third"]);
    expect(b.endpoint.connects).toBe(1);
  });

  /** Nine callers at connections that come back every 9 ms, each of whom waits less than is patience, for a while. */
  async function crowd(b: Bench, callers: number, ms: number): Promise<void> {
    const until = b.clock.now() + ms;
    const take = (): void => {
      if (b.clock.now() >= until) return;
      const use = (lease: Lease): void => {
        b.clock.after(9, () => {
          b.release(lease);
          take();
        });
      };
      const lease = b.pool.acquire(
        { waitsSince: 0, granted: use, refused: (failure) => expect(failure).toBe(undefined) },
        b.clock.now(),
      );
      if (lease !== undefined) use(lease);
    };
    for (let n = 0; n < callers; n++) take();
    await b.clock.advance(ms + 100);
  }

  test("sustained demand grows the pool even if no caller waits long", async () => {
    const b = new Bench({ max: 20, idleTimeoutMs: 0 });
    b.endpoint.latencyMs = 20;
    await crowd(b, 10, 20_000);
    expect(b.pool.stats()).toMatchObject({ size: 10, created: 10 });
  });

  test("sustained demand opens no connection above the limit or just after a refusal", async () => {
    const b = new Bench({ max: 20, idleTimeoutMs: 0 });
    b.endpoint.latencyMs = 20;
    await crowd(b, 10, 100);
    const { size } = b.pool.stats();
    b.endpoint.maxConnections = size;
    const before = b.endpoint.connects;
    await crowd(b, 10, 10_000);
    expect(b.pool.size).toBe(size);
    expect(b.endpoint.connects - before).toBeLessThanOrEqual(11);
    b.endpoint.maxConnections = 100;
    b.pool.allow(size);
    const refused = b.endpoint.connects;
    await crowd(b, 10, 10_000);
    expect(b.endpoint.connects).toBe(refused);
  });

  test("sustained demand for a tenth of a connection does not grow the pool", async () => {
    const b = new Bench({ max: 20, idleTimeoutMs: 0 });
    for (let n = 0; n < 100; n++) {
      const [first, second] = [b.ask("first"), b.ask("second")];
      await b.clock.advance(n === 0 ? 1 : 2);
      b.release(first.lease);
      b.release(second.lease);
      await b.clock.advance(50);
    }
    expect(b.endpoint.connects).toBeLessThanOrEqual(2);
  });

  test("warm() opens min connections, which the idle timeout does not close", async () => {
    const b = new Bench({ min: 2 });
    expect(b.endpoint.connects).toBe(0);
    b.pool.warm();
    await b.clock.advance(10);
    expect(b.pool.stats()).toMatchObject({ size: 2, idle: 2 });
    await b.clock.advance(30_000);
    expect(b.pool.stats()).toMatchObject({ size: 2, created: 2 });
  });

  test("min connections are reopened after an outage, without a connect storm during it", async () => {
    const b = new Bench({ min: 2 });
    b.pool.warm();
    await b.clock.advance(10);
    b.endpoint.die();
    await b.clock.advance(10_000);
    expect(b.endpoint.connects).toBeLessThanOrEqual(2 + 2 * 11);
    b.endpoint.revive();
    await b.clock.advance(11_000);
    expect(b.pool.stats()).toMatchObject({ size: 2, idle: 2 });
  });

  test("allow() limits the connections in use, and serves waiters when the limit rises", async () => {
    const b = new Bench();
    const leases = [await b.get(), await b.get(), await b.get()];
    b.pool.allow(1);
    for (const lease of leases) b.release(lease);
    const first = b.ask("first");
    expect(first.lease).toBeDefined();
    b.ask("second");
    expect(b.pool.stats()).toMatchObject({ inUse: 1, waiting: 1, idle: 2, limit: 1 });
    b.pool.allow(2);
    expect(b.served.at(-1)).toBe("second");
    b.pool.allow(99);
    expect(b.pool.stats().limit).toBe(3);
  });

  test.each(["breaks", "is tainted", "has another role"])(
    "a caller waiting at the limit is served when a connection in use %s",
    async (how) => {
      const b = new Bench({ idleTimeoutMs: 0 });
      const [one, two, three] = [await b.get(), await b.get(), await b.get()];
      b.pool.allow(1);
      b.release(one);
      b.release(two);
      const waits = b.ask("waits");
      expect(waits.lease).toBe(undefined);
      if (how === "breaks") three.connection.destroy();
      if (how === "has another role") b.pool.destroy(three, "told another role");
      else b.release(three, how === "breaks");
      expect(waits.lease).toBeDefined();
      expect(b.pool.stats()).toMatchObject({ inUse: 1, idle: 1, waiting: 0 });
      expect(b.endpoint.connects).toBe(3);
    },
  );

  test("a caller waiting at the limit gets a long-idle connection only after validation", async () => {
    const b = new Bench({ idleTimeoutMs: 0, validateAfterIdleMs: 100 });
    const [one, two] = [await b.get(), await b.get()];
    b.pool.allow(1);
    b.release(one);
    const waits = b.ask("waits");
    await b.clock.advance(100);
    b.endpoint.deafen();
    b.pool.destroy(two, "broken");
    expect(b.pool.permits.checking).toBe(1);
    await b.clock.advance(100);
    expect(waits.lease?.connection.usable).toBe(true);
    expect(b.told).toContain("closed: failed validation");
  });

  test("a connect refused at max_connections is retried shortly while a caller waits", async () => {
    const b = new Bench();
    const lease = await b.get();
    const usual = b.endpoint.connect.bind(b.endpoint);
    let refusals = 0;
    b.endpoint.connect = (options) => {
      refusals++;
      return refusals > 1
        ? usual(options)
        : Promise.reject(sqlError("53300", "sorry, too many clients already"));
    };
    const waits = b.ask("waits");
    await b.clock.advance(900);
    expect(refusals).toBe(1);
    expect(waits.refused).toBe(undefined);
    await b.clock.advance(200);
    expect(waits.lease).toBeDefined();
    b.release(lease);
  });
});

describe("connection lifetime", () => {
  test("an expired connection is closed on release, not while in use", async () => {
    const b = new Bench({ maxLifetimeMs: 1_000, idleTimeoutMs: 0 });
    const lease = await b.get();
    await b.clock.advance(1_000);
    expect(lease.connection.usable).toBe(true);
    b.release(lease);
    expect(b.told.at(-1)).toBe("closed: lifetime");
    expect(b.endpoint.open).toBe(0);
  });

  test("idle connections expire at staggered times, none before half of maxLifetimeMs", async () => {
    const b = new Bench({ max: 8, maxConnecting: 8, maxLifetimeMs: 100_000, idleTimeoutMs: 0 });
    const asked = Array.from({ length: 8 }, (_, n) => b.ask(`${n}`));
    await b.clock.advance(10);
    for (const { lease } of asked) b.release(lease);
    await b.clock.advance(49_000);
    expect(b.pool.size).toBe(8);
    const sizes = new Set<number>();
    for (let n = 0; n < 13; n++) {
      await b.clock.advance(5_000);
      sizes.add(b.pool.size);
    }
    expect(b.pool.size).toBe(0);
    expect(sizes.size).toBeGreaterThanOrEqual(6);
    expect(b.pool.stats().closed).toEqual({ lifetime: 8 });
  });
});

test("pool.min is ignored for a database that scales to zero", async () => {
  for (const scalesToZero of [false, true]) {
    const runtime = virtualRuntime();
    const { clock } = runtime;
    const a = scripted({ role: "primary", latencyMs: 1, clock, scalesToZero });
    const db = createHoldfastOn(runtime, {
      endpoints: [{ id: "a", role: "primary", connector: a }],
      pool: { min: 2, idleTimeoutMs: 10_000 },
      probe: { intervalMs: 0 },
    });
    await clock.runUntil(db.query("select 1"));
    await clock.advance(5_000);
    expect(a.open).toBe(scalesToZero ? 1 : 2);
    await clock.advance(15_000);
    expect(a.open).toBe(scalesToZero ? 0 : 2);
    await clock.runUntil(db.close());
  }
});

test("idle connections to a database that scales to zero are closed, whatever the idle timeout", async () => {
  const runtime = virtualRuntime();
  const { clock } = runtime;
  const a = scripted({ role: "primary", latencyMs: 1, clock, scalesToZero: true });
  const db = createHoldfastOn(runtime, {
    endpoints: [{ id: "a", role: "primary", connector: a }],
    pool: { min: 2, idleTimeoutMs: 0 },
  });
  await clock.runUntil(db.query("select 1"));
  await clock.advance(600_000);
  expect(a.open).toBe(0);
  expect(a.connects).toBe(1);
  await clock.runUntil(db.close());
});
