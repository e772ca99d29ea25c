/**
 * The ports that receive events and alerts.
 *
 * @module
 */

import type { AlertEventRecord, HoldfastEvent } from "../model/event.ts";

/** Receives every event, synchronously. Errors that it throws are logged. */
export type Observer = (event: HoldfastEvent) => void;

/** An alert that fired or was resolved, as an {@link AlertSink} gets it. */
export interface Alert extends Omit<AlertEventRecord, "type"> {
  /** The time since the alert fired or was resolved. It may have waited for the delivery of earlier alerts. */
  readonly agoMs: number;
  /** Present if a store has recorded the alert. Copies have the same id; the all-clear has another. */
  readonly id?: string;
}

/**
 * Delivers alerts, one at a time and in their order. An error that it throws or rejects with is counted and has
 * no other effect. `signal` fires when the delivery takes too long, or the client is closed.
 *
 * Clients that share a store send an alert once to each sink. Two functions are the same sink if they have the same
 * property `sinkId`, a string; without one, if they have the same source text.
 */
export type AlertSink = (alert: Alert, signal: AbortSignal) => void | Promise<void>;
