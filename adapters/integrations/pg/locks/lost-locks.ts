/**
 * A timeout or an abort closes a client's connection, which ends its advisory locks and LISTENs. With `pg` they would
 * last, so the application may catch the error and go on working under a lock that another process has. Here the
 * statement's error says that they have ended. An `error` event that must be handled would end such a process.
 *
 * @module
 */

import { withHoldfastError } from "../../../shared/query-builders/driver-error.ts";

const LOCKS_LOST =
  "That closed the client's connection, so its advisory locks and LISTENs have ended. Stop the work that relies on " +
  "them, and take them again on another client. A statement_timeout keeps the connection";

/** What a client knows about the locks and LISTENs that a timeout or an abort ends. */
export class LostLocks {
  /** Whether the client may have had some before its latest statement. */
  predatesStatement = false;
  /** Whether it may have had some before its checkout. Their holder is then another caller. */
  predatesCheckout = false;
  /** Whether some have ended with the connection. */
  hasLost = false;
  /** Set while a statement's error waits for the catalog. The client must not end before it. */
  waiting: Promise<void> | undefined;
  /** The errors of the last timeout or abort, unless the application has yet to learn what ended with it. */
  #ofCancel: readonly (Error | undefined)[] = [];

  noteCancel(...errors: (Error | undefined)[]): void {
    this.#ofCancel = errors;
  }

  /** Whether a statement's error tells the application of the loss that `error` has caused. */
  isToldByStatement(error: Error): boolean {
    return this.#ofCancel.includes(error);
  }

  /**
   * Passes on the error of a cancelled statement, or one that also reports the loss. A loss that shows only later is
   * reported like that of any connection.
   *
   * @param asking resolves when the catalog has said what the client's functions left in its session, or is too slow
   */
  explain(
    thrown: Error,
    asking: Promise<void> | undefined,
    fail: (error: Error) => void,
  ): void {
    const finish = (): void => {
      this.waiting = undefined;
      if (!this.hasLost) this.#ofCancel = [];
      fail(this.hasLost ? locksLost(thrown) : thrown);
    };
    if (asking === undefined || this.hasLost) finish();
    else this.waiting = asking.then(finish);
  }
}

/** As for the other errors of `holdfast/pg`, `findHoldfastError` says whether the statement ran. */
function locksLost(thrown: Error): Error {
  const error = new Error(`${thrown.message.replace(/\.$/, "")}. ${LOCKS_LOST}`);
  return Object.assign(withHoldfastError(error, thrown), { code: "LOCKS_LOST" });
}

/** Whether a statement's error reports that the client's locks have ended. */
export function isLocksLost(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "LOCKS_LOST";
}
