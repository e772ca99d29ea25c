/**
 * The failure of an attempt, as the retry decision reads it. It comes from the connector (`Failure`, still to be
 * classified) or from holdfast itself (`LocalFailure`, already classified): the deadline passed, the signal fired, the
 * endpoint fell silent.
 *
 * @module
 */

import { classifyFailure } from "../outcomes/classify-failure.ts";
import { Failure } from "../model/failure.ts";
import type { Executed, Outcome, OutcomeKind } from "../model/outcome.ts";
import { isAllOrNothing, isBlockWhole, isConcurrentDdl } from "../statement/partial-commits.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { ClassifiedFailure, Operation } from "./state.ts";

/** Internal: the caller gets the error that `to-error.ts` makes of it. */
export class LocalFailure extends Error {
  readonly outcome: Outcome;
  /** The earlier failure of the connection, if that is the reason. */
  readonly earlier: Failure | undefined;
  /** See `ClassifiedFailure`. */
  isMove = false;

  constructor(outcome: Outcome, message: string, earlier?: Failure) {
    super(message);
    this.outcome = outcome;
    this.earlier = earlier;
  }
}

/** The statement was not sent, and the endpoint is not the cause. */
export function unsent(kind: OutcomeKind, message: string, told?: Failure): LocalFailure {
  return new LocalFailure({ kind, scope: "client", executed: "no" }, message, told);
}

/** The call lost its connection in a way that does not count against the endpoint. */
export function disconnected(executed: Executed, message: string, told?: Failure): LocalFailure {
  return new LocalFailure({ kind: "disconnected", scope: "client", executed }, message, told);
}

/** Classifies what an attempt threw. Anything else than these two types is a bug of ours, and is thrown on. */
export function classifyAttempt(
  thrown: unknown,
  endpoint: HealthEndpoint,
  operation: Operation,
): ClassifiedFailure {
  if (thrown instanceof LocalFailure) {
    const { outcome, message, earlier, isMove } = thrown;
    return { outcome, message, failure: undefined, earlier, isMove };
  }
  if (!(thrown instanceof Failure)) throw thrown;
  // Inside a transaction a procedure cannot commit halfway: an error then means that nothing was kept.
  const { pinnedConnection, plan, statement: { classification } } = operation;
  const isInside = pinnedConnection?.lease !== undefined && !pinnedConnection.commits;
  const isPostgres = endpoint.connector.dialect === "postgres";
  const hasBlock = operation.settings !== undefined && !operation.settings.spansTransactions;
  const isWhole = isInside || hasBlock || isPostgres &&
      (classification.statements > 1 ? isAllOrNothing(plan) : isBlockWhole(plan.text));
  const running = isWhole
    ? undefined
    : { ...classification, isConcurrent: isPostgres && isConcurrentDdl(plan.text) };
  return {
    outcome: classifyFailure(thrown, endpoint.connector.dialect, running),
    message: thrown.message,
    failure: thrown,
  };
}
