import { describe, expect, test } from "vitest";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { failoverStage } from "../../support/stage/failover.ts";
import { told } from "../../support/stage/mod.ts";
import { INSERT } from "../../support/stage/replicated.ts";
import { tooManyClients } from "../../../adapters/connectors/scripted/condition.ts";

const BY_PLAN = [
  "lock b, c",
  "cut b, c off from the old primary",
  "have c follow b:5432",
  "b commits once 1 of c have it",
  "promote b",
];

describe("a primary that dies", () => {
  test("is replaced by the planned steps within 100 ms", async () => {
    const s = await failoverStage();
    s.a.die();
    const writing = s.db.query(INSERT);
    await s.clock.advance(100);
    const begun = s.steps().indexOf("lock b, c");
    expect(s.steps().slice(begun, begun + BY_PLAN.length)).toEqual(BY_PLAN);
    expect((await s.clock.runUntil(writing)).servedBy).toBe("b");
    expect(told(s, "failover")).toContain("a b done true");
    expect(s.servers.c.upstream).toBe("b:5432");
    // It comes back, takes itself for the primary, and gets nothing.
    s.a.revive();
    await s.clock.advance(60_000);
    expect(s.db.stats().primary).toBe("b");
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("b");
  });

  test("is not replaced by default", async () => {
    const s = await failoverStage({ recovery: {} });
    s.a.die();
    await s.clock.advance(120_000);
    expect(s.steps()).toEqual([]);
    expect(s.servers.b.asked).toEqual([]);
  });

  test("is replaced only after failoverAfterMs", async () => {
    const s = await failoverStage({
      recovery: { failover: "automatic", synchronous: 1, failoverAfterMs: 2_000 },
    });
    s.a.die();
    await s.clock.advance(1_500);
    s.a.revive();
    await s.clock.advance(30_000);
    expect(s.db.stats().primary).toBe("a");
    expect(s.servers.b.upstream).toBe("a:5432");
    s.a.die();
    await s.clock.advance(4_000);
    expect(s.db.stats().primary).toBe("b");
  });

  test("is not replaced until enough replicas respond to identify the most advanced", async () => {
    const s = await failoverStage();
    s.c.die();
    await s.clock.advance(5_000);
    s.a.die();
    await s.clock.advance(30_000);
    expect(s.b.role).toBe("replica");
    expect(s.db.stats().primary).toBe("a");
    // What only the other one had would be lost.
    s.c.position = 200n;
    s.c.revive();
    await s.clock.advance(20_000);
    expect(s.db.stats().primary).toBe("c");
  });

  test("is replaced by the only replica, with a warning that commits wait for a standby", async () => {
    const s = await failoverStage({ declared: { c: { role: "readOnly" } } });
    s.a.die();
    await s.clock.advance(1_000);
    expect(s.db.stats().primary).toBe("b");
    expect(told(s, "failover")).toContain(
      'a b done true commits on "b" wait until another server follows it: 1 must have each, and 0 can be reached',
    );
  });

  test("is replaced through the promote hook if one is configured", async () => {
    const asked: string[] = [];
    const s = await failoverStage({
      recovery: {
        failover: "automatic",
        synchronous: 1,
        promote: (to, { from, epoch }) => {
          asked.push(`${from} → ${to} after ${epoch}`);
          s.servers.b.timeline = 2;
          s.b.generation = 2;
          s.b.role = "primary";
          return Promise.resolve();
        },
      },
    });
    s.a.die();
    await s.clock.advance(1_000);
    expect(asked).toEqual(["a → b after 1"]);
    expect(s.servers.b.asked).not.toContain("promote");
    expect(s.db.stats().primary).toBe("b");
  });

  test("close() during the failover leaves no timer and no connection", async () => {
    const s = await failoverStage({ closeTimeoutMs: 0 });
    s.a.die();
    while (s.steps().length < 2) await s.clock.advance(1);
    await s.clock.runUntil(s.db.close());
    await s.clock.advance(5_000);
    expect(s.clock.waiting).toBe(0);
    expect([s.a.open, s.b.open, s.c.open]).toEqual([0, 0, 0]);
  });
});

