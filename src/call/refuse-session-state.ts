/**
 * Refuses session state that its caller would lose, and session state behind a pooler in transaction mode (PgBouncer).
 * There, a `SET`, a lock or a temporary table stays on the server's session, and the next transaction of any other client
 * gets it. With a connection of our own it ends when the connection is closed or cleared.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import type { Failure } from "../model/failure.ts";
import type { Connection } from "../ports/connector.ts";
import type { Left } from "../statement/session/session-use.ts";
import { knownLending, type Lending, lendingOf } from "../health/detect-pooler.ts";
import { openConnection } from "../pool/open-connection.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import type { Batch, Operation, PinnedConnection } from "./state.ts";
import { boundOf } from "../async/wait.ts";
import { clientFailure } from "../pool/pool-failure.ts";

/** The parts of a call that decide whether its session state would be lost. */
interface StateCall {
  readonly pinnedConnection?: PinnedConnection;
  readonly isControl?: boolean | undefined;
  readonly batch?: Batch | undefined;
}

/** Refuses a single call that only leaves session state, such as `SET`: the next call may run on another connection. */
export function refuseSessionState(
  { refusal }: Plan,
  { pinnedConnection, isControl, batch }: StateCall,
): void {
  if (refusal === undefined || isControl || batch) return;
  if (!pinnedConnection) throw new UsageError(refusal);
}

/** Whether `refuseLeak` has to check. Most texts leave no state, and most connections go to the server itself. */
export function mayLeak(
  connection: Connection,
  { statement, pinnedConnection }: Operation,
): boolean {
  return (statement.classification.leavesState || pinnedConnection?.uncommitted !== undefined) &&
    !pinnedConnection?.isOpening &&
    connection.processId === undefined && "processId" in connection;
}

/** Rejects with a `Failure` that carries a `UsageError` for the caller. */
export async function refuseLeak(
  endpoint: HealthEndpoint,
  connection: Connection,
  operation: Operation,
): Promise<void> {
  const { batch, plan, scope: { client } } = operation;
  const plans = batch?.statements.map(({ text }) => planFor(client.plans, text, "postgres")) ??
    [plan];
  const isStandard = connection.reported?.("standard_conforming_strings") === "on";
  const left = plans.map((one) => isStandard ? one.left : one.leftIfEscaped ?? one.left).find(
    Boolean,
  );
  if (!left) return;
  const lending = await lendingFor(endpoint, connection, operation);
  if (lending !== "kept") throw leakFailure(endpoint, lending, left);
}

/** The refusal of `left`. */
export function leakFailure(endpoint: HealthEndpoint, lending: Lending, left: Left): Failure {
  const problem = `what ${left.by} leaves would stay there, for the next client of the session`;
  const error = poolerError(endpoint, lending, `${problem}. ${insteadOf(left)}`);
  return clientFailure(undefined, error.message, error);
}

/** The endpoint is a pooler in transaction mode, or may be. */
export function poolerError({ id }: HealthEndpoint, lending: Lending, problem: string): UsageError {
  const what = lending === "lent" ? "in transaction mode" : "that may be in transaction mode " +
    '(if it is in session mode, say so: pooler: "session" beside the endpoint\'s id)';
  return new UsageError(
    `Endpoint "${id}" is a pooler ${what}: ${problem}. ` +
      "Dumps and migrations need the address of the database itself, or of a pooler in session mode",
    { endpoint: id },
  );
}

/** The pooler's mode, also while the connection is in a transaction. It then waits `connectMs` for another one. */
export async function lendingFor(
  endpoint: HealthEndpoint,
  connection: Connection,
  { scope }: Pick<Operation, "scope">,
  connectMs: number = scope.client.settings.pool.connectTimeoutMs,
): Promise<Lending> {
  const known = knownLending(endpoint, connection);
  if (known !== undefined) return known;
  if (connection.inTransaction !== true) return await lendingOf(scope, endpoint, connection);
  // Inside a transaction, a pooler keeps the session in either mode: the mode is found out on other connections.
  const bound = boundOf(scope, connectMs);
  let other: Connection | undefined;
  try {
    other = await openConnection(endpoint.connector, bound);
    const found = await lendingOf(scope, endpoint, other);
    // If that fails, the mode is unknown: a refusal does less harm than settings that reach another client.
    return other.usable ? found : "unknown";
  } catch {
    return "unknown";
  } finally {
    other?.destroy();
  }
}

function insteadOf({ state, by }: Left): string {
  return state === "setting" && by === "set_config()"
    ? "Give set_config() true as its third argument: then it ends with the transaction"
    : INSTEAD[state] ?? "It needs a session of its own";
}

const INSTEAD: { readonly [State in Left["state"]]?: string } = {
  setting: "Use set local (or set_config(…, true)), which ends with the transaction",
  lock:
    "Use pg_advisory_xact_lock() or pg_try_advisory_xact_lock(), which end with the transaction",
  temporary: "Use create temp table … on commit drop, which ends with the transaction",
  cursor: "Declare the cursor without hold, and read it in its transaction",
};
