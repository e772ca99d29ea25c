import { expect, test } from "vitest";
import { isHealthy, statusText } from "../../../../adapters/apps/command/status-table.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { holdfastApp } from "../../../../adapters/apps/http/mod.ts";
import { prometheusText } from "../../../../adapters/telemetry/prometheus/mod.ts";
import { changesOf, completeForMs } from "../../../../adapters/shared/api-format/servers.ts";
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

test("status and the headline name the timelines of disputed primaries", async () => {
  const stats = {
    ...await fullStats({ role: "unknown", disputed: true, timeline: 2 }),
    disputed: ["a", "b"],
  };
  expect(statusText(stats, PIPE)).toMatch(/^a +primary +disputed/m);
  expect(statusText(stats, PIPE)).toMatch(/^writes are refused: a \(timeline 2\) and b/);
  expect(summarise(stats, undefined).impact).toMatch(/^a \(timeline 2\) and b/);
});

test("the history of a server reads the same whatever its role is now", async () => {
  const stats = await statsWithChanges();
  const endpoints = stats.endpoints.map((one) =>
    one.id === "a" ? { ...one, role: "outdated" as const } : one
  );
  const historyOf = (text: string) => text.slice(text.indexOf("TIME"));
  expect(historyOf(statusText({ ...stats, endpoints }, PIPE)))
    .toBe(historyOf(statusText(stats, PIPE)));
});

test("a full history is complete only since its oldest change that the store may drop", async () => {
  const stats = await statsWithChanges();
  const historyOf = (count: number) => {
    const changes = Array.from(
      { length: count },
      (_, i) =>
        i === count - 1
          ? { endpoint: "b", change: "isolated" as const, agoMs: 900_000, because: "" }
          : {
            endpoint: "a",
            change: i % 2 ? "down" as const : "back" as const,
            agoMs: (i + 1) * 1_000,
            because: "",
          },
    );
    return changesOf({ ...stats, sharing: { ...stats.sharing, changes } });
  };
  expect([completeForMs(historyOf(31)), completeForMs(historyOf(32))]).toEqual([Infinity, 31_000]);
});

test("a time as outdated and an outage each end with their own change", async () => {
  const stats = await statsWithChanges();
  const changes = (["rejoined", "back", "outdated", "down"] as const)
    .map((change, i) => ({ endpoint: "a", change, agoMs: i * i * 10_000, because: "" }));
  const text = statusText({ ...stats, sharing: { ...stats.sharing, changes } }, PIPE);
  expect(text).toMatch(
    /a rejoined[^]*a came back[^]*a was outdated for 40 s[^]*a was down for 80 s/,
  );
});

test("shows addresses in a column, or below a table that they would cut off", async () => {
  const address = "ep-quiet-sun-123456.eu-central-1.aws.neon.tech:5432";
  const stats = await fullStats({ address, because: ["slow"] });
  expect(statusText(stats, PIPE)).toContain(`${address}  slow`);
  const narrow = statusText(stats, { ...PIPE, width: 90 });
  expect(narrow).toMatch(/ slow$/m);
  expect(narrow).toContain(`\na  ${address}\n`);
});

test("says that a server is down again before the store has recorded that", async () => {
  const { endpoints } = await fullStats({ health: "down" });
  expect(statusText({ ...await statsWithChanges(), endpoints }, PIPE))
    .toMatch(/a is down for this process.*a came back/s);
});

test("names a host in the changes as in the table", async () => {
  const stats = await fullStats({
    id: "a",
    hosts: (await fullStats({ health: "down" })).endpoints,
  });
  const changes = [{ endpoint: "a [host a]", change: "back", agoMs: 1, because: "" }] as const;
  const sharing = stats.sharing && { ...stats.sharing, changes };
  expect(statusText({ ...stats, sharing }, PIPE)).toMatch(/a \[a\] is down.*a \[a\] came back/s);
});

test("gives an alert its message, if the HTTP API sends one", async () => {
  const stats = await fullStats();
  const alerts = { ...stats.alerts, firing: ["new", "old"] };
  const alertMessages = { new: "too slow (a)" };
  expect(statusText({ ...stats, alerts, alertMessages }, PIPE)).toContain(
    "Alert: new: too slow (a)\nAlert: old\n",
  );
});

test.each([
  ["old one", "b", "npx holdfast failover 'old one' --from b"],
  ["db [host a]", "db [host b]", undefined],
])(
  "names the command that chooses the replaced primary %s, if there is one",
  async (id, by, command) => {
    const text = statusText({ ...await fullStats(), replacedPrimary: { id, by } }, PIPE);
    expect(text).toContain(`it lacks what was written to ${by}`);
    expect(/npx .*/.exec(text)?.[0]).toBe(command);
  },
);

test("names the promotion of a current replica before the replaced primary", async () => {
  const replacedPrimary = { id: "a", by: "b", replica: "c" };
  const text = statusText({ ...await fullStats(), replacedPrimary }, PIPE);
  expect(text.match(/npx .*/g)).toEqual([
    "npx holdfast failover c --from b",
    "npx holdfast failover a --from b",
  ]);
});

test("a primary that a replaced one waits for is unavailable, also while it is only suspect", async () => {
  const stats = {
    ...await fullStats({ health: "suspect" }),
    replacedPrimary: { id: "b", by: "a" },
  };
  expect(statusText(stats, PIPE)).toMatch(/^primary a is unavailable/);
  expect(summarise(stats, undefined)).toMatchObject({
    text: "The primary, a, is unavailable",
    impact: expect.stringMatching(/^Writes are stopped/),
  });
});