describe("a primary that may be alive", () => {
  test("is replaced when it hangs and its replicas receive no WAL for a second", async () => {
    const s = await failoverStage();
    s.a.condition = "silent";
    const writing = s.db.query(INSERT, [], { timeoutMs: 20_000 }).catch(() => {});
    await s.clock.advance(1_000);
    expect(s.steps()).not.toContain("promote b");
    await s.clock.advance(2_000);
    expect(s.steps()).toContain("promote b");
    await s.clock.runUntil(writing);
  });

  test("is not replaced while its replicas still receive WAL", async () => {
    const s = await failoverStage();
    s.a.condition = "silent";
    for (let n = 0; n < 600; n++) {
      s.b.position = (s.b.position ?? 0n) + 1n;
      await s.clock.advance(50);
    }
    expect(s.steps()).not.toContain("promote b");
    expect(s.servers.b.upstream).toBe("a:5432");
    expect(told(s, "failover").some((words) => words.includes("still receives"))).toBe(true);
  });

  test("is not replaced while open connections work, even if new connects hang", async () => {
    const s = await failoverStage();
    await s.clock.runUntil(s.db.query("select 1"));
    s.a.connect = () => new Promise(() => {});
    // A look takes long, and so it is looked into.
    s.a.latencyMs = 300;
    for (let n = 0; n < 200; n++) await s.clock.runUntil(s.db.query(INSERT));
    expect(s.steps()).not.toContain("promote b");
    expect(s.servers.b.upstream).toBe("a:5432");
  });

  test("is not replaced while it refuses logins", async () => {
    const s = await failoverStage();
    for (const refusal of [undefined, tooManyClients()]) {
      s.a.condition = "refusingLogins";
      if (refusal !== undefined) s.a.loginRefusal = refusal;
      s.a.cut();
      await s.clock.advance(60_000);
    }
    expect(s.steps()).not.toContain("promote b");
    expect([s.servers.b.upstream, s.servers.c.upstream]).toEqual(["a:5432", "a:5432"]);
  });

  test("is not replaced while an operator has isolated it", async () => {
    const s = await failoverStage();
    s.db.isolate("a");
    s.a.die();
    await s.clock.advance(60_000);
    expect(s.steps()).not.toContain("promote b");
  });
});

describe("a synchronous standby that no longer exists", () => {
  test("is reported once while the cluster is healthy, and blocks a failover", async () => {
    const s = await failoverStage();
    s.servers.a.names = ["b", "c", "d"];
    await s.clock.advance(60_000);
    const said = told(s, "failover").filter((words) => words.includes("the name d"));
    expect(said).toHaveLength(1);
    s.a.die();
    await s.clock.advance(6_000);
    expect(s.b.role).toBe("replica");
    expect(told(s, "failover").some((words) => words.includes("missing: d"))).toBe(true);
  });
});

describe("concurrent failover by several processes", () => {
  test("a process waits for a held lock and continues when it is released", async () => {
    const s = await failoverStage();
    const other = await s.clock.runUntil(s.b.connect());
    s.servers.b.lockFor(other);
    s.a.die();
    await s.clock.advance(3_000);
    expect(s.b.role).toBe("replica");
    other.destroy();
    await s.clock.advance(5_000);
    expect(s.db.stats().primary).toBe("b");
  });

  test("a process that waits for a lock adopts the primary that the holder promotes", async () => {
    const s = await failoverStage();
    const other = await s.clock.runUntil(s.b.connect());
    s.servers.b.lockFor(other);
    s.a.die();
    await s.clock.advance(1_000);
    s.servers.c.timeline = 2;
    s.c.generation = 2;
    s.c.role = "primary";
    await s.clock.advance(500);
    expect(s.db.stats().primary).toBe("c");
    expect(s.steps()).not.toContain("promote b");
  });

  test("a process waits until another holder's failover lease expires", async () => {
    let now = (): number => 0;
    const store = memoryStore({ clock: { now: () => now() } });
    const s = await failoverStage({ store });
    now = () => s.clock.now();
    await store.lease({ name: "failover", holder: "another", ttlMs: 2_000 });
    s.a.die();
    await s.clock.advance(1_000);
    expect(s.b.role).toBe("replica");
    expect(s.servers.b.asked).not.toContain("fence");
    // Whoever held it has died: the lease ends by itself.
    await s.clock.advance(10_000);
    expect(s.db.stats().primary).toBe("b");
  });
});
