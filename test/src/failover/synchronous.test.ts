/** With `recovery.synchronous`, an automatic failover needs evidence that a replica has every acknowledged write. */

import { describe, expect, test, vi } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { type FailoverStage, failoverStage, type Server } from "../../support/stage/failover.ts";
import { type StageOptions, told } from "../../support/stage/mod.ts";
import { replicated } from "../../support/stage/replicated.ts";
import { questions } from "../../support/stage/watch.ts";
import { virtualRuntime } from "../../support/virtual.ts";

const recovery = { failover: "automatic", synchronous: 1 } as const;
const IN_FORCE = { synchronous: 1, names: ["b", "c"] };
const LOGIN_MS = 800;
const RARELY = { probe: { intervalMs: 600_000 } };
const REFUSAL = /recovery\.synchronous.*failover\(from, to\)/;

/** The server's setting cannot be changed, as if it were on the command line. */
function pin(server: Server, count: number): void {
  Object.defineProperty(server, "synchronous", { get: () => count, set: () => {} });
}

function lagging(a: Server): void {
  a.connector.position = 200n;
}

async function killPrimary(s: FailoverStage): Promise<string[]> {
  s.a.die();
  await s.clock.advance(60_000);
  return promoted(s);
}

function promoted({ servers }: FailoverStage): string[] {
  return Object.values(servers).filter(({ asked }) => asked.includes("promote"))
    .map(({ name }) => name);
}

describe("no replica is promoted", () => {
  test("while the setting is not in force; events say so, and db.failover works", async () => {
    const s = await failoverStage({}, (a) => pin(a, 0));
    await s.clock.advance(20_000);
    expect(told(s, "failover").filter((one) => one.includes("no automatic"))).toHaveLength(1);
    expect(await killPrimary(s)).toEqual([]);
    expect(s.servers.b.asked).not.toContain("fence");
    expect(told(s, "failover").at(-1)).toMatch(REFUSAL);
    await s.clock.runUntil(s.db.failover("a", "b"));
    expect(s.db.stats().primary).toBe("b");
  });

  test("through the promote hook", async () => {
    const promote = vi.fn<() => Promise<void>>(() => Promise.resolve());
    await killPrimary(
      await failoverStage({ recovery: { ...recovery, promote } }, (a) => pin(a, 0)),
    );
    expect(promote).not.toHaveBeenCalled();
  });

  test("while commits wait for fewer replicas than the option says", async () => {
    const s = await failoverStage({ recovery: { ...recovery, synchronous: 2 } }, (a) => pin(a, 1));
    expect(await killPrimary(s)).toEqual([]);
  });

  test("while all lack writes from before the setting", async () => {
    const s = await failoverStage({}, lagging);
    expect(s.servers.a.synchronous).toBe(1);
    expect(await killPrimary(s)).toEqual([]);
  });

  test("after somebody has reset the setting", async () => {
    const s = await failoverStage();
    pin(s.servers.a, 0);
    await s.clock.advance(2_000);
    expect(await killPrimary(s)).toEqual([]);
  });

  test("for the old setting of a replica that was down meanwhile", async () => {
    const s = await failoverStage();
    s.c.die();
    s.servers.a.synchronous = 0;
    lagging(s.servers.a);
    await s.clock.advance(5_000);
    s.c.revive();
    await s.clock.advance(5_000);
    expect(await killPrimary(s)).toEqual([]);
  });

  test("over connections that can only promote", async () => {
    const s = await replicated({ recovery });
    expect(told(s, "failover")).toEqual([expect.stringContaining("directUrl")]);
    s.a.die();
    await s.clock.advance(120_000);
    expect([s.b.role, s.c.role]).toEqual(["replica", "replica"]);
    expect(told(s, "failover").slice(1).at(-1)).toMatch(REFUSAL);
    await s.clock.runUntil(s.db.failover("a", "c"));
    expect(s.c.role).toBe("primary");
  });
});

describe("a replica is promoted", () => {
  test("that has the writes from before the setting, however far it is behind now", async () => {
    const s = await failoverStage({}, lagging);
    s.a.position = 900n;
    await s.clock.advance(5_000);
    s.c.position = 200n;
    expect(await killPrimary(s)).toEqual(["c"]);
  });

  test("that lags in a cluster which had the setting before the process began", async () => {
    const s = await failoverStage({}, (a, b, c) => {
      for (const one of [a, b, c]) Object.assign(one, IN_FORCE);
      lagging(a);
    });
    expect(await killPrimary(s)).toEqual(["b"]);
  });

  test("without the option, although it lacks writes", async () => {
    const s = await failoverStage({ recovery: { failover: "automatic" } }, lagging);
    expect(await killPrimary(s)).toEqual(["b"]);
  });
});

test.each([
  ["promotes if the setting was in force", () => {}, ["b"]],
  ["does not if it was not", (a: Server) => pin(a, 0), []],
  ["does not if the replicas lack earlier writes", lagging, []],
  ["does not if only the replicas had the setting", (a: Server, b: Server, c: Server) => {
    pin(a, 0);
    for (const one of [b, c]) Object.assign(one, IN_FORCE);
  }, []],
])("a process that starts after the primary's death %s", async (_, prepare, expected) => {
  let now = (): number => 0;
  const store = memoryStore({ clock: { now: () => now() } });
  const s = await failoverStage({ store }, prepare);
  now = () => s.clock.now();
  await s.clock.advance(20_000);
  await s.clock.runUntil(s.db.close());
  s.a.die();
  const endpoints = Object.values(s.servers)
    .map(({ name, connector }) => ({ id: name, role: connector.role, connector }));
  const runtime = { ...virtualRuntime(8), clock: s.clock };
  const late = createHoldfastOn(runtime, { endpoints, recovery, store });
  void late.execute("insert into t values (1)").catch(() => {});
  await s.clock.advance(60_000);
  expect(promoted(s)).toEqual(expected);
});

test.each([
  ["switches over from a running primary", false, ["b"]],
  ["does not replace a dead one", true, []],
])("without the setting, automatic failback %s", async (_, dies, expected) => {
  const options: StageOptions = {
    recovery: { synchronous: 1, failback: "automatic", failbackAfterMs: 5_000 },
    declared: { a: { role: "replica" }, b: { role: "primary" } },
  };
  const s = await failoverStage(options);
  if (dies) s.a.die();
  await s.clock.advance(60_000);
  expect(promoted(s)).toEqual(expected);
});

describe("the setting is applied before the next regular health check", () => {
  test("if the first attempt failed", async () => {
    const s = await failoverStage(RARELY, (a) => a.refusal = new Error("too slow"));
    s.servers.a.refusal = undefined;
    await s.clock.advance(5_000);
    expect(s.servers.a).toMatchObject(IN_FORCE);
  });

  test("if every login takes long", async () => {
    const s = await failoverStage(RARELY, ({ connector }, _b, _c, clock) => {
      const connect = connector.connect.bind(connector);
      connector.connect = async (options) => {
        await new Promise<void>((resolve) => clock.after(LOGIN_MS, resolve));
        if ((options?.timeoutMs ?? Infinity) < LOGIN_MS) throw new Error("timeout");
        return await connect(options);
      };
    });
    await s.clock.advance(5_000);
    expect(s.servers.a).toMatchObject(IN_FORCE);
  });

  test("and then there is no further check and no warning", async () => {
    const s = await failoverStage(RARELY);
    const asked = questions(s, s.a);
    await s.clock.advance(60_000);
    expect(asked).toEqual([]);
    expect(told(s, "failover").filter((one) => one.includes("failed"))).toEqual([]);
  });
});
