/**
 * The state of alerting in one client: the rules that are active, and when they are checked.
 *
 * @module
 */

import type { AlertDelivery } from "../../observability/alert-delivery.ts";
import type { Recipient, SharedAlert } from "../../observability/alert-queues.ts";
import { type AlertChange, type AlertState, firing } from "../../observability/rules/alerts.ts";
import type { InContext, Timer } from "../../ports/runtime.ts";
import type { AlertClaims } from "../../sharing/state.ts";

export interface AlertingState extends AlertClaims {
  /** The rules of the client under "", and those of a replica under its id. */
  readonly states: Map<string, AlertState>;
  /** The last phase of each alert that an event has reported. */
  readonly emitted: Map<string, AlertChange["phase"]>;
  /** The firing rules whose alert was not sent, because another one says the same. */
  readonly inhibited: Set<string>;
  /** Both are set when alerting starts with a store. */
  claims: AlertDelivery<SharedAlert> | undefined;
  sinks: readonly Recipient[];
  /** For each rule that another process has raised: since when this one finds it safe. */
  readonly safeSince: Map<string, number>;
  /** When the rules were last checked. */
  checkedAt: number;
  /** The timer of the next check. Without timers: when a tick checks the rules again. */
  timer: Timer | undefined;
  dueAt: number;
  /**
   * How long the event loop was blocked when checks were due. That time is left out of the rules'
   * durations, because nothing was observed in it.
   */
  blockedMs: number;
  /**
   * The asynchronous context of the client's first call, without its render. It is kept only for a sink of the
   * application, which may read it when an alert is due and no request runs.
   */
  sinkContext: InContext | undefined;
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
    timer: undefined,
    sinkContext: undefined,
  };
}

/** Runs work that may raise alerts outside a request. */
export function inSinkContext<T>({ sinkContext }: AlertingState, work: () => T): T {
  return sinkContext ? sinkContext(work) : work();
}

/** The rules that fired at this client's last check. */
export function ownFiring({ states }: AlertingState): readonly string[] {
  return firing([...states.values()].flat());
}
