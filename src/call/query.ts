/**
 * The whole path of a call: prepare → select → attempt → classify → report → decide, and again from "select" until there
 * is a result or an error.
 *
 * @module
 */

import { withCallerStack } from "../async/caller-stack.ts";
import { wait } from "../async/wait.ts";
import type { Answer, Result, Row } from "../model/result.ts";
import { callerContext } from "../async/caller-context.ts";
import { confirmByWrite, endedAtQuestion } from "./selection/check-role.ts";
import { createAttempt } from "./begin-attempt.ts";
import { HedgedRead, mayHedge } from "./unanswered/hedge.ts";
import { toResult } from "./to-result.ts";
import { type Call, prepareOperation } from "./prepare-operation.ts";
import { attributeFailure } from "./attribute-failure.ts";
import { decideRetry, passFullServer } from "./retry/decide-retry.ts";
import { toError } from "./to-error.ts";
import { beginCall, endCall } from "./in-flight.ts";
import { reportGivenUp, reportSuccess } from "../health/record-attempt.ts";
import { classifyAttempt } from "./local-failure.ts";
import { skipsLostConnection } from "./lost-while-idle.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { CallClient, CallScope, Operation } from "./state.ts";
import { refuseAfterCrashes } from "./retry/crashes.ts";
import { awaitFacts } from "./selection/await-facts.ts";
import { type LastStep, selectServer } from "./selection/select-server.ts";

/**
 * Runs one statement, with retries on any suitable endpoint while that is safe, until its deadline.
 *
 * @param isForCaller as `forCaller(query(…))`, without another promise
 */
export function query<R = Row>(
  scope: CallScope,
  call: Call,
  isForCaller = false,
): Promise<Result<R>> {
  try {
    return run<R>(scope.client, prepareOperation(scope, call), isForCaller);
  } catch (error) {
    return Promise.reject(isForCaller ? withCallerStack(error) : error);
  }
}

/** Goes on with a call whose first attempt was made elsewhere, and has failed. */
export async function retryQuery(
  operation: Operation,
  endpoint: HealthEndpoint,
  thrown: unknown,
): Promise<Result> {
  const { scope } = operation;
  try {
    operation.endpoint ??= endpoint;
    const retry = retryOrThrow(thrown, operation);
    if (retry) await retry;
  } catch (error) {
    scope.client.hooks.ended?.(scope, operation);
    throw error;
  }
  return await run(scope.client, operation, false);
}

/** Every call in flight holds this function's variables, so the steps that need more of them are functions of their own. */
async function run<R>(
  client: CallClient,
  operation: Operation,
  isForCaller: boolean,
): Promise<Result<R>> {
  const isCounted = !operation.pinnedConnection;
  const presence = isCounted ? beginCall(operation.scope, operation.deadlineAt) : undefined;
  try {
    for (let after: LastStep = "start";;) {
      try {
        const selected = selectServer(client, operation, after);
        after = "lacks" in selected ? selected.lacks : "attempt";
        if ("lacks" in selected) await awaitFacts(operation, selected);
        else return succeed(await attemptOnce<R>(client, selected, operation), selected, operation);
      } catch (thrown) {
        const retry = retryOrThrow(thrown, operation);
        if (retry) await retry;
      }
    }
  } catch (error) {
    // The BEGIN of a transaction is not a call of its own: the transaction reports when it gives up.
    if (isCounted) reportGivenUp(client, error, operation.attempts);
    // As with a driver that tries to connect, an open circuit must not fail a page's prerendering.
    if (operation.attempts === 0 && client.runtime.mayPrerender?.()) {
      await wait(operation.scope, undefined, 1);
    }
    throw isForCaller ? withCallerStack(error) : error;
  } finally {
    client.hooks.ended?.(operation.scope, operation);
    if (isCounted) endCall(client, presence);
  }
}

function succeed<R>(answer: Answer<R>, chosen: HealthEndpoint, operation: Operation): Result<R> {
  const { endpoint = chosen } = operation; // with a hedged read: the endpoint that answered
  const result = toResult(endpoint, operation, answer); // classify
  reportSuccess(operation.scope.client, endpoint, operation); // report
  if (endpoint.member.confirmedAt === undefined) confirmByWrite(endpoint, operation);
  return result;
}

/**
 * What is no failure of an attempt, such as the lack of an endpoint, is thrown on.
 * Not async: calls that are woken together have to go on after the same number of microtasks, to keep their order.
 */
function retryOrThrow(thrown: unknown, operation: Operation): Promise<void> | undefined {
  const { endpoint, scope: { client } } = operation;
  if (!endpoint) throw thrown;
  if (client.hooks.skipsStaleReplica?.(client, endpoint, operation, thrown) === true) {
    return undefined;
  }
  if (endedAtQuestion(endpoint, operation, thrown)) return undefined;
  if (skipsLostConnection(endpoint, operation, thrown)) return undefined;
  const failed = classifyAttempt(thrown, endpoint, operation); // classify
  attributeFailure(client, endpoint, operation, failed); // report
  const checked = refuseAfterCrashes(
    operation.scope,
    operation,
    () => toError(endpoint, operation, failed, "it could crash another server"),
  );
  if (!checked) return decideRetry(endpoint, operation, failed); // decide
  return checked.then(async () => {
    operation.now = client.runtime.clock.now();
    await decideRetry(endpoint, operation, failed);
  });
}

export function hasHttp({ endpoints }: CallClient): boolean {
  for (const { connector } of endpoints.values()) if (connector.transport === "http") return true;
  return false;
}

function attemptOnce<R>(
  client: CallClient,
  endpoint: HealthEndpoint,
  operation: Operation,
): Promise<Answer<R>> {
  operation.attempts++;
  operation.endpoint = endpoint;
  if (endpoint.pool.counts.fullPause) passFullServer(endpoint, operation);
  const isHedged = mayHedge(client, operation);
  if (isHedged ? hasHttp(client) : endpoint.connector.transport === "http") {
    operation.context ??= callerContext();
  }
  return new Promise((resolve, reject) => {
    const attempt = isHedged
      ? new HedgedRead<R>(endpoint, operation)
      : createAttempt<R>(endpoint, operation);
    attempt.start(resolve, reject);
  });
}
