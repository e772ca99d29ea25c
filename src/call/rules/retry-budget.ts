/**
 * The retry budget (Finagle's `RetryBudget`): retries may only be a certain share of the calls, so that they cannot keep an
 * overloaded database down. All calls of a client share one budget.
 *
 * Every call deposits, every retry withdraws, and both expire after a time to live. A small reserve lets a client with few
 * calls retry as well. Plain numbers, changed in place, because every call uses them.
 *
 * @module
 */

import { type CallWindow, createWindow, record, totals } from "../../time/window.ts";

/** The size of a retry budget. */
export interface BudgetOptions {
  /** Retries granted per call. @default {0.2}, Finagle */
  readonly ratio: number;
  /** Retries per second granted whatever the load. @default {10}, Finagle */
  readonly minRetriesPerSecond: number;
}

/** As in Finagle, calls and retries are remembered for 10 s. */
const TTL_MS = 10_000;

/** Corrects the rounding of `ratio × calls`: five calls at 0.2 have to give one retry. */
const ROUNDING = 1e-9;

/** The state of a budget. {@link deposit} and {@link withdraw} change it in place. */
export interface Budget {
  readonly ratio: number;
  /** Retries granted per time to live without any call. */
  readonly reserve: number;
  /** Calls count as its successes, and retries as its failures. Its time begins at `since`. */
  readonly recent: CallWindow;
  readonly since: number;
}

/** A new budget, with nothing but its reserve. */
export function createBudget(
  { ratio, minRetriesPerSecond }: BudgetOptions,
  now: number,
): Budget {
  const reserve = minRetriesPerSecond * (TTL_MS / 1_000);
  return { ratio, reserve, recent: createWindow(TTL_MS), since: now };
}

/** Counts one call. Not one attempt: retries must not allow further retries. */
export function deposit(budget: Budget, now: number): void {
  record(budget.recent, now - budget.since, "success");
}

/** Takes one retry from the budget; `false`: none is left. */
export function withdraw(budget: Budget, now: number): boolean {
  if (balance(budget, now) < 1) return false;
  record(budget.recent, now - budget.since, "failure");
  return true;
}

/** How many retries are left: a whole number, never below 0. */
export function balance(budget: Budget, now: number): number {
  const { calls, failures: retries } = totals(budget.recent, now - budget.since);
  const granted = budget.reserve + budget.ratio * (calls - retries);
  return Math.max(0, Math.floor(granted - retries + ROUNDING));
}
