/**
 * The state of alerting in one client: the rules that are active, and the deliveries.
 *
 * @module
 */

import type { RequestWatchdog } from "../async/request-watchdog.ts";
import { wait } from "../async/wait.ts";
import { type AlertChange, type AlertState, firing } from "./rules/alerts.ts";
import type { Timer } from "../ports/runtime.ts";
import type { AlertDelivery, Deliveries } from "./alert-delivery.ts";
import { sum as sumOf } from "./rules/alert-metrics.ts";

/** A sink, with the name under which its alerts are claimed in the store. */
export interface Recipient {
  readonly name: string;
  /** `undefined`: the claim only records that the alert fires. */
  readonly delivery: AlertDelivery | undefined;
}

/** An alert that has to be claimed in the store. */
export interface SharedAlert {
  readonly change: AlertChange;
  readonly recipient: Recipient;
  /** For an alert that follows from the store's record: the number of the claim before it, or 0. */
  readonly after: number | undefined;
}

export interface AlertingState {
  /** The rules of the client under "", and those of a replica under its id. */
  readonly states: Map<string, AlertState>;
  /** The last phase of each alert that an event has reported. */
  readonly emitted: Map<string, AlertChange["phase"]>;
  /** The firing rules whose alert was not sent, because another one says the same. */
  readonly inhibited: Set<string>;
  /** With a store: the queue before those of the sinks, and the sinks. */
  claims: AlertDelivery<SharedAlert> | undefined;
  sinks: readonly Recipient[];
  /** This client's last claim under each key. A snapshot that still lacks it must not repeat it. */
  readonly claimed: Map<string, { readonly after: number; readonly at: number }>;
  /** For each rule that another process has raised: since when this one finds it safe. */
  readonly safeSince: Map<string, number>;
  /** When the rules were last checked. */
  checkedAt: number;
  readonly deliveries: readonly AlertDelivery[];
  nextLook: Timer | undefined;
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
    states: new Map(),
    emitted: new Map(),
    inhibited: new Set(),
    sinks: [],
    claimed: new Map(),
    safeSince: new Map(),
    checkedAt: -Infinity,
    deliveries,
    blockedMs: 0,
    dueAt: -Infinity,
    claims: undefined,
    nextLook: undefined,
  };
}

/** Whether any delivery is under way. */
export function isDelivering({ deliveries, claims }: AlertingState): boolean {
  return claims?.isBusy === true || deliveries.some(({ isBusy }) => isBusy);
}

const POLL_MS = 10;

type Deliverer = Parameters<typeof wait>[0] & {
  readonly alerting: AlertingState;
  readonly requestWatchdog: RequestWatchdog | undefined;
  readonly over: boolean;
};

/** Waits for all deliveries. Where promises belong to a request, it polls, because a delivery may belong to another one. */
export async function allDelivered(client: Deliverer): Promise<void> {
  const { alerting, requestWatchdog } = client;
  while (isDelivering(alerting) && !client.over) {
    await (requestWatchdog
      ? wait(client, undefined, POLL_MS)
      : [alerting.claims, ...alerting.deliveries].find((one) => one?.isBusy)?.running);
  }
}

/** The rules that fired at this client's last check. */
export function ownFiring({ states }: AlertingState): readonly string[] {
  return firing([...states.values()].flat());
}

export function alertStats({ deliveries }: AlertingState): AlertStats {
  const sum = (key: keyof Deliveries): number => sumOf(deliveries.map((one) => one[key]));
  const failures = deliveries.flatMap(({ lastFailure }) => lastFailure ?? []);
  const last = failures.toSorted((a, b) => b.at - a.at)[0];
  return {
    firing: [],
    lastFailure: last?.why,
    delivered: sum("delivered"),
    failed: sum("failed"),
    dropped: sum("dropped"),
  };
}
