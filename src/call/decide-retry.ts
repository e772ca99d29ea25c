/**
 * Retry: what follows a failed attempt. The decision itself is a pure function, `rules/retry.ts`; this file collects what
 * it needs, and updates the call's state.
 *
 * @module
 */

import { balance, withdraw } from "./rules/retry-budget.ts";
import { decide, type Decision } from "./rules/retry.ts";
import { delayBefore } from "./rules/retry-delay.ts";
import { elsewhere } from "../routing/select-endpoint.ts";
import { recordLostCopy, treatAsWrite } from "./second-copy.ts";
import { remainingMs } from "./operation.ts";
import type { ClassifiedFailure } from "./local-failure.ts";
import type { CallClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Operation } from "./operation.ts";

/** How many "read-only" refusals one call may follow to another primary. */
const MAX_REROUTES = 3;

export type NextStep =
  | Decision
  /** The call waits for `until`, such as a new primary. If that gives `false`, the call fails with `because`. */
  | { readonly action: "await"; readonly until: Promise<boolean>; readonly because: string };

/** What follows a failed attempt. */
export function decideRetry(
  client: CallClient,
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
): NextStep {
  const { random } = client.runtime;
  const { retry } = client.settings.execution;
  const { outcome } = failed;
  const { now } = operation;
  if (outcome.kind === "readOnly" && failed.failure !== undefined) treatAsWrite(client, operation);
  // A BEGIN that may have run ended with its connection: it can be repeated.
  if (outcome.executed !== "no" && operation.pinnedConnection === undefined) {
    recordLostCopy(endpoint, operation, failed);
  }
  if (!operation.tried.includes(endpoint.id)) operation.tried = [...operation.tried, endpoint.id];
  // The refusal shows that this "read" writes. An earlier attempt may have written already: no repetition.
  if (operation.safety === "write" && operation.mayHaveRun && outcome.executed === "no") {
    return { action: "fail", because: "an earlier attempt may have run" };
  }
  const decision = decide({
    outcome,
    attempt: operation.attempts - operation.reroutes - operation.waits,
    maxAttempts: retry.maxAttempts,
    safe: operation.safety,
    inTransaction: operation.pinnedConnection?.lease !== undefined,
    remainingMs: remainingMs(operation, now),
    elsewhere: elsewhere(client, operation),
    delayMs: delayBefore(retry, operation.attempts, operation.delayMs, random),
    budget: failed.isMove === true || balance(client.budget, now) >= 1,
  });
  const isElsewhere = decision.action === "retry" && decision.where === "elsewhere";
  const { hooks } = client;
  const until = isElsewhere
    ? undefined
    : hooks.afterFailure?.(client, endpoint, operation, outcome);
  if (until !== undefined) return { action: "await", until, because: "no primary was found" };
  if (decision.action === "fail") {
    const recovered = hooks.beforeGivingUp?.(client, endpoint, operation, failed);
    if (recovered === undefined) return decision;
    return { action: "await", until: recovered, because: decision.because };
  }
  if (decision.action === "reroute") {
    if (++operation.reroutes > MAX_REROUTES) {
      return { action: "fail", because: "every endpoint that was asked is read-only" };
    }
    return decision;
  }
  withdraw(client.budget, now);
  operation.delayMs = decision.delayMs;
  client.bus.emit({
    type: "retry",
    endpoint: endpoint.id,
    kind: outcome.kind,
    attempt: operation.attempts,
    delayMs: decision.delayMs,
  });
  return decision;
}
