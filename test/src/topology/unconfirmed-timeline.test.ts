/** A process that starts after a failover, with a role that sees only the control file's timeline. */

import { expect, test, vi } from "vitest";
import type { RoleReport } from "../../../src/model/role-report.ts";
import { stage } from "../../support/stage/mod.ts";

const FORK = 5_000;
const IDLE = 9_000;
type Told = (now: number) => Partial<RoleReport>;

const busy = (now: number): number => IDLE + 100 * now;
const idlePrimary: Told = () => ({ position: IDLE });
const busyPrimary: Told = (now) => ({ position: busy(now) });
const at = (receivedPosition: number): Told => () => ({ receivedPosition });
const lagging = (ms: number): Told => (now) => ({
  receivedPosition: busy(now) - 10 * ms,
  replicatedAt: now - ms,
});

/** "a" is the primary of timeline 2, "b" keeps pace with it, and "c" is the replica in question. */
async function started(primary: Told, replica: Told, first: "a" | "c" = "a", intervalMs = 0) {
  const s = stage({ readPreference: "secondaryPreferred", probe: { intervalMs } });
  const start = s.clock.now();
  const now = (): number => s.clock.now() - start;
  const told = { primary, replica };
  const standby = { role: "replica", replayedTimeline: 1, receiving: true } as const;
  vi.spyOn(s.a, "report").mockImplementation(() => ({
    role: "primary",
    generation: 2,
    followers: 2,
    forkedAt: FORK,
    reportedAt: now(),
    ...told.primary(now()),
  }));
  vi.spyOn(s.b, "report")
    .mockImplementation(() => ({
      ...standby,
      receivedPosition: told.primary(now()).position ?? 0,
    }));
  const asked = vi.spyOn(s.c, "report")
    .mockImplementation(() => ({ ...standby, ...told.replica(now()) }));
  s[first === "a" ? "c" : "a"].latencyMs = 3;
  const discover = async (): Promise<void> => {
    await Promise.all([s.db.discover(), s.clock.advance(30)]);
  };
  await discover();
  const roleOfC = (): unknown => s.db.stats().endpoints[2]?.role;
  const states = (): string[] => s.events.flatMap((e) => e.type === "returned" ? [e.state] : []);
  return { ...s, told, asked, discover, roleOfC, states };
}

for (const first of ["a", "c"] as const) {
  test.each<[string, Told, Told]>([
    ["of an idle primary", idlePrimary, at(IDLE)],
    ["of a busy primary", busyPrimary, lagging(0)],
    ["that lags", busyPrimary, lagging(300)],
    [
      "among others behind a balancer",
      busyPrimary,
      (now) => ({ ...lagging(now % 2 * 40)(now), server: `${now % 2}` }),
    ],
  ])(
    `a replica %s is never marked as outdated if "${first}" responds first`,
    async (_, primary, replica) => {
      const { clock, events, asked, roleOfC } = await started(primary, replica, first);
      await clock.advance(3_000);
      expect(roleOfC()).toBe("replica");
      expect(events.filter((e) => e.type === "role" && e.to === "outdated")).toEqual([]);
      asked.mockClear();
      await clock.advance(3_000);
      expect(asked).not.toHaveBeenCalled();
    },
  );

  test.each<[string, number, Told, Told]>([
    ["stays at the fork", 0, idlePrimary, at(FORK)],
    ["has no WAL receiver", 0, idlePrimary, () => ({ receivedPosition: 7_000, receiving: false })],
    ["has a primary without followers", 0, () => ({ position: IDLE, followers: 0 }), at(IDLE)],
    ["is far behind", 0, () => ({ position: 1e8 }), at(7_000)],
    [
      "has later commits at an earlier position",
      0,
      idlePrimary,
      (now) => ({ receivedPosition: 7_000 + now, replicatedAt: now }),
    ],
    ["is stuck behind the primary", 150, busyPrimary, at(7_000)],
    ["is ahead of the primary", 150, idlePrimary, at(IDLE + 800)],
    ["follows a busier primary", 150, idlePrimary, (now) => at(busy(now + 1))(now)],
  ])(
    `a replica that %s is outdated after %i ms if "${first}" responds first`,
    async (_, ms, a, c) => {
      const { clock, roleOfC } = await started(a, c, first);
      await clock.advance(ms);
      expect(roleOfC()).toBe("outdated");
    },
  );
}

