import { describe, expect, test } from "vitest";
import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { type VirtualClock, virtualRuntime } from "../../support/virtual.ts";
import { server } from "../../support/stage/mod.ts";

/** Name, line, TLS and login, far away. A scripted connect heeds no timeout: past its half second of grace too. */
const CONNECT_MS = 2_000;

/** One that connects slowly and answers at once. */
function far(clock: VirtualClock, role: "primary" | "replica" = "primary"): ScriptedConnector {
  const connector = server(clock, role);
  connector.pass = () => new Promise((resolve) => clock.after(CONNECT_MS, resolve));
  return connector;
}

function health(db: Holdfast, id: string): string | undefined {
  return db.stats().endpoints.find((one) => one.id === id)?.health;
}

describe("an endpoint whose connects take longer than the probe timeout", () => {
  test("stays in service with a query a minute and default options", async () => {
    const runtime = virtualRuntime(7);
    const db = createHoldfastOn(runtime, {
      endpoints: [{ id: "a", role: "primary", connector: far(runtime.clock) }],
    });
    const fell: string[] = [];
    db.on("health", ({ to }) => fell.push(to));
    for (let minute = 0; minute < 10; minute++) {
      await runtime.clock.runUntil(db.query("select 1"));
      await runtime.clock.advance(60_000);
    }
    expect(fell).toEqual([]);
  });

  test("has its role discovered for the first call when no role is declared", async () => {
    const runtime = virtualRuntime(7);
    const { clock } = runtime;
    const db = createHoldfastOn(runtime, {
      endpoints: [
        { id: "a", connector: far(clock, "replica") },
        { id: "b", connector: far(clock) },
      ],
    });
    expect((await clock.runUntil(db.execute("insert into t values (1)"))).servedBy).toBe("b");
  });

  test("has its role discovered with request-scoped I/O", async () => {
    using place = new RequestPlatform();
    const { clock } = place;
    const db = createHoldfastOn(place.runtime, {
      endpoints: [
        { id: "a", connector: place.bound(far(clock, "replica")) },
        { id: "b", connector: place.bound(far(clock)) },
      ],
    });
    const started = Array.from({ length: 3 }, () => {
      return place.request((ctx) => db.session({ ctx }).execute("insert into t values (1)"));
    });
    const answers = await clock.runUntil(Promise.all(started.map(({ answer }) => answer)));
    expect(answers.map(({ servedBy }) => servedBy)).toEqual(["b", "b", "b"]);
  });
});

describe("a frozen endpoint", () => {
  /** When it was found down after it froze. */
  async function downAfterMs(isCold: boolean): Promise<number> {
    const runtime = virtualRuntime(7);
    const { clock } = runtime;
    const a = server(clock, "primary");
    const db = createHoldfastOn(runtime, {
      endpoints: [
        { id: "a", role: "primary", connector: a },
        { id: "b", role: "replica", connector: server(clock, "replica") },
      ],
      probe: { intervalMs: 1_000 },
    });
    if (!isCold) {
      await clock.runUntil(db.execute("insert into t values (1)"));
      // The first look is over too.
      await clock.advance(20);
    }
    a.condition = "silent";
    const frozenAt = clock.now();
    if (isCold) await clock.runUntil(db.query("select 1", [], { readPreference: "secondary" }));
    while (health(db, "a") !== "down") await clock.advance(50);
    return clock.now() - frozenAt;
  }

  test("is marked as down within 5 s if it was connected before", async () => {
    expect(await downAfterMs(false)).toBeLessThan(5_000);
  });

  test("is marked as down after full connect timeouts if it was never connected", async () => {
    const afterMs = await downAfterMs(true);
    expect(afterMs).toBeGreaterThan(15_000);
    expect(afterMs).toBeLessThan(17_000);
  });
});

test("an endpoint whose connects became slow while it was down comes back", async () => {
  const runtime = virtualRuntime(7);
  const { clock } = runtime;
  const a = server(clock, "primary");
  const db = createHoldfastOn(runtime, {
    endpoints: [{ id: "a", role: "primary", connector: a }],
    probe: { intervalMs: 1_000 },
  });
  await clock.runUntil(db.execute("insert into t values (1)"));
  a.die();
  while (health(db, "a") !== "down") await clock.advance(50);
  a.revive();
  // By way of another region, say. Longer than a look gives an endpoint that used to connect at once.
  a.pass = () => new Promise((resolve) => clock.after(CONNECT_MS, resolve));
  await clock.advance(120_000);
  expect(health(db, "a")).toBe("alive");
});
