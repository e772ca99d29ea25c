/**
 * The end of a client's session that the client did not ask for: its connection broke, or was closed after a timeout.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import type { Answered } from "./messages.ts";
import { isTimeout } from "./to-pg-error.ts";

const ROLLBACK = /^\s*rollback(?:\s+(?:work|transaction))?\s*;?\s*$/i;
const TO_SAVEPOINT = /^\s*rollback\s+(?:(?:work|transaction)\s+)?to\b/i;
const ROLLED_BACK: Answered = { rows: [], fields: [], rowsAffected: 0, command: "ROLLBACK" };

/** Made when the session is lost. */
export class SessionLoss {
  readonly error: Error;
  /** A timeout is no `error` of the pool, on which applications may exit. */
  readonly isTimeout: boolean;
  /** A timeout ended a transaction. Tools send `rollback` next, and would throw its error instead of the timeout. */
  #awaitsRollback: boolean;
  readonly #report: () => void;

  /** `report` tells the client, after the statement that was running has ended, as with `pg`. */
  constructor(error: Error, endsTransaction: boolean, report: () => void) {
    this.error = error;
    this.isTimeout = isTimeout(error);
    this.#awaitsRollback = this.isTimeout && endsTransaction;
    this.#report = report;
    if (!this.#awaitsRollback) setImmediate(report);
  }

  /** The answer to a text, if it is the `rollback` that is awaited. */
  answerTo(text: string): Answered | undefined {
    if (!this.#awaitsRollback || !ROLLBACK.test(text)) return undefined;
    this.#awaitsRollback = false;
    setImmediate(this.#report);
    return ROLLED_BACK;
  }

  /** Whether the text fails with the timeout itself: a nested transaction's `rollback to`. */
  repeatsFor(text: string): boolean {
    return this.#awaitsRollback && TO_SAVEPOINT.test(text);
  }
}
