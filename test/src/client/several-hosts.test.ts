/** An endpoint with several hosts, in virtual time. */

import { describe, expect, test } from "vitest";
import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import { toHosts } from "../../../adapters/shared/postgres/connecting/several-hosts.ts";
import type { SessionType } from "../../../adapters/shared/postgres/config/url.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { RetryStrategy } from "../../../mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { HoldfastEvent } from "../../../src/model/event.ts";
import type { EndpointOptions, HoldfastOptions } from "../../../src/options/types.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { errorOf, failure, server, told } from "../../support/stage/mod.ts";
import { type VirtualClock, virtualRuntime } from "../../support/virtual.ts";
import { refusedPaths } from "../../support/problems.ts";

const READ = "select * from t";
const WRITE = "insert into t values (1)";
const REPLICAS = { readPreference: "secondaryPreferred" } as const;

function over(hosts: Record<string, Connector>, type?: SessionType): Connector {
  const each = Object.entries(hosts).map(([name, one]) => [name, one.connect.bind(one)] as const);
  const connect = toHosts(each, type);
  return { name: "hosts", dialect: "postgres", transport: "socket", transactions: true, connect };
}

interface Play extends Partial<HoldfastOptions> {
  readonly type?: SessionType;
  readonly main?: Partial<EndpointOptions>;
  /** Whether there is a second endpoint, `copy`, and its role. */
  readonly beside?: "primary" | "replica";
}

/** The endpoint `main` has the hosts `a`, `b` and `c`. The primary is `b`, so that the first host is not the right one. */
function play({ type, main, beside, ...options }: Play = {}) {
  const runtime = virtualRuntime(7);
  const { clock } = runtime;
  const hosts = threeHosts(clock);
  const copy = beside === "primary" ? hosts.b : server(clock, "replica");
  const events: HoldfastEvent[] = [];
  const db = createHoldfastOn(runtime, {
    endpoints: [
      { id: "main", connector: over(hosts, type), ...main },
      ...beside === undefined ? [] : [{ id: "copy", role: beside, connector: copy }],
    ],
    observer: (event) => events.push(event),
    ...options,
  });
  /** Runs a statement, and gives the names of the servers that got it. */
  const where = async (text: string, times = 1): Promise<string> => {
    const all = Object.entries({ ...hosts, ...beside === "replica" && { copy } });
    for (const [, one] of all) one.statements.length = 0;
    await clock.runUntil(Promise.all(Array.from({ length: times }, () => db.query(text))));
    return all.filter(([, one]) => one.statements.includes(text)).map(([name]) => name).join("");
  };
  return { db, clock, events, where, copy, runtime, ...hosts };
}

function threeHosts(clock: VirtualClock): Record<"a" | "b" | "c", ScriptedConnector> {
  return { a: server(clock, "replica"), b: server(clock, "primary"), c: server(clock, "replica") };
}

function promote(host: ScriptedConnector): void {
  Object.assign(host, { role: "primary", generation: 2 });
}

