/**
 * Alert rules: a threshold on a metric, a second value at which the alert ends (hysteresis), and
 * how long either has to last. The two durations are Prometheus' `for` and `keep_firing_for`.
 * Prometheus has no second value; Nagios' flap detection has one.
 *
 * A reducer: the state is readonly JSON and holds only the rules that are not quiet.
 *
 * @module
 */

import type { Alert } from "../../ports/observer.ts";
import type { AlertMetricName, AlertMetrics } from "./alert-metrics.ts";
import { ALERT_RULE_NUMBERS } from "../../model/generated/defaults.ts";

/** An alert rule. */
export interface AlertRule {
  /** The rule's name, unique among the rules. */
  readonly name: string;
  /** The alert's message for operators. */
  readonly says: string;
  /** The metric that the rule observes. */
  readonly of: AlertMetricName;
  /** Whether the alert fires above or below the threshold. A value equal to the threshold does not fire it. */
  readonly when: "above" | "below";
  /** The value beyond which the alert fires. */
  readonly threshold: number;
  /** The value at which a firing alert ends, on the safe side of `threshold` (hysteresis). @default {`threshold`} */
  readonly clearAt?: number;
  /**
   * How long the value must be past `threshold` before the alert fires.
   * @default {10_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly forMs?: number;
  /**
   * How long the value must be at `clearAt` or safer before the alert ends.
   * @default {10_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly clearForMs?: number;
}

/**
 * The default rules, which docs/monitoring.md#alerts lists. To add yours:
 * `[...DEFAULT_ALERTS, mine]`.
 */
export const DEFAULT_ALERTS: readonly AlertRule[] = [
  {
    name: "fewEndpoints",
    says: "fewer than half of the endpoints are available",
    of: "availableRatio",
    when: "below",
    threshold: 0.5,
  },
  {
    name: "slowResponses",
    says: "the average response takes over 1 second",
    of: "avgResponseMs",
    when: "above",
    threshold: 1_000,
    clearAt: 800,
  },
  {
    name: "lowScore",
    says: "the average health score is under 70",
    of: "avgScore",
    when: "below",
    threshold: 70,
    clearAt: 75,
  },
  {
    name: "noPrimary",
    says: "no primary takes calls: nothing can be written",
    of: "missingPrimaries",
    when: "above",
    threshold: 0,
    // Most failovers are over by then.
    forMs: 5_000,
  },
  {
    name: "secondPrimary",
    says: "a second server takes writes as a primary",
    of: "secondPrimaries",
    when: "above",
    threshold: 0,
    forMs: 0,
  },
  {
    name: "historyChanged",
    says: "the primary has another history than before: acknowledged writes may be gone",
    of: "historyChanges",
    when: "above",
    threshold: 0,
    forMs: 0,
  },
  {
    name: "replicationStopped",
    says: "a replica has stopped replicating",
    of: "stoppedReplicas",
    when: "above",
    threshold: 0,
  },
  {
    name: "replicaDown",
    says: "a replica is down",
    of: "replicaDown",
    when: "above",
    threshold: 0,
  },
];

/** The state of a rule that is not quiet. */
export interface RuleState {
  readonly rule: string;
  /**
   * `pending`: alarming, but not for long enough; `clearing`: safe, but not for long enough, so
   * still firing.
   */
  readonly phase: "pending" | "firing" | "clearing";
  /** When the phase began, by the caller's clock. */
  readonly since: number;
}

/** The rules that are not quiet, in the order of the rules. */
export type AlertState = readonly RuleState[];

/** An alert that began to fire, or ended. */
export type AlertChange = Omit<Alert, "agoMs">;

export interface AlertStep {
  readonly state: AlertState;
  readonly changes: readonly AlertChange[];
}

/** The state at the start: no rule is active. */
export const QUIET: AlertState = [];

/**
 * Checks every rule once. A rule whose metric is not known keeps its state: a missing value proves
 * neither a fault nor its end. The state of a rule that no longer exists is dropped.
 */
export function stepAlerts(
  state: AlertState,
  reading: Partial<AlertMetrics>,
  now: number,
  rules: readonly AlertRule[],
): AlertStep {
  const next: RuleState[] = [];
  const changes: AlertChange[] = [];
  for (const rule of rules) {
    const before = state.find(({ rule: name }) => name === rule.name);
    const value = reading[rule.of];
    const isKnown = value !== undefined && !Number.isNaN(value);
    const after = isKnown ? stepRule(before, value, now, rule) : before;
    if (after) next.push(after);
    if (!isKnown || fires(before) === fires(after)) continue;
    changes.push(changeFor(rule, fires(after), value));
  }
  return { state: next, changes };
}

/** Whether the servers are added to this message. Programs may match the messages of their own rules. */
export function namesServers({ says }: { readonly says: string }): boolean {
  return DEFAULT_ALERTS.some((one) => one.says === says);
}

export function changeFor(
  { name, threshold, says }: AlertRule,
  isFiring: boolean,
  value: number,
): AlertChange {
  return { rule: name, phase: isFiring ? "firing" : "resolved", value, threshold, says };
}

/** The names of the rules that are firing. */
export function firing(state: AlertState): readonly string[] {
  return state.filter(fires).map(({ rule }) => rule);
}

function fires(state: RuleState | undefined): boolean {
  return state !== undefined && state.phase !== "pending";
}

/** Whether the value is on the alarming side of the limit: by default, of the one at which a firing alert ends. */
export function isBeyond(
  rule: AlertRule,
  value: number,
  limit: number = rule.clearAt ?? rule.threshold,
): boolean {
  return rule.when === "above" ? value > limit : value < limit;
}

function stepRule(
  before: RuleState | undefined,
  value: number,
  now: number,
  rule: AlertRule,
): RuleState | undefined {
  // The defaults are twice the interval at which the rules are checked.
  const { forMs = ALERT_RULE_NUMBERS.forMs, clearForMs = ALERT_RULE_NUMBERS.clearForMs } = rule;
  const enter = (phase: RuleState["phase"]): RuleState => ({ rule: rule.name, phase, since: now });
  if (!before || before.phase === "pending") {
    if (!isBeyond(rule, value, rule.threshold)) return undefined;
    const pending = before ?? enter("pending");
    return now - pending.since >= forMs ? enter("firing") : pending;
  }
  if (isBeyond(rule, value)) {
    return before.phase === "firing" ? before : enter("firing");
  }
  const clearing = before.phase === "clearing" ? before : enter("clearing");
  return now - clearing.since >= clearForMs ? undefined : clearing;
}
