/**
 * Session state of `holdfast/pg` behind a pooler in transaction mode. State inside a transaction runs as with `pg`, because a
 * transaction has its session for itself: its COMMIT is refused unless it has removed that state. An advisory lock would
 * outlast even a rollback, and is refused at once. The plain ones do not come here (`adapters/integrations/pg/locks/`).
 *
 * @module
 */

import type { HealthEndpoint } from "../health/state.ts";
import { sendText } from "../pool/send.ts";
import type { Connection } from "../ports/connector.ts";
import { outlasts } from "../statement/session/left-to-others.ts";
import type { Left, StateStep } from "../statement/session/session-use.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { leakFailure, lendingFor, refuseLeak } from "./refuse-session-state.ts";
import type { Operation, UncommittedState } from "./state.ts";

/** For `NativeStatement.refuseLeak`. */
export async function refuseNativeLeak(
  endpoint: HealthEndpoint,
  connection: Connection,
  operation: Operation,
): Promise<void> {
  const { plan, pinnedConnection: pinned } = operation;
  if (!pinned) return await refuseLeak(endpoint, connection, operation);
  // The server may read the text otherwise than its plan does.
  if (plan.leftIfEscaped && connection.reported?.("standard_conforming_strings") !== "on") {
    await refuseLeak(endpoint, connection, operation);
  }
  if (!connection.inTransaction) pinned.uncommitted = undefined;
  const { control } = plan;
  const { uncommitted } = pinned;
  if (!plan.left && !uncommitted) return;
  const staysOpen = control?.movesBoundary ? control.leavesOpen : connection.inTransaction;
  if (!uncommitted && !staysOpen) return await refuseLeak(endpoint, connection, operation);
  const hasFailed = connection.transactionState === "failed";
  const after = follow(uncommitted ?? { left: [], saved: [] }, plan, hasFailed, staysOpen);
  if ("by" in after) {
    const lending = await lendingFor(endpoint, connection, operation);
    if (lending === "kept") return;
    // As after any COMMIT that fails, the transaction is over.
    if (uncommitted && control?.endsOther) await sendText(connection, "rollback");
    throw leakFailure(endpoint, lending, after);
  }
  if (staysOpen) pinned.uncommitted = after;
}

/**
 * The transaction's state after the text, or what the text would leave to other clients. It counts as if it succeeded:
 * after an error only a rollback runs.
 */
function follow(
  { left, saved }: UncommittedState,
  { effects = [] }: Plan,
  hasFailed: boolean,
  staysOpen: boolean | undefined,
): UncommittedState | Left {
  for (const [at, { verb, changes: [change], steps }] of effects.entries()) {
    if (change?.kind === "end") {
      // An error may keep a script from reaching a later ROLLBACK.
      const rollsBack = at === 0 && (hasFailed || verb === "rollback" || verb === "abort");
      if (rollsBack) {
        left = [];
        saved = [];
      } else if (left[0]) return left[0];
    }
    if (change?.kind === "savepoint") saved = left.reduce(afterStep, saved);
    if (change?.kind === "rollback to") left = saved.reduce(afterStep, left);
    const lock = steps.find(isLock);
    if (lock) return lock;
    left = steps.reduce(afterStep, left);
  }
  return left.find((one) => !staysOpen || !isRemovable(one)) ?? { left, saved };
}

function afterStep(left: Left[], step: StateStep): Left[] {
  if (typeof step === "string") return left.filter((one) => outlasts(one, new Set([step])));
  // A refused COMMIT would not remove it.
  if (step.state === "prepared") return left;
  const isListed = left.some(({ state, name }) => state === step.state && name === step.name);
  return isListed ? left : [...left, step];
}

function isLock(step: StateStep): step is Left {
  return typeof step !== "string" && step.state === "lock";
}

function isRemovable({ state, name }: Left): boolean {
  return typeof name === "string" && state !== "listen" && state !== "other";
}
