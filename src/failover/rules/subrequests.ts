/**
 * Backoff for the probes of a waiting request that are subrequests: logins and HTTP requests. Cloudflare's free plan
 * allows a request 50, and these pauses give about 30 in a wait of 30 s. Calls to a Durable Object have a limit of their
 * own, 1,000 (developers.cloudflare.com/workers/platform/limits).
 *
 * @module
 */

import { ROUND_MS } from "../../health/rules/probe-schedule.ts";

/** So many go at the pace of the rounds. The pause for each further one grows by a step, up to a limit (our choice). */
const FAST_COUNT = 10;
const STEP_MS = 250;
const MAX_PAUSE_MS = 2_000;
/** A last round begins this long before the wait ends. */
const LAST_ROUND_MS = 1_000;

/** The subrequests of a client's rounds. */
export interface Subrequests {
  count: number;
  /** The last round that was allowed any, and how many it made. */
  roundAt: number;
  inRound: number;
}

/**
 * When a call may next spend subrequests on a round. Those of other calls count too, as they may be of the same request.
 *
 * @param before the count when the call first waited
 */
export function spendingDueAt(
  { count, roundAt, inRound }: Subrequests,
  before: number,
  until: number,
): number {
  const pauseMs = inRound * Math.min(MAX_PAUSE_MS, STEP_MS * (count - before - FAST_COUNT));
  const lastAt = until - LAST_ROUND_MS;
  return Math.min(roundAt + Math.max(ROUND_MS, pauseMs), roundAt < lastAt ? lastAt : Infinity);
}
