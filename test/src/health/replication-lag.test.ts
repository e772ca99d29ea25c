import { describe, expect, test } from "vitest";
import { stage, type StageOptions } from "../../support/stage/mod.ts";
import { type Fault, replicate } from "../../support/stage/replication.ts";
import { read, sharedStage } from "../../support/stage/shared.ts";
import { readFor, statsOf } from "../../support/stage/watch.ts";

/** Servers as an ordinary role sees them, at default intervals. Another process writes. */
function cluster(options: StageOptions = {}, lives = true, transitMs = 0, applyDelayMs = 0) {
  const s = stage(
    { probe: {}, balance: "roundRobin", readPreference: "secondaryPreferred", ...options },
    { background: lives, persistentIO: lives },
  );
  return {
    ...s,
    ...replicate(s, transitMs, applyDelayMs),
    servers: async (ms: number) => [...new Set(await readFor(s, ms, 250))].toSorted(),
  };
}

const LIMITED = { readPreference: { mode: "secondaryPreferred", maxLagMs: 1_000 } } as const;

describe.each<Fault>(["stalled", "disconnected", "paused"])("a replica that is %s", (fault) => {
  test.each([true, false])("obeys maxLagMs (long-lived: %s)", async (lives) => {
    const s = cluster(LIMITED, lives);
    expect(await s.servers(2_000)).toEqual(["b", "c"]);
    s.stop(s.b, fault);
    s.write();
    await s.servers(11_000);
    expect(await s.servers(30_000)).toEqual(["c"]);
    expect(statsOf(s, "b").lagMs).toBeGreaterThan(30_000);
    expect(statsOf(s, "b").lagMs).toBeLessThan(44_000);
  });

  test.each([true, false])("gets no first read with maxLagMs (long-lived: %s)", async (lives) => {
    const s = cluster(LIMITED, lives);
    for (const replica of [s.b, s.c]) s.stop(replica, fault);
    s.write();
    await s.clock.advance(5_000);
    expect(await s.servers(1_000)).toEqual(["a"]);
    expect(statsOf(s, "b").health).toBe("alive");
  });

  test("raises an alert and yields by default, until it replicates again", async () => {
    const s = cluster();
    await s.servers(2_000);
    s.stop(s.b, fault);
    s.write();
    await s.servers(17_000);
    expect(await s.servers(15_000)).toEqual(["c"]);
    expect(s.db.stats().alerts.firing).toEqual(["replicationStopped"]);
    s.faults.clear();
    expect(await s.servers(30_000)).toEqual(["b", "c"]);
    expect(s.db.stats().alerts.firing).toEqual([]);
  });

  test("is noticed by an idle client, and gets no read while the primary may return", async () => {
    const s = cluster({ alerts: { deliver: () => {} } });
    await s.servers(1_000);
    await s.clock.advance(100_000);
    s.stop(s.b, fault);
    s.write();
    await s.clock.advance(45_000);
    expect(s.db.stats().alerts.firing).toEqual(["replicationStopped"]);
    s.c.die();
    expect(await s.servers(5_000)).toEqual(["a"]);
    s.a.die();
    const waiting = s.db.query("select 1");
    await s.clock.advance(5_000);
    s.a.revive();
    expect((await s.clock.runUntil(waiting)).servedBy).toBe("a");
  });

  test.each(
    [
      ["secondaryPreferred", ["a"]],
      ["nearest", ["a"]],
      ["secondary", ["b", "c"]],
    ] as const,
  )("like all others leaves the reads of %s to %j", async (readPreference, servers) => {
    const s = cluster({ readPreference });
    for (const replica of [s.b, s.c]) s.stop(replica, fault);
    s.write();
    await s.servers(18_000);
    expect(await s.servers(5_000)).toEqual(servers);
  });

  test("has no lag while the primary is idle", async () => {
    const s = cluster(LIMITED);
    s.stop(s.b, fault);
    expect(await s.servers(60_000)).toEqual(["b", "c"]);
    expect(statsOf(s, "b").lagMs).toBe(0);
  });
});

test("the first write for an hour is no lag while it is in transit", async () => {
  const s = cluster(LIMITED, true, 150);
  s.write();
  expect(await s.servers(2_000)).toEqual(["b", "c"]);
});

test("lag does not grow while the primary is dead", async () => {
  const s = cluster(LIMITED);
  await s.servers(2_000);
  s.a.die();
  expect(await s.servers(120_000)).toEqual(["b", "c"]);
  expect(statsOf(s, "b")).toMatchObject({ lagMs: 0, score: 100 });
});

test("a stopped replica still yields after the primary has died", async () => {
  const s = cluster();
  s.stop(s.b, "stalled");
  s.write();
  await s.servers(20_000);
  s.a.die();
  expect(await s.servers(60_000)).toEqual(["c"]);
});

test.each([
  { what: "a steady lag", lagMs: 4_000, applyDelayMs: 0, everyMs: 1_000 },
  { what: "lag after a pause in the writes", lagMs: 4_000, applyDelayMs: 0, everyMs: 23_000 },
  { what: "an intended delay", lagMs: 40_000, applyDelayMs: 40_000, everyMs: 55_000 },
])("$what is no stop", async ({ lagMs, applyDelayMs, everyMs }) => {
  const s = cluster({}, true, lagMs, applyDelayMs);
  for (let ms = 0; ms < 120_000; ms += 1_000) {
    if (ms % everyMs === 0) s.write();
    expect(await s.servers(1_000)).not.toContain("a");
    expect(statsOf(s, "b").replicationStopped).toBeUndefined();
  }
});

test("a delayed replica has stopped once its changes are overdue", async () => {
  const s = cluster({}, true, 20_000, 20_000);
  s.stop(s.b, "paused");
  s.write();
  await s.servers(50_000);
  expect(await s.servers(5_000)).toEqual(["c"]);
});

test.each([
  ["avoids a replica that has stopped", { lagMs: 6_000, stoppedForMs: 0 }, ["c", "c"]],
  ["uses a replica that only lags", { lagMs: 60_000 }, ["b", "c"]],
])("by its store, a new client %s", async (_, lag, servers) => {
  const s = sharedStage();
  s.store.hear("other", { id: "b", lag: { ...lag, agoMs: 0 } });
  const db = s.isolate();
  expect([await read(s, db), await read(s, db)].toSorted()).toEqual(servers);
});

test("lag grows while the primary is cut off, since others may write there", async () => {
  const s = cluster();
  await s.servers(2_000);
  s.a.condition = "silent";
  await s.servers(60_000);
  expect(statsOf(s, "b").lagMs).toBeGreaterThan(45_000);
});
