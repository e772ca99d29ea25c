/** Whose connections a failover uses: nobody can write while one is opened. */

import { describe, expect, test, vi } from "vitest";
import {
  ScriptedConnection,
  type ScriptedConnector,
} from "../../../adapters/connectors/scripted/mod.ts";
import type { Connection } from "../../../src/ports/connector.ts";
import { tooManyClients } from "../../../adapters/connectors/scripted/condition.ts";
import { ServerSession } from "../../../src/failover/server-session.ts";
import type { FailoverClient } from "../../../src/failover/state.ts";
import { type FailoverStage, failoverStage } from "../../support/stage/failover.ts";
import { INSERT } from "../../support/stage/replicated.ts";
import { connectTimes } from "../../support/stage/watch.ts";
import { Bench } from "../pool/pool-bench.ts";
import { failure, next, sqlError, told } from "../../support/stage/mod.ts";
import type { EndpointState } from "../../../src/client/client-state.ts";

/** Looks have left a line to each replica. */
const LEFT = { idleTimeoutMs: 60_000 };
const CONNECT_MS = 500;

const AUTOMATIC = { failover: "automatic", synchronous: 1 } as const;
const AGAIN = { idempotent: true, timeoutMs: 5_000 };
const ON_A_REPLICA = { readPreference: "secondary", timeoutMs: 20_000 } as const;

/** How long it takes, in milliseconds. */
async function timed(
  { clock }: Pick<FailoverStage, "clock">,
  work: () => Promise<unknown>,
): Promise<number> {
  const startedAt = clock.now();
  await clock.runUntil(work());
  return clock.now() - startedAt;
}

function slowToConnect(connector: ScriptedConnector): void {
  const connect = connector.connect.bind(connector);
  connector.connect = async (options) => {
    await connector.wait(CONNECT_MS);
    return await connect(options);
  };
}

test("failover uses idle connections to the replicas and a new one to the suspect primary", async () => {
  const s = await failoverStage({ pool: LEFT });
  const connects = { a: connectTimes(s, s.a), b: connectTimes(s, s.b), c: connectTimes(s, s.c) };
  s.a.die();
  while (!s.steps().includes("lock b, c")) await s.clock.advance(1);
  expect(connects.a.length).toBeGreaterThan(0);
  expect([...connects.b, ...connects.c]).toEqual([]);
});

test("lend() prefers the connection that failover queries used before", async () => {
  const b = new Bench();
  const [first, second] = [await b.get(), await b.get()];
  b.release(first);
  b.pool.takeBack(b.pool.lend() ?? first, b.clock.now());
  b.release(second);
  expect(b.pool.lend()).toBe(first);
  expect(b.pool.lend()).toBe(second);
});

test("follow() is repeated until a replica streams from the new primary", async () => {
  const s = await failoverStage({ pool: LEFT });
  s.servers.c.deafFor = 2;
  s.a.die();
  await s.clock.advance(300);
  expect(s.servers.c.asked.filter((what) => what === "follow b:5432").length).toBe(3);
  expect(s.servers.c.receives).toBe(true);
});

test("follow() is repeated before the promotion if the replica is needed for the quorum", async () => {
  const s = await failoverStage({ pool: LEFT, recovery: { ...AUTOMATIC, synchronous: 2 } });
  // Two of three are enough to go by: whoever is pointed at b has to be seen there before.
  Object.assign(s.servers.a, { synchronous: 2, names: ["b", "c", "d"] });
  await s.clock.advance(3_000);
  s.servers.c.deafFor = 1;
  let wasThere = false;
  s.db.on("failover", ({ step }) => {
    if (step === "promote b") wasThere = s.servers.c.receives;
  });
  s.a.die();
  await s.clock.advance(300);
  expect(wasThere).toBe(true);
  expect(s.servers.c.asked.filter((what) => what === "follow b:5432").length).toBe(2);
});

