import { describe, expect, test } from "vitest";
import { errorOf, failure, next, soloStage, told } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

describe("broken connections and the endpoint's circuit", () => {
  test("the circuit stays closed if all connections break but the server is healthy", async () => {
    const s = soloStage();
    for (let i = 0; i < 20; i++) await s.clock.runUntil(s.db.query("select 1"));
    next(s.a, ...Array.from({ length: 8 }, () => failure()));
    const errors = Array.from({ length: 8 }, () => errorOf(s, s.db.query(INSERT)));
    const codes = (await Promise.all(errors)).map(({ code }) => code);
    expect(new Set(codes)).toEqual(new Set(["AMBIGUOUS_WRITE"]));
    await s.clock.advance(100);
    expect(s.db.stats().endpoints[0]?.circuit).toBe("closed");
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("a");
  });

  test("the circuit opens if the connections break because the server is down", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.query("select 1"));
    const errors = Array.from({ length: 8 }, () => errorOf(s, s.db.query(INSERT)));
    s.a.die();
    await Promise.all(errors);
    expect(told(s, "circuit")[0]).toMatch(/^a closed open/);
    expect(s.db.stats().endpoints[0]?.circuit).not.toBe("closed");
  });

  test("a health check restores an endpoint after a brief outage, before the cooldown ends", async () => {
    const s = soloStage({ probe: { intervalMs: 10_000 } });
    await s.clock.runUntil(s.db.query("select 1"));
    s.a.die();
    for (let i = 0; i < 3; i++) await errorOf(s, s.db.query(INSERT, [], { timeoutMs: 200 }));
    expect(s.db.stats().endpoints[0]?.circuit).toBe("open");
    s.a.revive();
    await s.clock.advance(450);
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("a");
    expect(told(s, "circuit").join("; ")).toContain("halfOpen");
  });
});
