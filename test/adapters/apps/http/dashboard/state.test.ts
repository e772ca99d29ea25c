import { describe, expect, test } from "vitest";
import {
  applyFrame,
  type DashboardState,
  INITIAL_STATE,
  renewed,
} from "../../../../../dashboard/feed/state.ts";
import { summarise } from "../../../../../dashboard/text/summary.ts";
import { scripted } from "../../../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast, type HoldfastEvent, type Stats } from "../../../../../mod.ts";

/** A real holdfast's numbers, after a first call. */
async function someStats(isolated: readonly string[] = []): Promise<Stats> {
  await using db = createHoldfast({
    endpoints: [
      { id: "a", role: "primary", connector: scripted({ role: "primary" }) },
      { id: "b", role: "replica", connector: scripted({ role: "replica" }) },
    ],
  });
  await db.query("select 1");
  for (const id of isolated) db.isolate(id);
  return db.stats();
}

function after(
  events: readonly HoldfastEvent[],
  state: DashboardState = INITIAL_STATE,
): DashboardState {
  return events.reduce(
    (previous, event) =>
      applyFrame(previous, {
        id: undefined,
        data: JSON.stringify({ at: event.at, event }),
      }, event.at),
    state,
  );
}

const visibleTexts = ({ entries }: DashboardState): string[] =>
  entries.filter(({ isDetail }) => !isDetail).map(({ endpoint = "", text }) =>
    `${endpoint} ${text}`.trim()
  );

describe("the event log", () => {
  test("does not show an outdated server's first answers as its recovery", () => {
    const role = { type: "role", endpoint: "a", because: "its timeline is over", at: 1 } as const;
    const up = {
      type: "health",
      endpoint: "a",
      from: "down",
      to: "alive",
      because: "",
      at: 2,
    } as const;
    const outdated = after([{ ...role, from: "primary", to: "outdated" }, up]);
    expect(visibleTexts(outdated)).toEqual([expect.stringContaining("outdated")]);
    const rejoined = after([{ ...role, from: "outdated", to: "replica" }, up], outdated);
    expect(visibleTexts(rejoined)[0]).toBe("a is up again");
  });

  test.each([
    [{ admitted: 2 }, "ok", "2 waiting calls can try again"],
    [{ expired: 1 }, "warning", "1 call failed while waiting"],
    [
      { refused: 3, admitted: 1 },
      "warning",
      "3 calls failed because the queue was full; 1 waiting call can try again",
    ],
  ])("tells what became of waiting calls: %o", (counts, tone, text) => {
    const none = { admitted: 0, refused: 0, expired: 0, elapsedMs: 40_000, at: 0 };
    const { entries } = after([{
      type: "buffer",
      phase: "ended",
      found: true,
      ...none,
      ...counts,
    }]);
    expect(entries).toMatchObject([{ tone, text: `A primary answers after 40 s; ${text}` }]);
  });

  test("shows the three events of one outage as one entry with the reason", () => {
    const state = after([
      {
        type: "circuit",
        endpoint: "a",
        from: "closed",
        to: "open",
        because: "disconnected",
        at: 1,
      },
      {
        type: "health",
        endpoint: "a",
        from: "alive",
        to: "suspect",
        because: "a probe failed",
        at: 2,
      },
      { type: "health", endpoint: "a", from: "suspect", to: "down", because: "3 failures", at: 3 },
    ]);
    expect(visibleTexts(state)).toEqual(["a is down: 3 failures"]);
    expect(state.entries).toHaveLength(3);
  });

  test("merges repeated failures into one entry with a count", () => {
    const failed = { type: "failed", code: "NO_PRIMARY", attempts: 1 } as const;
    const { entries } = after([{ ...failed, at: 1 }, { ...failed, at: 2 }, { ...failed, at: 3 }]);
    expect(entries).toMatchObject([{ text: "Call failed: NO_PRIMARY", times: 3, at: 3 }]);
  });

  test("stays when the stream is renewed, and does not repeat what a new isolate finds", () => {
    const down = {
      type: "health",
      endpoint: "a",
      from: "alive",
      to: "down",
      because: "x",
    } as const;
    const state = after([{ ...down, at: 1_000 }], renewed(after([{ ...down, at: 0 }])));
    expect(state.entries).toMatchObject([{ text: "is down: x", at: 0 }]);
    expect(after([{ ...down, at: 60_000 }], state).entries, "a later outage").toHaveLength(2);
  });

  test("leaves the advice for a repair to the server's row", () => {
    const returned = {
      type: "returned",
      endpoint: "a",
      because: "It is … Stop it",
      at: 0,
    } as const;
    expect(visibleTexts(after([{ ...returned, state: "stillPrimary" }])))
      .toEqual(["a still runs as a primary, and gets no calls"]);
  });

  test("keeps 200 entries of 1,000 events", () => {
    const role = { type: "role", endpoint: "a", from: "replica", to: "primary" } as const;
    const many = Array.from({ length: 1_000 }, (_, at) => ({ ...role, at: at * 60_000 }));
    expect(after(many).entries).toHaveLength(200);
  });
});

describe("the headline", () => {
  test("reports a healthy cluster, an isolated replica and an unavailable primary", async () => {
    expect(summarise(await someStats(), undefined)).toMatchObject({
      text: "All endpoints are healthy",
      impact: "Writes go to a; b can serve reads.",
    });
    expect(summarise(await someStats(["b"]), undefined)).toMatchObject({
      tone: "manual",
      text: "b is isolated",
      impact: "Writes go to a; no replica serves reads.",
    });
    expect(summarise(await someStats(["a"]), undefined)).toMatchObject({
      tone: "down",
      text: "The primary, a, is isolated",
      impact: "Writes are stopped; b can serve reads.",
    });
  });

  test("warns of a firing alert even if all endpoints are healthy", async () => {
    const stats = await someStats();
    const alarmed = { ...stats, alerts: { ...stats.alerts, firing: ["lowScore"] } };
    expect(summarise(alarmed, undefined)).toMatchObject({
      tone: "warning",
      text: "All endpoints are healthy, but an alert is firing",
      impact: "Writes go to a; b can serve reads.",
    });
  });

  test("shows a failover while it runs, and ignores maintenance steps outside a failover", async () => {
    const stats = await someStats();
    const step = { type: "failover", from: "a", promoted: true } as const;
    const upkeep = after([{ ...step, phase: "step", step: "add b", at: 1 }]);
    expect(upkeep.failover).toBeUndefined();
    const begun = after([
      { ...step, phase: "started", at: 2 },
      { ...step, phase: "step", step: "promote b", to: "b", at: 3 },
    ], upkeep);
    expect(summarise(stats, begun.failover).text).toBe("Failing over from a to b");
    const done = after([{ ...step, to: "b", phase: "done", at: 4 }], begun);
    expect(summarise(stats, done.failover).text).toBe("All endpoints are healthy");
  });
});