test("reconciliation reuses idle connections and opens none", async () => {
  const s = await failoverStage({ pool: LEFT });
  const connects = [s.b, s.c].map((one) => connectTimes(s, one));
  await s.clock.advance(30_000);
  expect(connects.flat()).toEqual([]);
});

test("a connection that repointed a replica is unlocked and returned to the pool", async () => {
  const s = await failoverStage({ pool: LEFT });
  const connects = connectTimes(s, s.c);
  s.servers.c.upstream = "b:5432";
  await s.clock.advance(3_000);
  expect(s.servers.c.asked).toContain("follow a:5432");
  expect(s.servers.c.asked.at(-1)).toBe("unlock");
  expect(s.c.open).toBeGreaterThan(0);
  expect(connects).toEqual([]);
});

test("a failover completes although the replicas' idle connections were silently dropped", async () => {
  const s = await failoverStage({ pool: LEFT });
  s.b.deafen();
  s.c.deafen();
  s.a.die();
  const writing = s.db.query(INSERT);
  await s.clock.advance(300);
  expect((await s.clock.runUntil(writing)).servedBy).toBe("b");
});

test("the failover's connection to the new primary is unlocked and reused for waiting writes", async () => {
  const s = await failoverStage({ pool: LEFT });
  slowToConnect(s.b);
  const diedAt = s.clock.now();
  s.a.die();
  expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("b");
  expect(s.servers.b.asked.at(-1)).toBe("unlock");
  expect(s.b.statements.at(-1)).toBe(INSERT);
  expect(s.clock.now() - diedAt).toBeLessThan(CONNECT_MS);
});

test("a connection to the new primary that still reports the replica role is closed", async () => {
  const s = await failoverStage({ pool: LEFT });
  const toldRole = vi.spyOn(ScriptedConnection.prototype, "toldRole", "get");
  toldRole.mockReturnValue("replica");
  s.a.die();
  await s.clock.advance(200);
  expect(s.db.stats().primary).toBe("b");
  expect(told(s, "connection")).toContain("b closed carries session state");
  toldRole.mockRestore();
});

test("an idempotent write is retried at once if one connection to a healthy primary breaks", async () => {
  const s = await failoverStage({ pool: LEFT });
  await s.clock.runUntil(s.db.query(INSERT));
  next(s.a, failure());
  expect(await timed(s, () => s.db.query(INSERT, [], AGAIN))).toBeLessThan(20);
});

test("a primary that dies soon after a broken connection is replaced without delay", async () => {
  const s = await failoverStage({ pool: LEFT });
  await s.clock.runUntil(s.db.query(INSERT));
  next(s.a, failure());
  await s.clock.runUntil(s.db.query(INSERT, [], AGAIN));
  await s.clock.advance(50);
  s.a.die();
  expect(await timed(s, () => s.db.query(INSERT, [], AGAIN))).toBeLessThan(100);
});

describe("failover does not starve a small pool", () => {
  const TINY = { ...LEFT, max: 1 };

  test("replicas serve reads and can be removed while a primary failure is being confirmed", async () => {
    const recovery = { ...AUTOMATIC, failoverAfterMs: 8_000 };
    const s = await failoverStage({ pool: TINY, recovery });
    s.a.die();
    await s.clock.advance(100);
    expect(await timed(s, () => s.db.query("select 1", [], ON_A_REPLICA))).toBeLessThan(50);
    expect(await timed(s, () => s.db.removeEndpoint("c"))).toBeLessThan(100);
  });

  test("replicas serve reads while the old primary is demoted", async () => {
    const staged: Promise<FailoverStage> = failoverStage({
      pool: TINY,
      recovery: { ...AUTOMATIC, demote: async () => (await staged).a.wait(10_000) },
    });
    const s = await staged;
    void s.db.failover("a", "b");
    await s.clock.advance(1_000);
    expect(await timed(s, () => s.db.query("select 1", [], ON_A_REPLICA))).toBeLessThan(50);
  });

  test("the primary accepts writes while reconciliation waits for a replica", async () => {
    const s = await failoverStage({ pool: TINY });
    Object.defineProperty(s.servers.b, "receives", { get: () => false });
    s.servers.c.upstream = "b:5432";
    for (let n = 0; n < 300; n++) {
      expect(await timed(s, () => s.db.query(INSERT, [], AGAIN))).toBeLessThan(50);
      await s.clock.advance(10);
    }
  });
});

