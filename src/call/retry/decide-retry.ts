/**
 * Retry: what follows a failed attempt. The decision itself is a pure function, `rules/retry.ts`; this file collects what
 * it needs, and updates the call's state.
 *
 * @module
 */

import { CREDENTIALS_FAILED } from "../../model/failure.ts";
import { spareAttempts } from "../../health/hosts.ts";
import { isInLongOutage } from "../../health/long-outage.ts";
import { balance, withdraw } from "../rules/retry-budget.ts";
import { decide, type Situation } from "../rules/retry.ts";
import { delayBefore } from "../rules/retry-delay.ts";
import { elsewhere } from "../../routing/select-endpoint.ts";
import { recordLostCopy, treatAsWrite } from "./second-copy.ts";
import { toError } from "../to-error.ts";
import { countedAttempts, remainingMs } from "../operation.ts";
import type { ClassifiedFailure, Operation } from "../state.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { lastingCause } from "../../outcomes/lasting.ts";
import { detailsOfFailure } from "../../outcomes/error-details.ts";
import { throwIfEnded } from "../prepare-operation.ts";
import { wait } from "../../async/wait.ts";
import { awaitFacts } from "../selection/await-facts.ts";
import { noteLoginRetry } from "../../health/health-state.ts";

/** How many "read-only" refusals one call may follow to another primary. */
const MAX_REROUTES = 3;

/** A call that can go elsewhere does not wait for the next login at a full server: this throws the last refusal. */
export function passFullServer(endpoint: HealthEndpoint, operation: Operation): void {
  const { scope, now, tried } = operation;
  const { counts: { fullPause }, leases } = scope.poolOf(endpoint);
  if (!fullPause || now >= fullPause.until || leases.size > 0) return;
  if (elsewhere(scope.client, { ...operation, tried: [...tried, endpoint.id] })) {
    throw fullPause.failure;
  }
}

/** What the next attempt waits for. Throws the call's error if there is none. */
export function decideRetry(
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
): Promise<void> {
  const { client } = operation.scope;
  const { outcome } = failed;
  const { now } = operation;
  const giveUp = (because: string): never => {
    const first = outcome.kind === "readOnly" ? operation.firstCopy : undefined;
    if (first) throw toError(first.endpoint, operation, first.failed, because);
    throw failed.failure?.passOn ?? toError(endpoint, operation, failed, because);
  };
  noteFailedAttempt(endpoint, operation, failed);
  // The refusal shows that this "read" writes. An earlier attempt may have written already: no repetition.
  if (operation.safety === "write" && operation.mayHaveRun && outcome.executed === "no") {
    return giveUp("an earlier attempt may have written");
  }
  if (operation.native?.receiver?.step) return giveUp("rows were already delivered");
  const situation = situationOf(endpoint, operation, failed);
  const decision = decide(situation);
  const isElsewhere = decision.action === "retry" && decision.where === "elsewhere";
  const isLast = decision.action === "fail";
  const because = isLast ? decision.because : "no primary was found";
  // To wait for the primary would hold up the calls that have credentials.
  const isOfCaller = outcome.scope === "client" && failed.failure?.code === CREDENTIALS_FAILED;
  const missing = isElsewhere || isOfCaller || situation.isLasting
    ? undefined
    : client.hooks.afterFailure(client, operation, {
      ...failed,
      endpoint,
      isLast,
      toError: () => toError(endpoint, operation, failed, because),
    });
  if (missing) {
    operation.waits++;
    return awaitFacts(operation, missing);
  }
  if (isLast) return giveUp(because);
  if (decision.action === "reroute") {
    operation.reroutes++;
    if (operation.reroutes > MAX_REROUTES) {
      return giveUp("every endpoint that was asked is read-only");
    }
    const cause = () => toError(endpoint, operation, failed, "it is the primary");
    return client.hooks.reroute(client, operation, endpoint, cause);
  }
  withdraw(client.budget, now);
  client.bus.emit({
    type: "retry",
    endpoint: endpoint.id,
    kind: outcome.kind,
    attempt: operation.attempts,
    delayMs: decision.delayMs,
  });
  return pause(operation, decision.delayMs);
}

/** Updates what the call knows of its statement, and of the endpoints that it has tried. */
function noteFailedAttempt(
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
): void {
  const { outcome } = failed;
  if (outcome.kind === "readOnly" && failed.failure) {
    treatAsWrite(operation.scope.client, operation);
  }
  // A BEGIN that may have run ended with its connection: it can be repeated.
  if (outcome.executed !== "no" && !operation.pinnedConnection) {
    recordLostCopy(endpoint, operation, failed);
  }
  // An endpoint that fell silent, and answers no probe either, was not brought down by the statement.
  if (outcome.executed !== "no" && failed.failure) operation.lostAttempts++;
  if (!operation.tried.includes(endpoint.id)) operation.tried = [...operation.tried, endpoint.id];
}

function situationOf(
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
): Situation {
  const { scope: { client }, now } = operation;
  const { random } = client.runtime;
  const { retry } = client.settings.execution;
  const { outcome } = failed;
  const isLasting = lastingCause(detailsOfFailure(failed.failure)) !== undefined;
  const hasOther = elsewhere(client, operation);
  // Each endpoint has the whole `connectTimeoutMs`, as each host has in libpq.
  const connectMs = hasOther || outcome.kind !== "unavailable"
    ? Infinity
    : operation.connectBy - now;
  // One attempt finds out whether a long outage is over. Each further one might take a connect's timeout.
  const isGone = !hasOther && outcome.kind === "unavailable" && isInLongOutage(client, endpoint);
  return {
    isLasting,
    outcome,
    attempt: countedAttempts(operation),
    maxAttempts: isGone ? 1 : retry.maxAttempts + spareAttempts(client, endpoint, failed.failure),
    safe: operation.safety,
    inTransaction: operation.pinnedConnection?.lease !== undefined,
    remainingMs: Math.min(remainingMs(operation, now), connectMs),
    elsewhere: hasOther,
    delayMs: delayBefore(retry, operation.attempts, operation.delayMs, random),
    budget: (failed.isMove === true && hasOther) || balance(client.budget, now) >= 1,
  };
}

/**
 * A login that was to tell the endpoint's role has failed, which counts as an attempt. Calls share the next login, so they
 * take nothing from the retry budget, and its event is `probe`, not `retry`. `undefined`: no retry follows.
 */
export function retryLogin(
  endpoint: HealthEndpoint,
  operation: Operation,
): Promise<void> | undefined {
  const { scope: { client }, now } = operation;
  const { retry } = client.settings.execution;
  const kind = endpoint.lastError?.kind;
  if (kind === undefined || kind === "misconfigured") return undefined;
  operation.attempts++;
  const delayMs = delayBefore(retry, operation.attempts, operation.delayMs, client.runtime.random);
  const mayRetry = operation.attempts < retry.maxAttempts && balance(client.budget, now) >= 1 &&
    delayMs < remainingMs(operation, now);
  if (!mayRetry) return undefined;
  noteLoginRetry(endpoint);
  return pause(operation, delayMs);
}

/** Waits for `delayMs`. Rejects when the caller's signal fires or the client is closed. */
async function pause(operation: Operation, delayMs: number): Promise<void> {
  const { client } = operation.scope;
  operation.delayMs = delayMs;
  const how = delayMs > 0 ? await wait(operation.scope, operation.signal, delayMs) : "late";
  // Also after a delay of 0: a call that retries at once would otherwise never see that its deadline has passed.
  operation.now = client.runtime.clock.now();
  throwIfEnded(operation, how, "between two attempts");
}
