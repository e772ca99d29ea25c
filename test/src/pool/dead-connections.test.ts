import { describe, expect, test } from "vitest";
import { Bench, LIMITS } from "./pool-bench.ts";
import { server } from "../../support/stage/mod.ts";

describe("dead connections", () => {
  const IDLE = { validateAfterIdleMs: 500, idleTimeoutMs: 0 };

  test("a long-idle connection is validated before it is acquired", async () => {
    const b = new Bench(IDLE);
    b.release(await b.get());
    await b.clock.advance(499);
    const early = b.ask("early");
    expect(early.lease).toBeDefined();
    b.release(early.lease);
    await b.clock.advance(500);
    const late = b.ask("late");
    expect(late.lease).toBe(undefined);
    await b.clock.advance(1);
    expect(late.lease).toBe(early.lease);
    expect(b.endpoint.connects).toBe(1);
  });

  test("a failed validation closes all connections that were idle as long", async () => {
    const b = new Bench({ ...IDLE, max: 4 });
    const leases = [await b.get(), await b.get(), await b.get()];
    for (const lease of leases) b.release(lease);
    await b.clock.advance(1_000);
    for (const { connection } of leases) connection.inspect = () => new Promise(() => {});
    const asked = b.ask("asked");
    await b.clock.advance(60);
    expect(b.pool.stats().closed).toEqual({ "failed validation": 3 });
    expect(asked.lease).toBeDefined();
    expect(leases).not.toContain(asked.lease);
  });

  test("only as many connections are validated as callers are waiting", async () => {
    const b = new Bench(IDLE);
    const leases = [await b.get(), await b.get(), await b.get()];
    for (const lease of leases) b.release(lease);
    await b.clock.advance(1_000);
    const asked = [b.ask("first"), b.ask("second")];
    expect(b.pool.permits).toMatchObject({ checking: 2, idle: 1 });
    await b.clock.advance(1);
    expect(asked.map(({ lease }) => lease?.connection.usable)).toEqual([true, true]);
    expect(b.pool.stats()).toMatchObject({ inUse: 2, idle: 1, created: 3 });
  });

  test("a full pool of dead connections costs only one validation timeout", async () => {
    const b = new Bench(IDLE);
    const leases = [await b.get(), await b.get(), await b.get()];
    for (const lease of leases) b.release(lease);
    await b.clock.advance(1_000);
    b.endpoint.deafen();
    const asked = b.ask("asked");
    await b.clock.advance(LIMITS.validateTimeoutMs + 1);
    expect(asked.lease?.connection.usable).toBe(true);
    expect(b.pool.stats().closed).toEqual({ "failed validation": 3 });
  });

  test("a recently used connection is preferred to a long-idle connection released later", async () => {
    const b = new Bench(IDLE);
    const [old, young] = [await b.get(), await b.get()];
    b.release(old);
    const lent = b.pool.lend();
    await b.clock.advance(1_000);
    b.release(young);
    if (lent !== undefined) b.pool.takeBack(lent, b.clock.now());
    expect(b.ask("asked").lease).toBe(young);
  });

  test("clear() also discards connections that are still opening", async () => {
    const b = new Bench();
    const asked = b.ask("asked");
    b.pool.clear("role changed");
    await b.clock.advance(10);
    expect(b.endpoint.connects).toBe(2);
    expect(b.endpoint.open).toBe(1);
    expect(asked.lease?.generation).toBe(1);
    expect(b.pool.stats()).toMatchObject({ generation: 1, created: 1 });
  });

  test("rebuild() aborts pending connects and serves waiters from the new connector", async () => {
    const b = new Bench();
    b.endpoint.condition = "silent";
    const asked = b.ask("asked");
    await b.clock.advance(10);
    const fresh = server(b.clock, "primary");
    b.pool.rebuild(fresh);
    await b.clock.advance(10);
    expect(asked.lease).toBeDefined();
    expect(fresh.connects).toBe(1);
  });
});
