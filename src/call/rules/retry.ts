/**
 * The retry decision: whether, where and when a call is tried again after a failed attempt. Pure: the situation goes in,
 * the decision comes out.
 *
 * @module
 */

import type { Outcome, OutcomeKind } from "../../model/outcome.ts";
import type { Safety } from "../../model/statement.ts";

/** A failed attempt, and what limits the next one. */
export interface Situation {
  readonly outcome: Outcome;
  /** The attempt that failed, from 1. */
  readonly attempt: number;
  readonly maxAttempts: number;
  readonly safe: Safety;
  /** Whether the statement belongs to a transaction: then only the whole of it can run again. */
  readonly inTransaction: boolean;
  /** Until the deadline of the whole call. */
  readonly remainingMs: number;
  /** Whether an endpoint that may serve this statement, and is admitted, has not been tried yet. */
  readonly elsewhere: boolean;
  /** What `delayBefore` computed for another try on endpoints already tried. */
  readonly delayMs: number;
  /** Whether the retry budget has something left. */
  readonly budget: boolean;
  /** The same server would refuse the statement again (`outcomes/lasting.ts`). */
  readonly isLasting?: boolean;
}

/** What comes next. */
export type Decision =
  /** Run it again after `delayMs`: on an endpoint not tried yet, or on the ones already tried. */
  | { readonly action: "retry"; readonly where: "elsewhere" | "here"; readonly delayMs: number }
  /** Refused as read-only: find the primary and run it there. `decide-retry.ts` limits how often. */
  | { readonly action: "reroute" }
  /** No further attempt; `because` is the reason in the message of an `UnavailableError`. Other errors name none. */
  | { readonly action: "fail"; readonly because: string };

const REROUTE: Decision = { action: "reroute" };
const ELSEWHERE: Decision = { action: "retry", where: "elsewhere", delayMs: 0 };

/**
 * Decides about the next attempt.
 *
 * - What ran, or may have run and is neither a read nor idempotent, is never run again.
 * - Nothing inside a transaction is run again: the transaction as a whole is.
 * - An endpoint not tried yet comes first and at once. Those already tried come after a delay: the retry strategy's, or
 *   `retryAfterMs` of the server if that is longer.
 * - An endpoint that is another holdfast (`remote`) has made its own retries: it is not tried again.
 * - After a lasting error one other endpoint is tried: if that refuses too, the statement is the likely cause.
 * - No attempt begins at or after the deadline, beyond `maxAttempts`, or without retry budget. A reroute is not a retry:
 *   it adds no load to an overloaded endpoint, and uses up neither attempts nor budget.
 */
export function decide(situation: Situation): Decision {
  const { outcome } = situation;
  const { kind } = outcome;
  if (NEVER_AGAIN[kind]) return fail("the error is final");
  if (outcome.executed === "yes") return fail("it has already run");
  if (situation.inTransaction) return fail("only the whole transaction can run again");
  if (outcome.executed === "unknown" && situation.safe === "write") return fail("it may have run");
  // `!(… > 0)` and not `<= 0`: NaN has to fail as well.
  if (!(situation.remainingMs > 0)) return fail("the deadline has passed");
  return kind === "readOnly" ? REROUTE : placeRetry(situation);
}

/** Where and when a statement is tried that is safe to repeat, if the limits allow another attempt. */
function placeRetry(situation: Situation): Decision {
  const { outcome } = situation;
  const { kind } = outcome;
  if (situation.isLasting && (!situation.elsewhere || situation.attempt > 1)) {
    return fail("it would fail again");
  }
  if (situation.attempt >= situation.maxAttempts) return fail("all attempts are used up");
  if (!situation.budget) return fail("the retry budget is empty");
  if (situation.elsewhere) return ELSEWHERE;
  // The same full queue, or the same wrong password, would fail again and only add load.
  // After a failure that another holdfast passed on, only another endpoint is worth a try.
  if (kind === "exhausted" || kind === "misconfigured" || outcome.relayed === true) {
    return fail("no other endpoint is left to try");
  }
  const delayMs = Math.max(situation.delayMs, outcome.retryAfterMs ?? 0);
  if (!(delayMs < situation.remainingMs)) return fail("the next try would miss the deadline");
  return { action: "retry", where: "here", delayMs };
}

/** The kinds of failure after which another attempt may succeed. */
type Passing =
  | "unavailable"
  | "disconnected"
  | "overloaded"
  | "timeout"
  | "conflict"
  | "exhausted"
  | "misconfigured"
  | "readOnly";

/** The kinds of failure after which no endpoint gets another attempt. Every kind has to be decided here. */
export const NEVER_AGAIN:
  & { readonly [K in Exclude<OutcomeKind, Passing>]: true }
  & { readonly [K in Passing]?: never } = {
    cancelled: true,
    aborted: true,
    statement: true,
    unreplicated: true,
  };

function fail(because: string): Decision {
  return { action: "fail", because };
}
