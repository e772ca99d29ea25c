/**
 * The health state of an endpoint: alive, suspect or down, from the results of its probes and
 * queries.
 *
 * ```
 *   alive ── any failure ──▶ suspect ── `fall` failures in a row, the last a probe's ──▶ down
 *     ▲                         │                                                         │
 *     ├── `rise` answers in a row                                                         │
 *     └── `rise` answers of probes in a row ──────────────────────────────────────────────┘
 * ```
 *
 * - **A query's failure makes an endpoint suspect; only a probe's takes it down.** A query's
 *   connection breaks for reasons of its own: a pooler restarts, `pg_terminate_backend` ends a
 *   thousand sessions at once. One answered probe would refute ten such failures in a row, and a
 *   wrong verdict takes a healthy endpoint down. They do count: the first probe that fails after
 *   them is enough.
 * - **Once an endpoint is down, only probes count.** A query that ends then began before: its
 *   answer belongs to the time before the fall, and its timeout would delay a return that probes
 *   have seen.
 *
 * @module
 */

import type { Check, HealthState } from "../../model/event.ts";

/** What is known of an endpoint. The counts stop at `fall` and `rise`. */
export interface Health {
  readonly state: HealthState;
  /** Failures in a row. */
  readonly failures: number;
  /** Answers in a row since the last failure; not counted while alive. */
  readonly successes: number;
}

/** How many results in a row change a verdict. */
export interface HealthOptions {
  /** Failures in a row that take an endpoint down, from 1. @default {3}, as HAProxy's `fall` and AWS's efm2 */
  readonly fall: number;
  /** Answers in a row that bring it back, from 1. @default {2}, as HAProxy's `rise` */
  readonly rise: number;
}

/** Which kind of attempt the result came from. */
export type HealthSource = "probe" | "query";

/** What can happen to an endpoint's health. A refused statement is an answer. */
export type HealthEvent =
  | { readonly type: "failed"; readonly by: HealthSource }
  | { readonly type: "answered"; readonly by: HealthSource }
  /** The endpoint was promoted, which proves it well without probes. */
  | { readonly type: "recovered" };

/** An endpoint without failures. */
export const freshHealth: Health = { state: "alive", failures: 0, successes: 0 };

/** Applies one event to the health state. */
export function stepHealth(
  health: Health,
  event: HealthEvent,
  { rise, fall }: HealthOptions,
): Health {
  const { state } = health;
  if (event.type === "recovered") return freshHealth;
  if (state === "down" && event.by === "query") return health;
  if (event.type === "failed") {
    const failures = Math.min(health.failures + 1, fall);
    const falls = state === "down" || (event.by === "probe" && failures >= fall);
    return { state: falls ? "down" : "suspect", failures, successes: 0 };
  }
  if (state === "alive") return health;
  const successes = health.successes + 1;
  return successes >= rise ? freshHealth : { state, failures: 0, successes };
}

/** Why the event led to this state, in words for the user. */
export function reason(after: Health, event: HealthEvent): string {
  if (event.type === "recovered") return "it proved healthy";
  if (event.type === "answered") return "it answers again";
  return after.state === "down" && after.failures > 1
    ? `${after.failures} or more failures in a row, including a health check`
    : `a ${event.by} failed`;
}

/** Whether a probe that failed this check got no answer at all. */
export function isUnanswered(failed: Check | undefined): boolean {
  return failed === "connectivity" || failed === "query";
}
