import { EVERY_OPTION } from "../../../src/options/every-option.ts";
import { describe, expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { type AlertRule, DEFAULT_ALERTS } from "../../../src/observability/rules/alerts.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";
import { refusedPaths } from "../../support/problems.ts";

/** Options with the given `alerts`. */
function withAlerts(alerts: unknown): unknown {
  return { endpoints: [{ id: "a", role: "primary", connector: scripted() }], alerts };
}

function alertsOf(alerts: unknown) {
  return resolveOptions(withAlerts(alerts), EVERY_OPTION).settings.alerts;
}

const RULE: AlertRule = {
  name: "queue",
  says: "callers wait",
  of: "waitingCallers",
  when: "above",
  threshold: 50,
};

describe("HoldfastOptions.alerts", () => {
  test("defaults to DEFAULT_ALERTS and no sinks", () => {
    const { rules, deliver, intervalMs } = alertsOf(undefined);
    expect(rules).toMatchObject(DEFAULT_ALERTS);
    expect(rules.map(({ name }) => name)).toEqual([
      "fewEndpoints",
      "slowResponses",
      "lowScore",
      "noPrimary",
      "secondPrimary",
      "historyChanged",
      "replicationStopped",
      "replicaDown",
    ]);
    expect({ deliver, intervalMs }).toEqual({ deliver: [], intervalMs: 5_000 });
  });

  test("has no rules when false", () => {
    expect(alertsOf(false)).toMatchObject({ rules: [], deliver: [] });
  });

  test("accepts custom rules instead of or in addition to the defaults", () => {
    expect(alertsOf({ rules: [RULE] }).rules).toEqual([
      { ...RULE, forMs: 10_000, clearForMs: 10_000 },
    ]);
    expect(alertsOf({ rules: [...DEFAULT_ALERTS, RULE] }).rules).toHaveLength(
      DEFAULT_ALERTS.length + 1,
    );
    const mine = { ...RULE, name: "lowScore" };
    const { rules } = alertsOf({ rules: [...DEFAULT_ALERTS, mine] });
    expect(rules.filter(({ name }) => name === "lowScore")).toMatchObject([mine]);
    expect(alertsOf({ rules: [] }).rules).toEqual([]);
  });

  test("takes one sink or several", () => {
    const sink = (): void => {};
    expect(alertsOf({ deliver: sink }).deliver).toEqual([sink]);
    expect(alertsOf({ deliver: [sink, sink] }).deliver).toEqual([sink, sink]);
  });

  test("reports all problems at once, without showing a URL", () => {
    const make = () =>
      alertsOf({
        rules: [
          { ...RULE, of: "queue", when: "over", threshold: "50", forMs: -1 },
          { ...RULE, clearAt: 51 },
          { ...RULE, name: "low", when: "below", clearAt: 49 },
          { ...RULE, name: "https://app:hunter2@hooks.example", says: "", until: 5 },
          7,
        ],
        deliver: "https://app:hunter2@hooks.example",
        intervalMs: 0,
        every: 5,
      });
    expect(make).not.toThrow("hunter2");
    expect(refusedPaths(make)).toEqual([
      "alerts.every",
      "alerts.intervalMs",
      "alerts.rules[0].of",
      "alerts.rules[0].when",
      "alerts.rules[0].threshold",
      "alerts.rules[0].forMs",
      "alerts.rules[1].clearAt",
      "alerts.rules[2].clearAt",
      "alerts.rules[3].until",
      "alerts.rules[3].name",
      "alerts.rules[3].says",
      "alerts.rules[4]",
      "alerts.rules[1].name",
      "alerts.deliver",
    ]);
  });

  test.each([
    ["true", true, "alerts"],
    ["a list", [], "alerts"],
    ["rules that are not a list", { rules: RULE }, "alerts.rules"],
    ["too many rules", { rules: Array(101).fill(RULE) }, "alerts.rules"],
    ["too many sinks", { deliver: Array(11).fill(() => {}) }, "alerts.deliver"],
    ["a null rule", { rules: [RULE, null] }, "alerts.rules[1]"],
    ["a null sink", { deliver: [() => {}, null] }, "alerts.deliver"],
    [
      "a NaN threshold",
      { rules: [{ ...RULE, threshold: NaN }] },
      "alerts.rules[0].threshold",
    ],
  ])("refuses %s", (_, alerts, path) => {
    expect(refusedPaths(() => alertsOf(alerts))).toEqual([path]);
  });
});
