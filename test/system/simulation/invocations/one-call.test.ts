/** Clients of one call each. `npm run simulate -- --one-call` plays more rates. */

import { describe, expect, test } from "vitest";
import { type Incident, playIncident } from "./one-call.ts";

const PACE = { everyMs: 600, spanMs: 24_000 };
const STRONG: readonly Incident[] = [
  { ...PACE, store: "object", platform: "workers" },
  { ...PACE, store: "redis", platform: "workers" },
  { ...PACE, store: "deno-kv", platform: "processes" },
];
const ALL: readonly Incident[] = [
  ...STRONG,
  { ...PACE, store: "kv", platform: "workers" },
  { ...PACE, store: "none", platform: "processes" },
];

describe("a frozen replica", () => {
  test.each(ALL)("costs no read a second with the store $store", async (incident) => {
    const { failed, delayed, slowestMs } = await playIncident(incident, 1);
    expect(failed).toBe(0);
    expect(delayed).toBeGreaterThan(0);
    expect(slowestMs).toBeLessThan(1_000);
  });

  test.each(STRONG)(
    "is avoided, checked and used again with the store $store",
    async (incident) => {
      const { delayed, backAfterMs, checks, reads } = await playIncident(incident, 2);
      expect(delayed).toBeLessThanOrEqual(3);
      expect(checks).toBeGreaterThan(0);
      expect(checks).toBeLessThan(reads);
      expect(backAfterMs).toBeLessThan(incident.spanMs);
    },
  );
});

describe.each([
  { who: "one long-lived client", fault: { hasLoneObserver: true } },
  { who: "a fifth of the clients", fault: { cutOff: [8, 9] } },
])("a replica that $who cannot reach", ({ fault }) => {
  test.each(STRONG)(
    "keeps half its share of the others' reads with the store $store",
    async (incident) => {
      const { failed, servedRatio } = await playIncident({ ...incident, ...fault }, 1);
      expect(failed).toBe(0);
      expect(servedRatio).toBeGreaterThan(0.25);
    },
  );
});

test("a seed replays", async () => {
  const incident: Incident = { everyMs: 200, spanMs: 4_000, store: "redis", platform: "processes" };
  expect(await playIncident(incident, 3)).toEqual(await playIncident(incident, 3));
});
