import { expect, test, vi } from "vitest";
import { stage } from "../../support/stage/mod.ts";

/** A process without a health monitor that starts after a failover: "b" is about to follow, "c" has diverged. */
function started() {
  const s = stage({ readPreference: "secondaryPreferred" });
  const standby = { role: "replica", replayedTimeline: 1, receiving: true } as const;
  vi.spyOn(s.a, "report")
    .mockReturnValue({
      role: "primary",
      generation: 2,
      position: 900,
      forkedAt: 500,
      followers: 2,
    });
  const late = vi.spyOn(s.b, "report").mockReturnValue({ ...standby, receivedPosition: 500 });
  const follow = (): unknown => late.mockReturnValue({ ...standby, receivedPosition: 900 });
  const diverged = vi.spyOn(s.c, "report").mockReturnValue({ ...standby, receivedPosition: 700 });
  const roles = (): string[] => s.db.stats().endpoints.map(({ role }) => role);
  const during = async (ms: number, work: Promise<unknown>): Promise<void> => {
    await s.clock.advance(ms);
    await work;
  };
  return { ...s, follow, diverged, roles, during };
}

test("without a monitor, reads restore a caught-up replica and rarely check a diverged replica", async () => {
  const { db, follow, diverged, events, roles, during } = started();
  await during(300, db.discover());
  expect(roles()).toEqual(["primary", "outdated", "outdated"]);
  follow();
  for (let i = 0; i < 120; i++) await during(50, db.query("select 1"));
  expect(roles()).toEqual(["primary", "replica", "outdated"]);
  diverged.mockClear();
  for (let i = 0; i < 200; i++) await during(50, db.query("select 1"));
  expect(diverged.mock.calls.length).toBeLessThanOrEqual(2);
  expect(events.findLast(({ type }) => type === "returned"))
    .toMatchObject({ endpoint: "c", state: "diverged" });
});

test("reads for the primary trigger no health check of a replica", async () => {
  const { db, diverged, during } = started();
  await during(50, db.discover());
  diverged.mockClear();
  await during(50, db.query("select 1", [], { readPreference: "primary" }));
  expect(diverged).not.toHaveBeenCalled();
});