describe("a fault of one host", () => {
  test("a primary that stalls keeps its role, and writes resume when it recovers", async () => {
    const stage = play();
    await stage.where(WRITE);
    stage.b.condition = "silent";
    await stage.clock.advance(14_000);
    stage.b.revive();
    const from = stage.clock.now();
    expect(await stage.where(WRITE)).toBe("b");
    expect(stage.clock.now() - from).toBeLessThan(1_500);
    expect(told(stage, "role")).toEqual(["main b unknown primary"]);
  });

  test("a read that hangs on a frozen primary is retried on the new primary", async () => {
    const { db, clock, where, b, c } = play();
    await where(WRITE);
    b.condition = "silent";
    const read = db.query(READ);
    await clock.advance(3_000);
    promote(c);
    expect(await clock.runUntil(read)).toMatchObject({ servedBy: "main" });
    expect(c.statements).toContain(READ);
  });

  test("an old primary that comes back gets no writes", async () => {
    const { db, clock, where, b, c, events } = play();
    await where(WRITE);
    b.die();
    promote(c);
    expect(await where(WRITE)).toBe("c");
    b.revive();
    await clock.advance(20_000);
    expect(await where(WRITE, 20)).toBe("c");
    expect(db.stats().endpoints).toMatchObject([{ role: "primary", health: "alive", host: "c" }]);
    expect(events).toContainEqual(
      expect.objectContaining({ type: "returned", endpoint: "main", host: "b" }),
    );
  });

  test.each(["refusing", "silent"] as const)(
    "a write reaches the primary when the first host is %s at startup",
    async (fault) => {
      const { where, a } = play({ main: { role: "primary" } });
      a.condition = fault;
      expect(await where(WRITE)).toBe("b");
    },
  );

  test("a host that refuses connections does not consume an attempt", async () => {
    const execution = { retry: RetryStrategy.none() };
    const { where, a } = play({ type: "standby", beside: "primary", execution, ...REPLICAS });
    a.die();
    expect(await where(READ)).toBe("c");
  });

  test("a wrong password is reported without a wait for another primary", async () => {
    const stage = play({ main: { role: "primary" } });
    const refusal = { origin: "server", phase: "connecting", code: "28P01" } as const;
    stage.a.die();
    for (const host of [stage.b, stage.c]) {
      Object.assign(host, { condition: "refusingLogins", loginRefusal: failure(refusal) });
    }
    expect(await errorOf(stage, stage.db.query(WRITE))).toMatchObject({ sqlState: "28P01" });
    expect(stage.clock.now()).toBeLessThan(1_000);
  });

  test("with all hosts down the error names each", async () => {
    const stage = play({ buffer: { windowMs: 0 } });
    for (const host of [stage.a, stage.b, stage.c]) host.die();
    const error = await errorOf(stage, stage.db.query(WRITE));
    expect(error).toMatchObject({ code: "UNAVAILABLE", networkCode: "ECONNREFUSED" });
    for (const name of "abc") {
      expect(error.message).toContain(`main [host ${name}] (unknown, `);
    }
  });
});

describe("several hosts that all report the primary role", () => {
  function peers(report: object) {
    const stage = play();
    for (const host of [stage.a, stage.b, stage.c]) {
      host.role = "primary";
      host.report = () => ({ role: "primary", ...report });
    }
    stage.a.latencyMs = 50;
    return stage;
  }

  test.each([
    ["poolers of one server", { generation: 1, system: "1", server: "one" }],
    ["nodes of a distributed database", {}],
  ])(
    "%s: the first host serves until it fails, and no split brain is reported",
    async (_, report) => {
      const stage = peers(report);
      expect(await stage.where(WRITE)).toBe("a");
      await stage.clock.advance(60_000);
      stage.a.die();
      expect(await stage.where(WRITE)).toBe("b");
      stage.a.revive();
      await stage.clock.advance(60_000);
      expect(await stage.where(WRITE)).toBe("b");
      expect([...told(stage, "returned"), ...told(stage, "alert")]).toEqual([]);
    },
  );

  test("with different databases, the first host is used even if another responds sooner", async () => {
    const { where, a, b } = play();
    Object.assign(a, { role: "primary", generation: 1, system: "1", latencyMs: 50 });
    b.system = "2";
    expect(await where(WRITE)).toBe("a");
  });
});

describe("read routing", () => {
  test.each<[string, Play, string]>([
    ["reads go to the primary by default", {}, "b"],
    ["reads go to both standbys if replicas are preferred", REPLICAS, "ac"],
    ["role: primary reads from the primary", { ...REPLICAS, main: { role: "primary" } }, "b"],
    ["a separate replica endpoint gets the reads", { ...REPLICAS, beside: "replica" }, "copy"],
    ["type primary reads from the primary", { ...REPLICAS, type: "primary" }, "b"],
    ["type read-write reads from the primary", { ...REPLICAS, type: "read-write" }, "b"],
    ["type any reads from the first host", { ...REPLICAS, type: "any" }, "a"],
    ["type standby uses a standby", { ...REPLICAS, type: "standby", beside: "primary" }, "a"],
    ["type read-only uses a standby", { ...REPLICAS, type: "read-only", beside: "primary" }, "a"],
    ["type prefer-standby uses a standby", {
      ...REPLICAS,
      type: "prefer-standby",
      beside: "primary",
    }, "a"],
  ])("%s", async (_, how, expected) => {
    const { clock, where } = play(how);
    const first = await where(READ, 20);
    if (expected === "b") expect(first).toBe("b");
    await clock.advance(1_000);
    expect(await where(READ, 20)).toBe(expected);
  });

  test.each(
    [["standby", "nowhere"], ["prefer-standby", "b"]] as const,
  )("%s: reads move to the next standby, and with no standby left go to %s", async (type, last) => {
    const { clock, where, a, c } = play({ ...REPLICAS, type, buffer: { windowMs: 0 } });
    await where(READ);
    a.die();
    expect(await where(READ)).toBe("c");
    c.die();
    await clock.advance(20_000);
    expect(await where(READ).catch(() => "nowhere")).toBe(last);
  });

  test("with the primary down, reads go to a standby unless the host type is primary", async () => {
    const how = { ...REPLICAS, main: { role: "primary" }, buffer: { windowMs: 0 } } as const;
    const [free, strict] = [play(how), play({ ...how, type: "primary" })];
    for (const { b } of [free, strict]) b.die();
    expect(await free.where(READ)).toBe("a");
    await expect(strict.where(READ)).rejects.toMatchObject({ executed: "no" });
  });
});