test.each([["proven", 0], ["unconfirmed", 300]])(
  "a replica whose timeline is %s stays in service when the primary dies",
  async (_, lagMs) => {
    const { a, clock, told, discover, roleOfC, states } = await started(
      busyPrimary,
      lagging(lagMs),
    );
    await clock.advance(150);
    a.die();
    told.replica = () => ({ receivedPosition: busy(100), receiving: false });
    for (let i = 0; i < 10; i++) await clock.advance(1_000).then(discover);
    expect([roleOfC(), states()]).toEqual(["replica", []]);
  },
);

test("discover() ends only when the primary was asked again after an outdated replica", async () => {
  const { a, c, db, clock, roleOfC } = await started(busyPrimary, at(7_000));
  await clock.advance(1_000);
  expect(roleOfC()).toBe("outdated");
  [a.latencyMs, c.latencyMs] = [20, 50];
  const since = clock.now();
  await clock.runUntil(db.discover());
  expect(clock.now() - since).toBeGreaterThanOrEqual(70);
});

test("a replica with an unconfirmed timeline becomes outdated at a failover", async () => {
  const { told, discover, roleOfC } = await started(busyPrimary, lagging(300));
  told.primary = (now) => ({ ...busyPrimary(now), generation: 3 });
  await discover();
  expect(roleOfC()).toBe("outdated");
});

test.each<[string, boolean, Told]>([
  ["is stuck beyond the fork", true, at(7_000)],
  ["was started beyond the fork", true, () => ({ receivedPosition: 0, replayedPosition: 7_000 })],
  ["stays at the fork", false, at(FORK)],
  ["reports the old timeline at the fork", false, () => ({ receivedPosition: FORK, timeline: 1 })],
  ["catches up", false, (now) => ({ receivedPosition: FORK - 100 + now })],
])("a replica that %s is reported as diverged: %s", async (_, isDiverged, replica) => {
  const { clock, discover, states } = await started(busyPrimary, replica);
  for (let i = 0; i < 10; i++) await clock.advance(1_000).then(discover);
  expect(states()).toEqual(isDiverged ? ["following", "diverged"] : ["following"]);
});

test("no replica is reported as diverged while there is no primary", async () => {
  const { a, clock, discover, states } = await started(() => ({ position: 1e8 }), at(7_000));
  a.die();
  for (let i = 0; i < 10; i++) await clock.advance(1_000).then(discover);
  expect(states()).toEqual(["following"]);
});

test.each([4_000, 6_500, 9_000])(
  "a balancer whose servers follow the new primary %i ms late is back within two seconds",
  async (lateMs) => {
    const { clock, told, discover, roleOfC, states } = await started(
      idlePrimary,
      at(IDLE),
      "a",
      10_000,
    );
    let turn = 0;
    const behindBalancer = (receivedPosition: number, receiving: boolean): Told => () => ({
      receivedPosition,
      receiving,
      server: `${turn++ % 2}`,
    });
    told.primary = (now) => ({ generation: 3, forkedAt: IDLE, position: busy(now) });
    told.replica = behindBalancer(IDLE, false);
    await discover();
    await clock.advance(lateMs);
    expect(roleOfC()).toBe("outdated");
    told.replica = (now) => behindBalancer(busy(now), true)(now);
    await clock.advance(2_000);
    expect(roleOfC()).toBe("replica");
    expect(states()).not.toContain("diverged");
  },
);
