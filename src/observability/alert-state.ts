/**
 * The state of alerting in one client: the rules that are active, and the deliveries.
 *
 * @module
 */

import { type AlertState, firing, QUIET } from "./rules/alerts.ts";
import type { Timer } from "../ports/runtime.ts";
import type { AlertDelivery, Deliveries } from "./alert-delivery.ts";
import { sum as sumOf } from "./rules/alert-metrics.ts";

export interface AlertingState {
  state: AlertState;
  readonly deliveries: readonly AlertDelivery[];
  nextLook?: Timer | undefined;
  /**
   * How long the event loop was blocked when checks were due. That time is left out of the rules'
   * durations, because nothing was observed in it.
   */
  blockedMs: number;
  /** When a tick checks the rules again. */
  dueAt: number;
}

/** Statistics of alerting. The deliveries are those of all sinks together. */
export interface AlertStats extends Deliveries {
  /** The names of the rules that are firing. */
  readonly firing: readonly string[];
  /** Why the last failed delivery failed, for any sink, without URLs. */
  readonly lastFailure: string | undefined;
}

/** The state at the start. Starts nothing. */
export function createAlertingState(deliveries: readonly AlertDelivery[]): AlertingState {
  return {
    state: QUIET,
    deliveries,
    blockedMs: 0,
    dueAt: -Infinity,
  };
}

/** Whether any delivery is under way. */
export function isDelivering({ deliveries }: AlertingState): boolean {
  return deliveries.some(({ isBusy }) => isBusy);
}

export function alertStats({ state, deliveries }: AlertingState): AlertStats {
  const sum = (key: keyof Deliveries): number => sumOf(deliveries.map((one) => one[key]));
  const failures = deliveries.flatMap(({ lastFailure }) => lastFailure ?? []);
  const last = failures.toSorted((a, b) => b.at - a.at)[0];
  return {
    firing: firing(state),
    lastFailure: last?.why,
    delivered: sum("delivered"),
    failed: sum("failed"),
    dropped: sum("dropped"),
  };
}
