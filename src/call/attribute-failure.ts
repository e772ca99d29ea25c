/**
 * Failure accrual (Finagle): what a failed attempt counts for in the endpoint's circuit breaker and load.
 *
 * A broken connection counts only if a probe fails as well. A server that ends its sessions (a pooler's restart,
 * pg_terminate_backend) fails every statement under way at once and is well a moment later; counted one by one, these
 * failures would take a healthy endpoint out of service.
 *
 * @module
 */

import { redact } from "../outcomes/redact.ts";
import { hasUnansweredCheck, recordFailedRequest } from "../pool/reached.ts";
import {
  countFailure,
  type FailureContext,
  reportBrokenConnection,
  reportEndpointFailure,
  reportFailure,
} from "../health/record-attempt.ts";
import { detailsOfFailure } from "../outcomes/error-details.ts";
import { LocalFailure } from "./local-failure.ts";
import type { CallClient, CallScope, ClassifiedFailure, Operation } from "./state.ts";
import { recordError } from "../health/unavailable-reason.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { secretsOf } from "./operation.ts";
import { abandoned, ended, failed } from "../health/rules/load.ts";
import { Failure } from "../model/failure.ts";
import type { RunningAttempt } from "./running-attempt.ts";
import { isAlive } from "../health/probes/requests.ts";

/** Reports a failed attempt to the circuit breaker: at once, or after a probe if only the connection broke. */
export function attributeFailure(
  client: CallClient,
  endpoint: HealthEndpoint,
  operation: Operation,
  { outcome, message, failure }: ClassifiedFailure,
): void {
  // An unanswered health check shows a new client that it has reached a server. Giving up an attempt must not erase that.
  const keepsLastError = failure === undefined && hasUnansweredCheck(endpoint);
  // For the error of later calls that find no endpoint.
  if (outcome.scope === "endpoint" && !keepsLastError) {
    recordFailedRequest(endpoint, failure);
    const secrets = secretsOf(operation);
    const fields = detailsOfFailure(failure, secrets);
    recordError(endpoint, {
      kind: outcome.kind,
      message: failure ? redact(failure, secrets) : message,
      fields,
    }, client.runtime.clock.now());
  }
  countFailure(endpoint, operation, outcome);
  const isLine = outcome.kind === "disconnected" && outcome.scope === "endpoint" &&
    failure !== undefined && outcome.relayed === undefined;
  if (!isLine) return reportFailure(client, endpoint, operation, outcome);
  const context = { round: operation.circuitRound, by: "query" } as const;
  reportAfterProbe(operation.scope, endpoint, context, reportBrokenConnection);
}

/** Counts a failure of the endpoint if it answers no probe either. */
export function reportAfterProbe(
  scope: CallScope,
  endpoint: HealthEndpoint,
  context: FailureContext = { round: endpoint.circuit.round, by: "query" },
  reportAlive?: typeof reportBrokenConnection,
): void {
  const reported = isAlive(scope, endpoint).then((alive) => {
    if (alive) reportAlive?.(scope.client, endpoint, context.round);
    else reportEndpointFailure(scope.client, endpoint, "disconnected", context);
  });
  scope.keep(reported);
}

/**
 * Corrects the load that balancing compares. A refused statement counts as an answer; a broken connection counts as a very
 * slow one, or an endpoint that fails fast would look like the fastest.
 */
export function recordLoadFailure(attempt: RunningAttempt, reason: Error, elapsedMs: number): void {
  const { endpoint: { member: { load } }, operation: { now }, lease } = attempt;
  // The request never got a slot.
  if (lease?.connection.requests?.slotAt === Infinity) abandoned(load);
  else if (reason instanceof Failure) {
    // Our own side did not send it: this says nothing about the endpoint.
    const isOurs = reason.origin === "client" || reason.judged?.scope === "client";
    if (isOurs && reason.phase === "connecting") abandoned(load);
    else if (reason.connection === "usable") ended(load, elapsedMs, now);
    else failed(load, elapsedMs, now);
  } else if (
    !lease || !(reason instanceof LocalFailure) || reason.outcome.kind === "aborted"
  ) abandoned(load);
  else failed(load, elapsedMs, now);
}
