/**
 * The deliveries of one client's alerts to all its sinks.
 *
 * @module
 */

import type { RequestWatchdog } from "../async/request-watchdog.ts";
import { pollWhile, type Waiting } from "../async/wait.ts";
import { POLL_MS } from "../time/poll-pause.ts";
import { type AlertChange } from "./rules/alerts.ts";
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

/** The queues of a client's alerts. */
export interface AlertQueues {
  /** One for each sink. */
  readonly deliveries: readonly AlertDelivery[];
  /** With a store: the queue before those of the sinks. */
  readonly claims: AlertDelivery<SharedAlert> | undefined;
}

/** Statistics of alerting. The deliveries are those of all sinks together. */
export interface AlertStats extends Deliveries {
  /** The names of the rules that are firing. */
  readonly firing: readonly string[];
  /** Why the last failed delivery failed, for any sink, without URLs. */
  readonly lastFailure: string | undefined;
}

/** Whether any delivery is under way. */
export function isDelivering({ deliveries, claims }: AlertQueues): boolean {
  return claims?.isBusy === true || deliveries.some(({ isBusy }) => isBusy);
}

type Deliverer = Waiting & {
  readonly alerting: AlertQueues;
  readonly requestWatchdog: RequestWatchdog | undefined;
  readonly over: boolean;
};

/** Waits for all deliveries. Where promises belong to a request, it polls, because a delivery may belong to another one. */
export async function allDelivered(client: Deliverer): Promise<void> {
  const { alerting, requestWatchdog } = client;
  if (requestWatchdog) return void await pollWhile(client, POLL_MS, () => isDelivering(alerting));
  while (isDelivering(alerting) && !client.over) {
    await [alerting.claims, ...alerting.deliveries].find((one) => one?.isBusy)?.running;
  }
}

export function alertStats({ deliveries }: AlertQueues): AlertStats {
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
