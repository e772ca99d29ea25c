import { expect, test } from "vitest";
import { isHealthy, statusText } from "../../../../adapters/apps/command/status-table.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { holdfastApp } from "../../../../adapters/apps/http/mod.ts";
import { prometheusText } from "../../../../adapters/telemetry/prometheus/mod.ts";
import { summarise } from "../../../../dashboard/text/summary.ts";
import { createHoldfast } from "../../../../mod.ts";
import { fullStats, statsWithChanges } from "../../telemetry/full-stats.ts";

const PIPE = { width: Infinity, height: Infinity, hasColours: false };

test("lists the recorded changes with time, duration and reason", async () => {
  expect(statusText(await statsWithChanges(), PIPE).split("\n").slice(-4)).toEqual([
    "2026-01-19T00:00:00Z  b has been isolated for 24 h  by an operator",
    "2026-01-16T00:00:00Z  b was down for 3 days         timeout",
    "2026-01-10T00:00:45Z  a came back                   it answers",
    "2026-01-10T00:00:00Z  a was down for 45 s           refused",
  ]);
});

test("a server that records no changes, as an earlier release, is healthy", async () => {
  const stats = await fullStats();
  expect(isHealthy(stats)).toBe(true);
  expect(statusText(stats, PIPE)).not.toContain("CHANGE");
});

test.each(["suspect", "down"] as const)(
  "fails for an endpoint or a host that is %s",
  async (health) => {
    const failing = await fullStats({ health });
    expect(isHealthy(failing)).toBe(false);
    const stats = await fullStats({ id: "a", hosts: failing.endpoints });
    expect(isHealthy(stats)).toBe(false);
    expect(statusText(stats, PIPE)).toMatch(new RegExp(`^a \\[a\\] +primary +${health}`, "m"));
    expect(summarise(stats, undefined).text).toBe(`a [a] is ${health}`);
  },
);

test("status, the headline, the metrics and /ready agree on disputed primaries", async () => {
  const stats = { ...await fullStats(), disputed: ["a", "b"] };
  expect(isHealthy(stats)).toBe(false);
  expect(statusText(stats, PIPE)).toMatch(/^writes are refused: a and b/);
  expect(summarise(stats, undefined).text).toBe("Writes are refused");
  expect(prometheusText(stats)).toContain("\nholdfast_primary_known 0\n");
  await using db = createHoldfast({
    endpoints: [{ id: "a", role: "primary", connector: scripted() }],
  });
  db.stats = () => stats;
  const ready = await holdfastApp(db, { health: "everybody" }).request("/ready");
  const { reason, sharing } = await ready.json();
  expect([ready.status, sharing]).toEqual([503, { state: "fresh", ageMs: 250 }]);
  expect(reason).toMatch(/^Writes are refused/);
});

test("shows addresses in a column, or below a table that they would cut off", async () => {
  const address = "ep-quiet-sun-123456.eu-central-1.aws.neon.tech:5432";
  const stats = await fullStats({ address, because: ["slow"] });
  expect(statusText(stats, PIPE)).toContain(`${address}  slow`);
  const narrow = statusText(stats, { ...PIPE, width: 90 });
  expect(narrow).toMatch(/ slow$/m);
  expect(narrow).toContain(`\na  ${address}\n`);
});
