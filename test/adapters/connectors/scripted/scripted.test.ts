import { describe, expect, test, vi } from "vitest";
import {
  Failure,
  scripted,
  type ScriptedConnector,
  type ScriptedOptions,
} from "../../../../adapters/connectors/scripted/mod.ts";
import { VirtualClock } from "../../../support/virtual.ts";

interface Stage {
  readonly clock: VirtualClock;
  readonly server: ScriptedConnector;
}

function stage(options: ScriptedOptions = {}): Stage {
  const clock = new VirtualClock();
  return { clock, server: scripted({ clock, latencyMs: 10, ...options }) };
}

const LIMIT = { timeoutMs: 500 };

/** When each of the statements, begun at once on a line each, is answered. */
async function answeredAt({ clock, server }: Stage, count: number): Promise<number[]> {
  const lines = await Promise.all(
    Array.from({ length: count }, () => clock.runUntil(server.connect())),
  );
  const begunAt = clock.now();
  const answers = lines.map((line) => line.run("x", []).then(() => clock.now() - begunAt));
  return clock.runUntil(Promise.all(answers));
}

test("a scripted connection follows transaction commands that have comments", async () => {
  const line = await stage({ latencyMs: 0 }).server.connect();
  const states = [];
  for (const text of ["/** a */ begin", "rollback /* a */ to s", "-- a\nend"]) {
    await line.run(text, []);
    states.push(line.inTransaction);
  }
  expect(states).toEqual([true, true, false]);
});

describe("a scripted endpoint's metrics and latency", () => {
  test("measure() returns the configured connection counts, lag and position", async () => {
    const { server } = stage({ latencyMs: 0, role: "replica" });
    const line = await server.connect();
    expect(await line.measure()).toEqual({ connectionsUsed: 1, connectionsMax: 100, lagMs: 0 });
    Object.assign(server, { lagMs: 9_000, position: 7n, otherConnections: 40, maxConnections: 50 });
    expect(await line.measure()).toEqual({
      connectionsUsed: 41,
      connectionsMax: 50,
      lagMs: 9_000,
      position: 7n,
    });
  });

  test("measure() omits the lag on a primary and on a replica with unknown lag", async () => {
    const { server } = stage({ latencyMs: 0 });
    const line = await server.connect();
    expect(await line.measure()).not.toHaveProperty("lagMs");
    Object.assign(server, { role: "replica", lagMs: undefined });
    expect(await line.measure()).not.toHaveProperty("lagMs");
  });

  test("rehearse() reports a primary as writable, but not a replica or a read-only primary", async () => {
    const { server } = stage({ latencyMs: 0 });
    const line = await server.connect();
    expect(await line.rehearse()).toEqual({ writable: true });
    server.writable = false;
    expect(await line.rehearse()).toEqual({ writable: false });
    Object.assign(server, { writable: true, role: "replica" });
    expect(await line.rehearse()).toEqual({ writable: false });
    expect(server.statements).toEqual([]);
  });

  test("run() slows down in proportion when concurrency exceeds the capacity", async () => {
    expect(await answeredAt(stage({ capacity: 2 }), 4)).toEqual([10, 10, 15, 20]);
    expect(await answeredAt(stage(), 4)).toEqual([10, 10, 10, 10]);
  });

  test("run() has its normal latency again after other statements finish or are aborted", async () => {
    const { clock, server } = stage({ capacity: 1 });
    expect(await answeredAt({ clock, server }, 3)).toEqual([10, 20, 30]);
    const [one, other] = [
      await clock.runUntil(server.connect()),
      await clock.runUntil(server.connect()),
    ];
    const cut = one.run("x", []).catch((error: unknown) => error);
    one.destroy();
    expect(await cut).toBeInstanceOf(Failure);
    const begunAt = clock.now();
    await clock.runUntil(other.run("x", []));
    expect(clock.now() - begunAt).toBe(10);
  });
});

