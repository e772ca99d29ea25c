/**
 * Session reset: clears the state that statements left on a reserved connection before the next caller gets it.
 *
 * @module
 */

import { clearSession } from "../pool/clear-session.ts";
import type { Lease } from "../pool/lease.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { noResponse } from "../pool/pool-failure.ts";
import { type Bound, withTimeout } from "../async/wait.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { SessionScope } from "../sessions/state.ts";
import { sendText } from "../ports/send.ts";

/**
 * State that only the end of the session removes: prepared statements (the connector's own may have gone as well), loaded
 * libraries, the seed of `random()`, connections of dblink, the origin and the temporary slots of replication.
 */
const STAYS = /\b(?:prepare|deallocate|discard|load|setseed)\b|dblink|replication_/i;

/** The session state of one reserved connection. */
export class SessionChanges {
  /** Whether the session listens, or holds a lock: then it may be idle without a limit. */
  listens = false;
  locks = false;
  #mayHaveSet = false;
  #state: "nothing" | "something" | "for good" = "nothing";

  /** Called before each statement. */
  note({ text, session, classification }: Plan): void {
    for (const { leaves } of session ?? []) {
      this.listens ||= leaves === "listen";
      this.locks ||= leaves === "lock";
    }
    const { intent, leavesState, callsUnknown, queryType } = classification;
    this.#mayHaveSet ||= leavesState;
    const isDoubtful = leavesState || callsUnknown === true || queryType === "procedure";
    // The query of a cursor is not classified.
    const mayStay = leavesState || intent === "session";
    if (intent === "unknown" || mayStay && STAYS.test(text)) this.#state = "for good";
    else if (isDoubtful && this.#state === "nothing") this.#state = "something";
  }

  /** The caller knows of state that no text has shown. */
  noteHidden(): void {
    if (this.#state === "nothing") this.#state = "something";
  }

  /** Rolls back an open transaction, clears the session, and returns the connection to the pool; or closes it. Never rejects. */
  async giveBack(
    scope: SessionScope,
    endpoint: HealthEndpoint,
    lease: Lease,
    isOpen: boolean,
  ): Promise<void> {
    const { settings, runtime: { clock }, dialect } = scope.client;
    const pool = scope.poolOf(endpoint);
    const { connection } = lease;
    const bound = { clock, limitMs: settings.probe.timeoutMs, cancels: scope.cancels };
    if (connection.usable && isOpen && !(await rollBack(lease, bound))) {
      return pool.destroy(lease, "transaction lost");
    }
    // A connector that does not report the transaction state may have left one open.
    const isKnown = connection.transactionState !== undefined ||
      connection.inTransaction !== undefined;
    const isFit = this.#state === "nothing" && isKnown ||
      this.#state === "something" && connection.usable &&
        await clearSession(connection, dialect, bound, this.#mayHaveSet);
    pool.release(lease, isFit, clock.now());
  }
}

async function rollBack({ connection }: Lease, bound: Bound): Promise<boolean> {
  try {
    await withTimeout(sendText(connection, "rollback"), bound, () => {
      return noResponse("The transaction was not rolled back in time");
    });
    return true;
  } catch {
    return false;
  }
}