test("close() during a failover query on an idle connection opens no new connection", async () => {
  const s = await failoverStage({ pool: LEFT });
  s.b.deafen();
  s.c.deafen();
  s.a.die();
  await s.clock.advance(5);
  const connects = [s.b, s.c].map((one) => connectTimes(s, one));
  await s.clock.runUntil(s.db.close());
  await s.clock.advance(10);
  expect(connects.flat()).toEqual([]);
});

test("a connection is retired if its pool is rebuilt while it is being unlocked", async () => {
  const b = new Bench();
  b.release(await b.get());
  // Only what a session looks at.
  const site = { pool: b.pool, connector: b.endpoint, member: {} } as unknown as EndpointState;
  const runtime = { clock: b.clock };
  const scope = { runtime, poolOf: () => b.pool, keep() {} };
  const client = { runtime, scope, settings: { pool: { connectTimeoutMs: 500 } } };
  const session = new ServerSession(client as unknown as FailoverClient, site);
  await b.clock.runUntil(session.query());
  session.handOver();
  b.pool.rebuild(b.endpoint);
  await b.clock.advance(1);
  expect(b.pool.stats()).toMatchObject({ idle: 0, closed: { retired: 1 } });
});

test("a primary at max_connections keeps serving writes on its one open connection", async () => {
  const s = await failoverStage({ pool: { ...LEFT, max: 1 } });
  await s.clock.runUntil(s.db.query(INSERT));
  const connect = s.a.connect.bind(s.a);
  s.a.connect = async (options) => {
    if (s.a.open > 0) throw tooManyClients();
    return await connect(options);
  };
  s.b.condition = "silent";
  for (let n = 0; n < 300; n++) {
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("a");
    await s.clock.advance(10);
  }
});

test("an external promotion is detected quickly on a replica that denies failover queries", async () => {
  const s = await failoverStage({ pool: LEFT, probe: { intervalMs: 30_000 } });
  await s.clock.advance(31_000);
  s.servers.b.refusal = sqlError("42501", "permission denied");
  s.a.die();
  const writing = s.db.query(INSERT, [], AGAIN);
  await s.clock.advance(1);
  s.b.role = "primary";
  s.b.generation = s.servers.b.timeline = 2;
  expect(await timed(s, () => writing)).toBeLessThan(200);
});

test("a connection is not returned to the pool while fence() runs on it", async () => {
  const s = await failoverStage({ pool: LEFT });
  let begun = 0;
  const overlaps: string[] = [];
  const connect = s.c.connect.bind(s.c);
  s.c.connect = async (options) => {
    const connection = await connect(options);
    const { replication } = connection as Connection;
    let running = 0;
    const run = connection.run.bind(connection);
    const fence = replication?.fence.bind(replication);
    Object.assign(replication ?? {}, {
      fence: async () => {
        begun++;
        running++;
        await s.c.wait(300);
        await fence?.().finally(() => running--);
      },
    });
    return Object.assign(connection, {
      run: (...args: Parameters<typeof run>) => {
        if (running > 0) overlaps.push(args[0]);
        return run(...args);
      },
    });
  };
  s.c.cut();
  await s.clock.advance(3_000);
  s.servers.b.refuseFence = sqlError("42501", "permission denied");
  s.a.die();
  for (let n = 0; n < 40; n++) {
    void s.db.query("select 1", [], ON_A_REPLICA);
    await s.clock.advance(10);
  }
  expect(begun).toBeGreaterThan(0);
  expect(overlaps).toEqual([]);
});
