/**
 * The `alerts` option: checked, and completed with defaults.
 *
 * @module
 */

import { type AlertRule, DEFAULT_ALERTS } from "../observability/rules/alerts.ts";
import { ALERT_METRIC_NAMES } from "../observability/rules/alert-metrics.ts";
import type { AlertSink } from "../ports/observer.ts";
import type { AlertSettings } from "../observability/state.ts";
import type { Inspector, Rule } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";
import { NAME } from "./endpoints.ts";

/** Alert rules and where alerts are delivered. Every alert is also an event (`"alert"`). */
export interface AlertOptions {
  /**
   * The alert rules. They replace the default rules; to keep those: `[...DEFAULT_ALERTS, mine]`.
   * @default {DEFAULT_ALERTS}
   */
  readonly rules?: readonly AlertRule[];
  /**
   * Functions that deliver alerts: `toConsole()` or `webhook(…)` from `holdfast/alerts`, or your own.
   * @default {[]}
   */
  readonly deliver?: AlertSink | readonly AlertSink[];
  /**
   * Time between two checks of the alert rules.
   * @default {5_000}
   * @range {100 to 2_147_483_647} ms
   */
  readonly intervalMs?: number;
}

const MAX_RULES = 100;
const MAX_SINKS = 10;
const MAX_SAYS_LENGTH = 500;

/** Reads the `alerts` option. Problems are added to the inspector. */
export function readAlerts(inspector: Inspector, value: unknown): AlertSettings {
  if (typeof value === "boolean") {
    if (value) inspector.refuse("alerts", value, "false, or an object");
    return { rules: [], deliver: [], intervalMs: 0 };
  }
  const { rules, deliver, intervalMs } = inspector.group<AlertSettings>(
    "alerts",
    value,
    RULES.alerts,
  );
  return {
    rules: rules === undefined ? DEFAULT_ALERTS : readRules(inspector, rules),
    deliver: deliver === undefined ? [] : readSinks(inspector, deliver),
    intervalMs,
  };
}

function readRules(inspector: Inspector, value: unknown): AlertRule[] {
  if (!Array.isArray(value) || value.length > MAX_RULES) {
    inspector.refuse("alerts.rules", value, `a list of at most ${MAX_RULES} rules`);
    return [];
  }
  const rules = value.filter(isWanted).map((rule: unknown, i) => {
    const path = `alerts.rules[${i}]`;
    if (typeof rule === "object" && rule !== null) return readRule(inspector, path, rule);
    // One problem is enough, instead of one for each missing field.
    inspector.refuse(path, rule, `a rule: { ${Object.keys(RULES.alertRule).join(", ")} }`);
    return undefined;
  });
  rules.forEach((rule, i) => {
    if (!rule?.name || rules.findIndex((other) => other?.name === rule.name) === i) return;
    inspector.refuse(`alerts.rules[${i}].name`, rule.name, "a unique name");
  });
  return rules.filter((rule) => rule !== undefined);
}

/** A rule with the name of a default one replaces it, as in `[...DEFAULT_ALERTS, mine]`. */
function isWanted(rule: unknown, _: number, all: readonly unknown[]): boolean {
  const ours = DEFAULT_ALERTS.find((one) => one === rule);
  return ours === undefined ||
    !all.some((other) =>
      other !== rule && typeof other === "object" && (other as AlertRule | null)?.name === ours.name
    );
}

function readRule(inspector: Inspector, path: string, value: unknown): AlertRule {
  const finite: Rule = { test: Number.isFinite, allowed: "a finite number" };
  const rule = inspector.group<AlertRule>(path, value, {
    ...RULES.alertRule,
    name: NAME,
    says: { maxLength: MAX_SAYS_LENGTH, isRequired: true },
    of: { words: ALERT_METRIC_NAMES, isRequired: true },
    when: { ...RULES.alertRule["when"], isRequired: true },
    threshold: { ...finite, isRequired: true },
    clearAt: finite,
  });
  const { when, threshold, clearAt = threshold } = rule;
  if (when === "above" ? clearAt > threshold : clearAt < threshold) {
    const side = when === "above" ? "at most" : "at least";
    inspector.refuse(`${path}.clearAt`, clearAt, `${side} the threshold (${threshold})`);
  }
  return rule;
}

function readSinks(inspector: Inspector, value: unknown): AlertSink[] {
  const list: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (list.length <= MAX_SINKS && list.every((sink) => typeof sink === "function")) {
    return list as AlertSink[];
  }
  const allowed = `a function, or a list of at most ${MAX_SINKS}. See "holdfast/alerts"`;
  inspector.refuse("alerts.deliver", value, allowed);
  return [];
}