describe("a scripted endpoint that refuses connections", () => {
  test("connect() rejects with 53300 at maxConnections, counting other clients' connections", async () => {
    const { server } = stage({ latencyMs: 0 });
    server.maxConnections = 2;
    const line = await server.connect();
    server.otherConnections = 1;
    await expect(server.connect()).rejects.toMatchObject({
      origin: "server",
      code: "53300",
      phase: "connecting",
      connection: "broken",
    });
    await line.close();
    expect((await server.connect()).usable).toBe(true);
  });

  test("refusingLogins rejects connect() with the server's error, and open connections work", async () => {
    const { server } = stage({ latencyMs: 0 });
    const line = await server.connect();
    server.condition = "refusingLogins";
    await expect(server.connect()).rejects.toMatchObject({ origin: "server", code: "57P03" });
    server.loginRefusal = new Failure({
      origin: "server",
      phase: "connecting",
      code: "28P01",
      message: "password authentication failed",
      connection: "broken",
    });
    await expect(server.connect()).rejects.toMatchObject({ code: "28P01" });
    expect((await line.run("x", [])).rows).toEqual([{ ok: true }]);
  });

  test("hangingUp closes new connections, and open ones at their next statement", async () => {
    const { server } = stage({ latencyMs: 0 });
    const line = await server.connect();
    server.condition = "hangingUp";
    const closed = { origin: "network", code: "CONNECTION_CLOSED", connection: "broken" };
    await expect(server.connect()).rejects.toMatchObject({ ...closed, phase: "connecting" });
    await expect(line.run("x", [])).rejects.toMatchObject({ ...closed, phase: "sent" });
    expect([line.usable, server.open, server.statements]).toEqual([false, 0, []]);
  });
});

describe("a scripted endpoint that hangs", () => {
  test("deafen() makes open connections hang, while new connections work", async () => {
    const { clock, server } = stage();
    const old = await clock.runUntil(server.connect());
    server.deafen();
    const silent = old.run("x", []).catch((error: unknown) => error);
    const fresh = await clock.runUntil(server.connect());
    expect((await clock.runUntil(fresh.run("y", []))).rows).toEqual([{ ok: true }]);
    expect(server.statements).toEqual(["y"]);
    old.destroy();
    expect(await silent).toMatchObject({ phase: "sent", connection: "broken" });
  });

  test("jam() makes all of a connector's connections hang until renew()", async () => {
    const { clock, server } = stage();
    const old = await clock.runUntil(server.connect(LIMIT));
    server.jam();
    expect(old.deaf).toBe(true);
    await expect(clock.runUntil(server.connect(LIMIT))).rejects.toMatchObject({
      code: "CONNECT_TIMEOUT",
    });
    const renewed = server.renew();
    const fresh = await clock.runUntil(renewed.connect(LIMIT));
    expect((await clock.runUntil(fresh.run("x", [], { prepare: false }))).rows).toHaveLength(1);
    // The old client stays as it is, and the new one can be jammed in turn.
    await expect(clock.runUntil(server.connect(LIMIT))).rejects.toBeInstanceOf(Failure);
    server.jam();
    await expect(clock.runUntil(renewed.connect(LIMIT))).rejects.toBeInstanceOf(Failure);
    const again = renewed.renew?.();
    expect(
      (await clock.runUntil(again?.connect(LIMIT) ?? Promise.reject(new Error("none")))).usable,
    )
      .toBe(true);
    expect(server.renewals).toBe(2);
  });

  test("renew() returns a connector to the same endpoint", async () => {
    const { server } = stage({ latencyMs: 0, scalesToZero: true });
    const renewed = server.renew();
    expect(renewed.scalesToZero).toBe(true);
    await renewed.connect(LIMIT);
    expect([server.open, server.connects]).toEqual([1, 1]);
    server.condition = "refusing";
    await expect(renewed.connect(LIMIT)).rejects.toMatchObject({ code: "ECONNREFUSED" });
  });
});

test("scripted() without a clock uses the global timers for its latency", async () => {
  vi.useFakeTimers();
  try {
    let connected = false;
    const connecting = scripted({ latencyMs: 200 }).connect().then(() => connected = true);
    // Stays in one turn of the event loop, because the clock pairs each fake timer with a real one.
    vi.advanceTimersByTime(199);
    await new Promise((resolve) => process.nextTick(resolve));
    expect(connected).toBe(false);
    await vi.advanceTimersByTimeAsync(1);
    await connecting;
  } finally {
    vi.useRealTimers();
  }
});

test("a renewed connector reports that it has no catalog", () => {
  expect(scripted().renew().hasCatalog).toBe(false);
});
