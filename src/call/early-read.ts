/**
 * Which statements may be sent with a login (`pool/early-reads.ts`). The server's role is not known by then and the
 * connect may still fail, so the answer may be dropped: the statement must have no effect at all, or belong to a
 * transaction, which is only committed after the connection has passed all checks.
 *
 * @module
 */

import type { HealthEndpoint } from "../health/state.ts";
import type { Answer } from "../model/result.ts";
import { inTrace } from "../observability/trace.ts";
import type { Connection } from "../ports/connector.ts";
import { whyNoLonger } from "../routing/select-endpoint.ts";
import { runOn } from "./operation.ts";
import type { Operation } from "./state.ts";

/** A read that was sent with the login of `connection`. */
export interface SentEarly<R> {
  readonly connection: Connection;
  readonly answer: Promise<Answer<R>>;
  /** Of a transaction, which may begin on the connection: no other caller can use that until this is called. */
  readonly take?: () => void;
}

/** Sends the call's statement on a connection that is still logging in; `undefined`: it has to wait. */
export function sendEarlyRead<R>(
  endpoint: HealthEndpoint,
  connection: Connection,
  operation: Operation,
): SentEarly<R> | undefined {
  const { scope, trace, pinnedConnection } = operation;
  const onLogin = pinnedConnection?.onLogin;
  if (!(onLogin ? mayBeginEarly(endpoint, connection, operation) : isPlainRead(operation))) {
    return undefined;
  }
  if (operation.settings && endpoint.connector.appliesSettings !== true) return undefined;
  if (whyNoLonger(scope.client, endpoint, operation, undefined) !== undefined) return undefined;
  if (onLogin !== undefined) {
    onLogin(endpoint, connection);
    let take = (): void => {};
    const answer = new Promise<Answer<R>>((resolve) =>
      take = () => resolve(runOn<R>(endpoint, connection, operation))
    );
    return { connection, answer, take };
  }
  const run = (): Promise<Answer<R>> => runOn<R>(endpoint, connection, operation);
  return { connection, answer: trace === undefined ? run() : inTrace(trace, run) };
}

/** Not where there is a doubt about the endpoint, such as an address that may still lead to a replaced primary. */
function mayBeginEarly(
  { circuit, replacement }: HealthEndpoint,
  connection: Connection,
  { bookmark, attempts }: Operation,
): boolean {
  return connection.runSteps !== undefined && circuit.phase === "closed" &&
    replacement === undefined && bookmark === undefined && attempts === 1;
}

/** By its text, not by the caller's word alone. With a bookmark, a replica's position has to be checked first. */
function isPlainRead(operation: Operation): boolean {
  const { intent, callsUnknown, leavesState, statements } = operation.plan.classification;
  return intent === "read" && callsUnknown !== true && !leavesState && statements === 1 &&
    operation.safety === "read" && operation.bookmark === undefined &&
    !operation.isSecondCopy && operation.pinnedConnection === undefined &&
    operation.batch === undefined;
}
