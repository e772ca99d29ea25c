import { describe, expect, test } from "vitest";
import { FENCED } from "../../../src/model/server-view.ts";
import { failoverStage } from "../../support/stage/failover.ts";
import { INSERT } from "../../support/stage/replicated.ts";
import { caught, errorOf, failure, told } from "../../support/stage/mod.ts";
import { describeStep } from "../../../src/failover/describe-step.ts";

describe("a manual failover", () => {
  test("from a live primary pauses writes and fails none", async () => {
    const s = await failoverStage();
    const switching = s.db.failover("a", "c");
    const writes: Promise<unknown>[] = [];
    for (let n = 0; n < 100; n++) {
      writes.push(s.db.query(INSERT));
      await s.clock.advance(1);
    }
    const report = await s.clock.runUntil(switching);
    expect(report).toMatchObject({
      from: "a",
      to: "c",
      promoted: true,
      generation: 2,
      synchronous: 1,
    });
    expect(report.steps?.slice(0, 3)).toEqual([
      describeStep({ do: "lock", ids: ["a", "b", "c"] }),
      "let a begin no more writes",
      describeStep({ do: "fence", ids: ["b", "c"] }),
    ]);
    await s.clock.runUntil(Promise.all(writes));
    expect(s.db.stats().primary).toBe("c");
    // Nobody was asked to restart it: what is to be done is said.
    expect(told(s, "failover").some((words) => words.includes("pg_rewind"))).toBe(true);
  });

  test("lets an open transaction on the old primary finish", async () => {
    const s = await failoverStage();
    let goOn = (): void => {};
    const transaction = s.db.transaction(async (tx) => {
      await tx.query(INSERT);
      await new Promise<void>((resolve) => {
        goOn = resolve;
      });
      await tx.query(INSERT);
    });
    await s.clock.advance(20);
    s.servers.a.writers = 1;
    const switching = s.db.failover("a", "c");
    await s.clock.advance(500);
    expect(s.db.stats().primary).toBe("a");
    goOn();
    await s.clock.runUntil(transaction);
    s.servers.a.writers = 0;
    await s.clock.runUntil(switching);
    expect(s.db.stats().primary).toBe("c");
  });

  test("is rolled back if a transaction does not end in time", async () => {
    const s = await failoverStage();
    s.servers.a.writers = 1;
    const error = await errorOf(s, s.db.failover("a", "c", { timeoutMs: 2_000 }));
    expect(error).toMatchObject({ code: "FAILOVER" });
    expect(s.servers.a.refusesWrites).toBe(false);
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("a");
  });

  test("that was abandoned is rolled back by reconciliation", async () => {
    const s = await failoverStage();
    s.servers.a.refusesWrites = true;
    await s.clock.advance(60_000);
    expect(s.servers.a.refusesWrites).toBe(false);
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("a");
  });

  test("from a dead primary promotes the requested replica", async () => {
    const s = await failoverStage({ recovery: { synchronous: 1 } });
    s.a.die();
    const report = await s.clock.runUntil(s.db.failover("a", "c"));
    expect(report.steps).toContain("promote c");
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("c");
  });

  test("calls the demote hook and reports its error in an event", async () => {
    const asked: string[] = [];
    const s = await failoverStage({
      recovery: {
        synchronous: 1,
        demote: (from, { to, epoch }) => {
          asked.push(`${from} of ${to}, ${epoch}`);
          return Promise.reject(new Error("no such machine"));
        },
      },
    });
    await s.clock.runUntil(s.db.failover("a", "b"));
    expect(asked).toEqual(["a of b, 2"]);
    expect(told(s, "failover").some((words) => words.includes("no such machine"))).toBe(true);
  });

  test("fails before any change and names the missing privilege", async () => {
    const s = await failoverStage({ recovery: {} });
    s.servers.c.refusal = failure({
      origin: "server",
      code: "42501",
      message: "permission denied for function pg_promote",
      connection: "usable",
    });
    const error = await errorOf(s, s.db.failover("a", "c"));
    expect(error.message).toMatch(/"c" cannot take part .* permission denied for function/);
    expect(s.servers.b.asked).toEqual([]);
  });

  test("only reassigns the roles if the target is not promotable", async () => {
    const s = await failoverStage({ recovery: {}, declared: { b: { promotable: false } } });
    const report = await s.clock.runUntil(s.db.failover("a", "b"));
    expect(report).toMatchObject({ to: "b", promoted: false });
    expect(s.servers.b.asked).toEqual([]);
  });

  test("failback() without an earlier failover rejects with USAGE", async () => {
    const s = await failoverStage();
    expect(await caught(s.db.failback())).toMatchObject({ code: "USAGE" });
  });
});

describe("while the primary is healthy", () => {
  test("a replica that was left fenced is pointed at the primary again", async () => {
    const s = await failoverStage();
    s.servers.c.upstream = FENCED;
    await s.clock.advance(3_000);
    expect(s.servers.c.upstream).toBe("a:5432");
  });

  test("the streaming replicas become the primary's synchronous standbys", async () => {
    const s = await failoverStage();
    expect([s.servers.a.synchronous, s.servers.a.names]).toEqual([1, ["b", "c"]]);
  });

  test("a quorum larger than the number of replicas is reported", async () => {
    const s = await failoverStage({ recovery: { failover: "automatic", synchronous: 3 } });
    await s.clock.advance(10_000);
    const words = told(s, "failover").filter((one) => one.includes("failed"));
    expect(words).toEqual([expect.stringContaining("wait for 3 replicas (recovery.synchronous,")]);
  });

  test("a missing failover privilege is reported in advance", async () => {
    const s = await failoverStage();
    s.servers.b.refusal = failure({
      origin: "server",
      code: "42501",
      message: "permission denied for function pg_control_system",
      connection: "usable",
    });
    await s.clock.advance(3_000);
    const words = told(s, "failover").filter((one) => one.includes("failed"));
    expect(words).toEqual([expect.stringContaining("permission denied")]);
  });

  test("automatic failback restores the declared primary after failbackAfterMs as a replica", async () => {
    const s = await failoverStage({
      recovery: {
        failover: "automatic",
        synchronous: 1,
        failback: "automatic",
        failbackAfterMs: 5_000,
      },
    });
    s.a.die();
    await s.clock.advance(1_000);
    s.a.role = "replica";
    s.a.revive();
    s.servers.a.timeline = 2;
    s.servers.a.upstream = "b:5432";
    await s.clock.advance(5_000);
    expect(s.db.stats().primary).toBe("b");
    await s.clock.advance(10_000);
    expect(s.db.stats().primary).toBe("a");
  });
});
