/**
 * With `max: 1`, programs rely on having one session: statements run in their order, and `set`, a lock, a temporary table
 * or a `begin` holds for those that follow. Until a statement needs that, they are usual calls, which are retried.
 *
 * @module
 */

import { type ReservedConnection, type Session, UsageError } from "../../../../mod.ts";
import { isPureRead } from "../../../../src/statement/classify.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { controlsTransaction, timeoutOf } from "../statements.ts";
import { SessionState } from "./session-state.ts";

export async function reserveOn(session: Session): Promise<ReservedConnection> {
  const connection = await session.reserve({ timeoutMs: timeoutOf(session), idleTimeoutMs: 0 });
  const host = connection["~transferHost"];
  if (host.kind === "reserved") host.owner.rejectsFailedCommit = false;
  return connection;
}

/** Without the reset, what functions have left in the session stays, as after a usual call. Only on a tag's own client. */
export function releaseWithoutReset(connection: ReservedConnection): void {
  const host = connection["~transferHost"];
  if (host.kind === "reserved") host.owner.waiveReset();
  void connection.release();
}

export class OneConnection {
  /** How long an unused session is kept; 0: until its client is closed. */
  readonly #idleMs: number;
  #connection: ReservedConnection | undefined;
  /** Whether a statement may have left something. From then on the connection is kept. */
  #hasState = false;
  #state = new SessionState();
  /** Whether the connection is kept between statements, outside a transaction. */
  #isIdle = false;
  #isLost = false;
  #running = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #lastTurn: Promise<unknown> = Promise.resolve();
  /** If the last turns are reads: the turn before them. Reads need not wait for each other. */
  #beforeReads: Promise<unknown> | undefined;

  constructor(idleMs: number) {
    this.#idleMs = idleMs;
  }

  /** Runs one statement, after those already asked for. */
  run<T>(
    session: Session,
    plan: Plan,
    work: (on: Session | ReservedConnection) => Promise<T>,
  ): Promise<T> {
    const { classification, loss } = plan;
    const needsSession = loss !== undefined || classification.leavesState ||
      classification.statements > 1 ||
      controlsTransaction(plan);
    return this.#inTurn(isPureRead(classification) && !needsSession, () => {
      // The last insert may have been another tag's, or have run on another connection.
      if (
        !this.#connection && plan.session?.some(({ reads }) => reads !== undefined) &&
        classification.statements === 1
      ) {
        throw new UsageError(`${loss?.[0]}. Let the insert return it, or run both in sql.begin()`);
      }
      if (!needsSession && !this.#connection) return work(session);
      this.noteStatement(plan);
      return this.#onConnection(session, work);
    });
  }

  /** Runs `work` on the connection, and nothing else until it ends. It has to pass its statements to `noteStatement`. */
  reserve<T>(session: Session, work: (connection: ReservedConnection) => Promise<T>): Promise<T> {
    return this.#inTurn(false, () => this.#onConnection(session, work));
  }

  noteStatement(plan: Plan): void {
    this.#hasState ||= plan.classification.leavesState;
    this.#state.note(plan);
  }

  readonly releaseIfIdle = (): void => {
    if (this.#isIdle) this.release();
  };

  /** Ends the session. */
  release(): void {
    clearTimeout(this.#timer);
    if (this.#connection && !this.#hasState) releaseWithoutReset(this.#connection);
    else void this.#connection?.release();
    this.#connection = undefined;
    this.#hasState = this.#isIdle = this.#isLost = false;
    this.#state = new SessionState();
  }

  #inTurn<T>(isRead: boolean, work: () => Promise<T>): Promise<T> {
    const last = this.#lastTurn;
    this.#beforeReads = isRead ? this.#beforeReads ?? last : undefined;
    const result = (this.#beforeReads ?? last).then(work);
    this.#lastTurn = result.then(() => last, () => last);
    return result;
  }

  /** After a loss the next statement fails, so that nobody goes on unawares without a transaction, role or lock. */
  async #onConnection<T>(
    session: Session,
    work: (connection: ReservedConnection) => Promise<T>,
  ): Promise<T> {
    const connection = this.#connection ?? await this.#reserve(session);
    clearTimeout(this.#timer);
    this.#isIdle = false;
    this.#running++;
    try {
      return await work(connection);
    } finally {
      // A loss during the check is for the next statement to report.
      const isIdle = connection.transactionState === "idle", isLost = this.#isLost;
      if (this.#running === 1 && this.#hasState && this.#state.needsCheck && isIdle) {
        await this.#state.check(connection);
      }
      this.#running--;
      if (this.#connection === connection) this.#keepIfNeeded(isIdle, isLost);
    }
  }

  #keepIfNeeded(isIdle: boolean, isLost: boolean): void {
    clearTimeout(this.#timer);
    this.#isIdle = isIdle && this.#running === 0;
    if (isLost || isIdle && !this.#hasState) this.release();
    else if (isIdle && this.#idleMs > 0) {
      this.#timer = setTimeout(() => this.release(), this.#idleMs);
    }
  }

  async #reserve(session: Session): Promise<ReservedConnection> {
    const connection = await reserveOn(session);
    void connection.closed.then(() => {
      if (this.#connection !== connection) return;
      if (this.#isIdle && !this.#state.mayBeMissed) this.release();
      else this.#isLost = true;
    });
    return this.#connection = connection;
  }
}
