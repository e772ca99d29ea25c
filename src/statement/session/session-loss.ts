/**
 * Lost session state: whether a text that runs alone on some connection of the pool would leave state there
 * that its caller relies on, or would read another caller's state.
 *
 * A text may use what it sets itself: `set statement_timeout = 0; create index …`. State that nothing after it
 * in the text uses is lost. The text is refused only if that state is its whole effect, or is a lock: its
 * caller would go on as the lock's owner.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { isTry } from "./locks.ts";
import type { SessionMemory, SessionState, SessionUse } from "./session-use.ts";

/** What is wrong with a text, and what to do instead. */
export type SessionLoss = readonly [problem: string, advice: string];

/**
 * The message if a text cannot run in a call of its own: its whole effect or its lock would be lost, or it would read another caller's
 * state. `undefined`: it runs, and what it leaves ends with the call.
 */
export function refusalOf(uses: readonly SessionUse[], dialect: Dialect): string | undefined {
  const loss = uses.some(({ works }) => works)
    ? borrowedBy(uses) ?? lostLock(uses, dialect)
    : lossOf(uses, dialect);
  return loss?.join(". ");
}

/**
 * A lock that the text does not release. One that a statement only waits for is not lost if the text goes on to work under
 * it: `select pg_advisory_lock(1); update …`.
 */
function lostLock(uses: readonly SessionUse[], dialect: Dialect): SessionLoss | undefined {
  let lost: string | undefined, awaited: string | undefined;
  for (const { locks, unlocks, works } of uses) {
    if (unlocks) lost = undefined;
    if (unlocks || works) awaited = undefined;
    if (locks === undefined) continue;
    if (works || isTry(locks)) lost ??= locks;
    else awaited = locks;
  }
  const by = lost ?? awaited;
  return by === undefined ? undefined : wordedState(by, "lock", dialect);
}

/** State that is read before the text itself can have made it. */
function borrowedBy(uses: readonly SessionUse[]): SessionLoss | undefined {
  let hasLeft = false;
  for (const { reads, leaves, works, by } of uses) {
    if (reads !== undefined && !(reads === "variable" && hasLeft)) {
      return wordedMemory(by, reads);
    }
    if (works) return undefined;
    hasLeft ||= leaves !== undefined;
  }
  return undefined;
}

/** Any state that would be lost, or read from another caller; `undefined`: there is none. */
export function lossOf(uses: readonly SessionUse[], dialect: Dialect): SessionLoss | undefined {
  return borrowedBy(uses) ?? unusedState(uses, dialect) ?? lostLock(uses, dialect);
}

/** State that nothing after it in the text uses. */
function unusedState(uses: readonly SessionUse[], dialect: Dialect): SessionLoss | undefined {
  let pending: SessionUse | undefined;
  let hasWorked = false;
  for (const use of uses) {
    // Notifications only reach a caller with a session of its own.
    if (use.leaves === "listen") return wordedState(use.by, use.leaves, dialect);
    if (use.leaves !== undefined) pending = use;
    else if (use.works) {
      pending = undefined;
      hasWorked = true;
    }
  }
  if (pending?.leaves === undefined) return undefined;
  // The end of a script restores what its beginning has set.
  const isPutBack = hasWorked && (pending.leaves === "setting" || pending.leaves === "variable");
  return isPutBack ? undefined : wordedState(pending.by, pending.leaves, dialect);
}

const KEEP = "db.reserve(), which keeps a connection until you release it";

function wordedState(by: string, state: SessionState, dialect: Dialect): SessionLoss {
  const isPostgres = dialect === "postgres";
  const elsewhere = "and the next statement may run on another one";
  switch (state) {
    case "lock":
      return [
        `${by} takes a lock that would end with this call: no connection would hold the lock`,
        `Take it on ${KEEP}` +
        (isPostgres
          ? ", or take one that lasts for a transaction: pg_advisory_xact_lock() in db.transaction()"
          : ""),
      ];
    case "listen":
      return [
        `${by} would end with this call: no notification would arrive`,
        `Use db.listen(channel, listener), or listen on ${KEEP}`,
      ];
    case "setting":
      return [
        `${by} sets something for its connection alone, ${elsewhere}`,
        `Set it in db.transaction() for that transaction, on ${KEEP}, or for all connections: ` +
        (isPostgres
          ? "alter role … set. For one caller there is db.withSession(work, { role, settings })"
          : "set global"),
      ];
    case "variable":
      return [
        `${by} keeps a value on its connection, ${elsewhere}`,
        `Do both in one db.transaction(), or on ${KEEP}`,
      ];
    case "temporary":
      return [
        `${by} creates something that would end with this call`,
        `Create and use it in one db.transaction(), or on ${KEEP}`,
      ];
    case "prepared":
      return [
        `${by} prepares a statement on its connection, and the next one may run on another`,
        `Statements are prepared automatically; to do it yourself, use ${KEEP}`,
      ];
    case "cursor":
      return [
        `${by} opens a cursor on its connection, ${elsewhere}`,
        `Read it in one db.transaction(), or on ${KEEP}`,
      ];
    case "other":
      return [`${by} changes its connection alone, ${elsewhere}`, `Use ${KEEP}`];
  }
}

function wordedMemory(by: string, memory: SessionMemory): SessionLoss {
  const problem =
    `${by} reads what an earlier statement has left on its connection, and that may have been ` +
    "somebody else's";
  const together = `both in one db.transaction(), or on ${KEEP}`;
  switch (memory) {
    case "sequence":
      return [problem, `Let the insert return it (returning id), or run ${together}`];
    case "insertId":
      return [problem, `The insert's own result has it as lastInsertId; or run ${together}`];
    case "rows":
      return [problem, `The statement's own result has rowsAffected; or run ${together}`];
    case "warnings":
    case "variable":
      return [problem, `Run ${together}`];
  }
}