describe("several hosts appear as one endpoint", () => {
  test("in results, errors, events and statistics", async () => {
    const stage = play({ main: { role: "primary", tags: { zone: "x" }, maxConnections: 3 } });
    const { db, clock, b, events } = stage;
    expect(db.stats()).toMatchObject({ primary: "main", endpoints: [{ role: "primary" }] });
    const inside = db.transaction(async (tx) => [(await tx.query(WRITE)).servedBy, tx.endpoint]);
    expect(await clock.runUntil(inside)).toEqual(["main", "main"]);
    const reserved = db.reserve((connection) => Promise.resolve(connection.endpoint));
    expect(await clock.runUntil(reserved)).toBe("main");
    b.answer = () => "silence";
    const error = await errorOf(stage, db.query(WRITE, [], { timeoutMs: 50 }));
    expect(error.endpoint).toBe("main");
    const named = events.flatMap((event) => "endpoint" in event ? [event.endpoint] : []);
    expect([...new Set(named)]).toEqual(["main"]);
    expect(db.stats().endpoints).toMatchObject([{
      id: "main",
      tags: { zone: "x" },
      pool: { limit: 3 },
      hosts: [{ id: "a", role: "replica" }, { id: "b", role: "primary" }, { id: "c" }],
    }]);
  });

  test("its health is unaffected by dead standbys, and goes down with the primary", async () => {
    const stage = play();
    const { db, clock, a, b, c } = stage;
    await stage.where(WRITE);
    stage.events.length = 0;
    for (const host of [a, c]) host.die();
    await clock.advance(120_000);
    const types = new Set(stage.events.map(({ type }) => type));
    expect([...types].sort()).toEqual(["connection", "probe"]);
    expect(db.stats()).toMatchObject({
      total: { endpoints: 1, available: 1, score: 100 },
      endpoints: [{ window: { failures: 0 }, hosts: [{ health: "down" }, {}, { health: "down" }] }],
    });
    b.die();
    await clock.advance(120_000);
    expect(told(stage, "health").at(-1)).toMatch(/^main b suspect down/);
    expect(db.stats().alerts.firing).not.toEqual([]);
  });

  test("its counters do not fall with a failover", async () => {
    const { db, where, b, c } = play();
    await where(WRITE, 5);
    b.die();
    promote(c);
    await where(WRITE);
    expect(db.stats().endpoints).toMatchObject([{ answered: 6, answers: { count: 6 } }]);
  });

  test("pool.min applies only to the host in use", async () => {
    const { clock, where, a, b, c } = play({ pool: { min: 4 } });
    await where(WRITE);
    await clock.advance(900_000);
    expect([a.open, b.open, c.open]).toEqual([1, 4, 1]);
  });

  test("it is isolated, released, removed and added as a whole", async () => {
    const stage = play({ beside: "replica", readPreference: "primaryPreferred" });
    const { db, clock, where, a, b, c } = stage;
    await where(WRITE);
    db.isolate("main");
    expect(await where(READ)).toBe("copy");
    db.release("main");
    expect(await where(READ)).toBe("b");
    const again = { id: "main", connector: over({ a, b, c }) };
    expect(refusedPaths(() => db.addEndpoint(again))).toEqual(["endpoint.id"]);
    await clock.runUntil(db.removeEndpoint("main"));
    expect(a.open + b.open + c.open).toBe(0);
    db.addEndpoint(again);
    expect(await where(WRITE)).toBe("b");
    await clock.runUntil(db.removeEndpoint("copy"));
    await expect(db.removeEndpoint("main")).rejects.toThrow("is the last one");
    expect(() => db.isolate("other")).toThrow(/"other"[^,]* main$/);
    expect(told(stage, "circuit")).toEqual([
      "main b closed isolated by hand",
      "main b isolated closed by hand",
    ]);
    expect(told(stage, "role").filter((one) => one.startsWith("main"))).toEqual([
      "main b unknown primary",
      "main b unknown primary",
    ]);
    const changes = stage.events.flatMap((one) => one.type === "endpoint" ? [one.change] : []);
    expect(changes.join()).toBe("added,added,draining,removed,added,draining,removed");
  });

  test("a connector that wraps `connect` sees every connect", async () => {
    const runtime = virtualRuntime();
    const inner = over(threeHosts(runtime.clock));
    let connects = 0;
    const connector: Connector = { ...inner, connect: (how) => (connects++, inner.connect(how)) };
    const db = createHoldfastOn(runtime, { endpoints: [{ id: "main", connector }] });
    await runtime.clock.runUntil(db.query(WRITE));
    expect(connects).toBeGreaterThan(0);
  });
});

