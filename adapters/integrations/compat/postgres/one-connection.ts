/**
 * With `max: 1`, programs rely on having one session: statements run in their order, and `set`, a lock, a temporary table
 * or a `begin` holds for those that follow. Until a statement needs that, they are usual calls, which are retried.
 *
 * @module
 */

import type { ReservedConnection, Session } from "../../../../mod.ts";
import { isPureRead } from "../../../../src/statement/classify.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { controlsTransaction, timeoutOf } from "../statements.ts";

export function reserveOn(session: Session): Promise<ReservedConnection> {
  return session.reserve({ timeoutMs: timeoutOf(session), idleTimeoutMs: 0 });
}

export class OneConnection {
  /** How long an unused session is kept; 0: until `release()`. */
  readonly #idleMs: number;
  readonly #onRelease: () => void;
  #connection: ReservedConnection | undefined;
  #hasState = false;
  #isLost = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #lastTurn: Promise<unknown> = Promise.resolve();
  /** If the last turns are reads: the turn before them. Reads need not wait for each other. */
  #beforeReads: Promise<unknown> | undefined;

  constructor(idleMs: number, onRelease: () => void) {
    this.#idleMs = idleMs;
    this.#onRelease = onRelease;
  }

  get isReserved(): boolean {
    return this.#connection !== undefined;
  }

  /** Runs one statement, after those already asked for. */
  run<T>(
    session: Session,
    plan: Plan,
    work: (on: Session | ReservedConnection) => Promise<T>,
  ): Promise<T> {
    const needsSession = plan.loss !== undefined || plan.classification.leavesState ||
      controlsTransaction(plan);
    return this.#inTurn(isPureRead(plan.classification) && !needsSession, () => {
      if (!needsSession && !this.#connection) return work(session);
      this.noteStatement(plan);
      return this.#onConnection(session, work);
    });
  }

  /** Runs `work` on the connection, and nothing else until it ends. It has to pass its statements to `noteStatement`. */
  reserve<T>(session: Session, work: (connection: ReservedConnection) => Promise<T>): Promise<T> {
    return this.#inTurn(false, () => this.#onConnection(session, work));
  }

  noteStatement({ classification }: Plan): void {
    this.#hasState ||= classification.leavesState;
  }

  /** Ends the session. */
  release(): void {
    clearTimeout(this.#timer);
    void this.#connection?.release();
    this.#connection = undefined;
    this.#hasState = this.#isLost = false;
    this.#onRelease();
  }

  #inTurn<T>(isRead: boolean, work: () => Promise<T>): Promise<T> {
    const last = this.#lastTurn;
    this.#beforeReads = isRead ? this.#beforeReads ?? last : undefined;
    const result = (this.#beforeReads ?? last).then(work);
    this.#lastTurn = result.then(() => last, () => last);
    return result;
  }

  /** After a loss the next statement fails, so that nobody goes on unawares without the transaction, role or lock. */
  async #onConnection<T>(
    session: Session,
    work: (connection: ReservedConnection) => Promise<T>,
  ): Promise<T> {
    const connection = this.#connection ?? await this.#reserve(session);
    clearTimeout(this.#timer);
    try {
      return await work(connection);
    } finally {
      const isIdle = connection.transactionState === "idle";
      if (this.#connection === connection) {
        clearTimeout(this.#timer);
        if (this.#isLost || isIdle && !this.#hasState) this.release();
        else if (isIdle && this.#idleMs > 0) {
          this.#timer = setTimeout(() => this.release(), this.#idleMs);
        }
      }
    }
  }

  async #reserve(session: Session): Promise<ReservedConnection> {
    const connection = await reserveOn(session);
    void connection.closed.then(() => this.#isLost ||= this.#connection === connection);
    return this.#connection = connection;
  }
}
