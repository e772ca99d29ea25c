/** One address that leads to a replica for a while: Aurora's cluster endpoint, a virtual IP, a name in the DNS. */

import { expect, test } from "vitest";
import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import type { HoldfastEvent } from "../../../src/model/event.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { errorOf, server, soloStage, told } from "../../support/stage/mod.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { INSERT, written } from "../../support/stage/waiting.ts";

interface Address extends ReturnType<typeof soloStage> {
  readonly replica: ScriptedConnector;
  /** New connections lead there from now on. Those that are open stay where they are. */
  lead(to: "primary" | "replica"): void;
}

async function address(options: Parameters<typeof soloStage>[0] = {}): Promise<Address> {
  const s = soloStage(options);
  const replica = server(s.clock, "replica");
  const connects = { primary: s.a.connect.bind(s.a), replica: replica.connect.bind(replica) };
  let target: keyof typeof connects = "primary";
  s.a.connect = (options) => connects[target](options);
  await s.clock.runUntil(s.db.query(INSERT));
  return { ...s, replica, lead: (to) => void (target = to) };
}

test("writes wait while the address points to a replica, and resume when it points back", async () => {
  const s = await address();
  s.lead("replica");
  s.a.cut();
  const calls = Array.from({ length: 5 }, () => s.db.query(INSERT));
  await s.clock.advance(2_000);
  expect(s.db.stats().buffer).toMatchObject({ waiting: 5 });
  s.lead("primary");
  const backAt = s.clock.now();
  await s.clock.runUntil(Promise.all(calls));
  expect(s.clock.now() - backAt).toBeLessThan(500);
  expect(written(s.a)).toBe(6);
  expect(written(s.replica)).toBe(0);
});

test("the address's return to the primary is detected while replica connections are in use", async () => {
  const s = await address({ probe: { intervalMs: 10_000 } });
  s.lead("replica");
  s.a.cut();
  const isOver = s.clock.now() + 120_000;
  const reading = (async () => {
    while (s.clock.now() < isOver) {
      await s.db.query("select 1", [], { readPreference: "primaryPreferred" });
      await new Promise<void>((go) => s.clock.after(50, go));
    }
  })();
  await errorOf(s, s.db.query(INSERT, [], { timeoutMs: 60_000 }));
  await s.clock.advance(60_000);
  s.lead("primary");
  await s.clock.advance(1_200);
  expect((await s.clock.runUntil(s.db.query(INSERT), 50)).servedBy).toBe("a");
  await s.clock.runUntil(reading);
});

test("writes resume when the address points back, although an earlier connect still hangs", async () => {
  const s = await address();
  Object.assign(s.replica, { condition: "silent" });
  s.a.die();
  const write = s.db.query(INSERT);
  await s.clock.advance(150);
  s.lead("replica");
  await s.clock.advance(200);
  s.a.revive();
  s.lead("primary");
  const backAt = s.clock.now();
  await s.clock.runUntil(write);
  expect(s.clock.now() - backAt).toBeLessThan(400);
});

test("if the address stays on a replica, a waiting write fails and later writes fail fast", async () => {
  const s = await address();
  s.lead("replica");
  s.a.cut();
  expect(await errorOf(s, s.db.query(INSERT))).toMatchObject({
    code: "NO_PRIMARY",
    executed: "no",
  });
  await s.clock.advance(60_000);
  const beganAt = s.clock.now();
  expect(await errorOf(s, s.db.query(INSERT))).toMatchObject({
    code: "NO_ENDPOINT",
    executed: "no",
  });
  expect(s.clock.now() - beganAt).toBeLessThan(100);
});

test("a write fails fast if the address has always pointed to a replica", async () => {
  const s = soloStage();
  s.a.role = "replica";
  expect(await errorOf(s, s.db.query(INSERT))).toMatchObject({ code: "NO_ENDPOINT" });
  expect(s.clock.now()).toBeLessThan(500);
});

/** Nothing is declared, and the address moves while the first health check is under way. */
async function unchecked(): Promise<Address> {
  const s = undeclared("primary");
  const replica = server(s.clock, "replica");
  const connects = { primary: s.a.connect.bind(s.a), replica: replica.connect.bind(replica) };
  let target: keyof typeof connects = "primary";
  let isMoved = false;
  s.a.connect = async (options) => {
    const connection = await connects[target](options);
    const inspect = connection.inspect.bind(connection);
    connection.inspect = () => {
      if (!isMoved) connection.deaf = true;
      return inspect();
    };
    return connection;
  };
  await s.clock.runUntil(s.db.query(INSERT));
  expect(told(s, "role")).toEqual([]);
  const lead = (to: keyof typeof connects): void => {
    isMoved = true;
    target = to;
  };
  return { ...s, replica, lead };
}

/** One endpoint of which nothing is said. */
function undeclared(role: "primary" | "replica"): ReturnType<typeof soloStage> {
  const runtime = virtualRuntime(7);
  const { clock } = runtime;
  const a = server(clock, role);
  const events: HoldfastEvent[] = [];
  const db = createHoldfastOn(runtime, {
    endpoints: [{ id: "a", connector: a }],
    probe: { intervalMs: 0 },
    observer: (event) => events.push(event),
  });
  return { db, clock, a, events };
}

test("writes wait and resume if the address moves before the first health check ends", async () => {
  const s = await unchecked();
  s.lead("replica");
  s.a.cut();
  const calls = Promise.all(Array.from({ length: 5 }, () => s.db.query(INSERT)));
  await s.clock.advance(2_000);
  expect(told(s, "role")).toEqual(["a unknown replica"]);
  expect(s.db.stats().buffer).toMatchObject({ waiting: 5 });
  s.lead("primary");
  const backAt = s.clock.now();
  await s.clock.runUntil(calls);
  expect(s.clock.now() - backAt).toBeLessThan(1_000);
  expect(written(s.a)).toBe(6);
  expect(written(s.replica)).toBe(0);
});

test("a write fails fast if the only endpoint is a replica without a declared role", async () => {
  const s = undeclared("replica");
  expect(await errorOf(s, s.db.query(INSERT))).toMatchObject({ code: "NO_ENDPOINT" });
  expect(s.clock.now()).toBeLessThan(500);
});