describe("failovers by holdfast", () => {
  test("db.failover and db.failback take the endpoint's id", async () => {
    const stage = play({ beside: "replica", main: { role: "primary" } });
    const { db, clock, where, copy } = stage;
    copy.generation = 1;
    await where(WRITE);
    await expect(db.failback()).rejects.toThrow("nothing to go back from");
    const report = await clock.runUntil(db.failover("main", "copy"));
    expect(report).toMatchObject({ from: "main", to: "copy", promoted: true });
    expect(told(stage, "failover").at(-1)).toBe("main copy done true");
    expect(await where(WRITE)).toBe("copy");
  });

  test("no automatic promotion happens while any host of the endpoint is up", async () => {
    const stage = play({ beside: "replica", recovery: { failover: "automatic" } });
    const { clock, a, b, c, copy } = stage;
    await stage.where(WRITE);
    b.die();
    await clock.advance(60_000);
    expect([a.role, c.role, copy.role]).toEqual(["replica", "replica", "replica"]);
    for (const host of [a, c]) host.die();
    await clock.advance(60_000);
    expect(copy.role).toBe("primary");
  });
});

test("isolate and release reach processes that list one host or several for the endpoint", async () => {
  const runtime = virtualRuntime();
  const { clock } = runtime;
  const store = memoryStore({ clock });
  const hosts = threeHosts(clock);
  const [split, whole] = [over(hosts), hosts.b].map((connector, i) =>
    createHoldfastOn(virtualRuntime(i, clock), { endpoints: [{ id: "main", connector }], store })
  );
  if (split === undefined || whole === undefined) throw new Error("No clients");
  const circuits = (): string =>
    [split, whole].map((db) => db.stats().endpoints[0]?.circuit).join();
  await clock.runUntil(Promise.all([split.query(WRITE), whole.query(WRITE)]));
  for (const db of [split, whole]) {
    await clock.runUntil(db.command({ type: "isolate", endpoint: "main" }));
    await clock.advance(60_000);
    expect(circuits()).toBe("isolated,isolated");
    await clock.runUntil(db.command({ type: "release", endpoint: "main" }));
    await clock.advance(60_000);
    expect(circuits()).toBe("closed,closed");
  }
});

test("a new isolate asks every host once, and follows a failover", async () => {
  using place = new RequestPlatform();
  const { clock } = place;
  const { a, b, c } = threeHosts(clock);
  const connector = over({ b: place.bound(b), a: place.bound(a), c: place.bound(c) });
  const db = createHoldfastOn(place.runtime, { endpoints: [{ id: "main", connector }] });
  const write = () =>
    clock.runUntil(place.request((ctx) => db.session({ ctx }).query(WRITE)).answer);
  await write();
  expect([b.connects, a.connects, c.connects]).toEqual([1, 1, 1]);
  b.die();
  promote(c);
  await write();
  expect(c.statements).toContain(WRITE);
});
