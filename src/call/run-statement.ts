/**
 * Runs the call's statement on its connection, after what has to be checked on that connection first.
 *
 * @module
 */

import type { HealthEndpoint } from "../health/state.ts";
import type { Answer } from "../model/result.ts";
import { inTrace } from "../observability/trace.ts";
import type { Lease } from "../pool/lease.ts";
import { clientFailure } from "../pool/pool-failure.ts";
import { roleQuestion } from "./selection/check-role.ts";
import { endLocks, mayLock } from "./end-locks.ts";
import { runOn } from "./operation.ts";
import type { Operation } from "./state.ts";
import { mayLeak, refuseLeak } from "./refuse-session-state.ts";

/** Is told when the statement begins, if something had to be checked on the connection before it. */
export interface StatementStart {
  begins(): void;
  /** Is told when the statement has ended, if another request follows it. */
  ends?(): void;
}

/** Over HTTP it runs in its caller's context: the application's `fetch` and credentials may depend on the request. */
export function runStatement<R>(
  endpoint: HealthEndpoint,
  lease: Lease,
  operation: Operation,
  start: StatementStart,
): Promise<Answer<R>> {
  return operation.context
    ? operation.context((runChecked<R>).bind(undefined, endpoint, lease, operation, start))
    : runChecked<R>(endpoint, lease, operation, start);
}

function runChecked<R>(
  endpoint: HealthEndpoint,
  lease: Lease,
  operation: Operation,
  start: StatementStart,
): Promise<Answer<R>> {
  // The endpoint was added after the call had been checked.
  if (operation.settings && endpoint.connector.appliesSettings !== true) {
    return Promise.reject(
      clientFailure("NO_SETTINGS", "This endpoint cannot apply a session's settings"),
    );
  }
  const ready = operation.native?.onSent?.(endpoint, lease);
  if (ready) return ready.then(() => runChecked(endpoint, lease, operation, start));
  if (mayLeak(lease.connection, operation)) {
    const refuse = operation.native?.refuseLeak ?? refuseLeak;
    return refuse(endpoint, lease.connection, operation).then(() => {
      start.begins();
      return runTraced<R>(endpoint, lease, operation, start);
    });
  }
  return runTraced<R>(endpoint, lease, operation, start);
}

function runTraced<R>(
  endpoint: HealthEndpoint,
  lease: Lease,
  operation: Operation,
  start: StatementStart,
): Promise<Answer<R>> {
  const { trace } = operation;
  const answer = trace
    ? inTrace(trace, () => runWhenReady<R>(endpoint, lease, operation, start))
    : runWhenReady<R>(endpoint, lease, operation, start);
  if (!mayLock(operation)) return answer;
  // `finally` waits for the promise, although its type omits that.
  return answer.finally(() => {
    start.ends?.();
    return endLocks(operation.scope, endpoint, lease.connection);
  });
}

function runWhenReady<R>(
  endpoint: HealthEndpoint,
  lease: Lease,
  operation: Operation,
  start: StatementStart,
): Promise<Answer<R>> {
  const { client } = operation.scope;
  const { connection } = lease;
  const checksRole = operation.checksRoleOf === endpoint;
  if (!checksRole && !operation.bookmark) return runOn<R>(endpoint, connection, operation);
  const ready = client.hooks.beforeStatement?.(client, endpoint, lease, operation);
  const run = (): Promise<Answer<R>> => {
    if (checksRole) {
      connection.positionCheck = roleQuestion(client, endpoint, connection.positionCheck);
    }
    const answer = runOn<R>(endpoint, connection, operation);
    // A statement that was refused unsent must not leave its check to the next caller.
    if (connection.isPooled === true) connection.positionCheck = undefined;
    return answer;
  };
  if (!ready) return run();
  return ready.then(() => {
    start.begins();
    return run();
  });
}
