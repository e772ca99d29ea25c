/**
 * What the statements of a transaction do to its session, as far as that matters at the transaction's end.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import { namesLock } from "../call/end-locks.ts";
import type { SessionClient } from "../sessions/state.ts";
import { planFor } from "../statement/statement-cache.ts";

const LISTENS = /^\s*listen\b/i;

/** One transaction's. */
export class SessionUseInTransaction {
  /** Whether a statement may have taken a lock of the session. */
  hasLocked = false;
  readonly #client: SessionClient;
  #hasWorked = false;
  #listenRefusal: string | undefined;

  constructor(client: SessionClient) {
    this.#client = client;
  }

  /** Called before each statement. Most texts need no plan here: that of a long one is not cached. */
  note(text: string): void {
    const { plans, dialect } = this.#client;
    this.hasLocked ||= namesLock(text) && planFor(plans, text, dialect).classification.leavesState;
    if (this.#hasWorked) return;
    this.#listenRefusal = LISTENS.test(text) ? planFor(plans, text, dialect).refusal : undefined;
    this.#hasWorked = this.#listenRefusal === undefined;
  }

  /** Refuses a transaction that only listens: that takes effect with the commit, and then the connection is closed. */
  refusal(): UsageError | undefined {
    return this.#listenRefusal === undefined ? undefined : new UsageError(this.#listenRefusal);
  }
}
