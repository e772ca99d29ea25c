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

import type { HealthState } from "../../model/event.ts";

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
export function stepHealth(health: Health, event: HealthEvent, options: HealthOptions): Health {
  switch (event.type) {
    case "answered":
      return answered(health, event.by, options);
    case "failed":
      return failed(health, event.by, options);
    case "recovered":
      return freshHealth;
  }
}

/** Why the event led to this state, in words for the user. */
export function reason(after: Health, event: HealthEvent): string {
  if (event.type === "recovered") return "it proved healthy";
  if (event.type === "answered") return "it answers again";
  return after.state === "down" && after.failures > 1
    ? `${after.failures} or more failures in a row, including a health check`
    : `a ${event.by} failed`;
}

function answered(health: Health, by: HealthSource, { rise }: HealthOptions): Health {
  if (health.state === "alive") return health;
  if (health.state === "down" && by === "query") return health;
  const successes = health.successes + 1;
  return successes >= rise ? freshHealth : { state: health.state, failures: 0, successes };
}

function failed(health: Health, by: HealthSource, { fall }: HealthOptions): Health {
  const { state: before } = health;
  if (before === "down" && by === "query") return health;
  const failures = Math.min(health.failures + 1, fall);
  const falls = before === "down" || (by === "probe" && failures >= fall);
  const state = falls ? "down" : "suspect";
  return { state, failures, successes: 0 };
}
