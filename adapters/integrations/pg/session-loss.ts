/**
 * Handles the unexpected end of a client's server session: the connection broke, or was closed after a timeout or an
 * abort.
 *
 * @module
 */

import { keepListener } from "../../../src/entries/native-session.ts";
import { isHoldfastError } from "../../../src/errors.ts";
import type { Notice, Notification } from "../../../src/ports/connector.ts";
import { controlOf, transactionCommand } from "../../../src/statement/transaction-control.ts";
import { commandResult, type RawStatementResult } from "./messages.ts";
import { isTimeout } from "./to-pg-error.ts";
import { setImmediate } from "./platform.ts";

/** Receives the asynchronous events of a client's connection: notifications, notices and connection loss. */
export interface SessionListener {
  notified(notification: Notification): void;
  noticed(notice: Notice): void;
  /** Whether the application listens for notices. */
  wantsNotices(): boolean;
  /** Called when the server session is lost. `fatal` is the server's error, if it arrived between statements. */
  lost(fatal: Error | undefined, mustBeHeard: boolean): void;
  /** Called when a checked-out client has lost its connection, and `lost` may follow after its release. */
  mayHaveLost(): void;
  /** Emits `error` on the client's pool, if it has one. Without a listener nothing happens. */
  tellPool(error: Error): void;
  /** Removes the idle client from its pool. */
  leavePool(): void;
  /** Called when a BEGIN has failed because the server session was lost or could not be opened. */
  beginFailed(): void;
}

/**
 * What the pool does with a released client: it keeps the client (`keep`), removes it (`remove`), or removes it and
 * emits an `error` event (`lost`).
 */
export type ReleaseAction = "keep" | "remove" | "lost";

/** Records why a server session was lost, and decides when to report the loss to the client. */
export class SessionLoss {
  readonly error: Error;
  /**
   * Whether a timeout, an abort or a full pool caused the loss. The pool then emits no `error` event, because applications may exit on
   * that event.
   */
  readonly isCancel: boolean;
  /**
   * Whether a timeout or abort ended a transaction and its `rollback` is still expected. That `rollback` must succeed,
   * or libraries would throw its error instead of the original error.
   */
  #awaitsRollback: boolean;
  readonly #report: () => void;

  /** `report` notifies the client of the loss. As with `pg`, it is called after the running statement has failed. */
  constructor(error: Error, endsTransaction: boolean, isAbort: boolean, report: () => void) {
    this.error = error;
    this.isCancel = isAbort || isTimeout(error) ||
      isHoldfastError(error) && error.code === "EXHAUSTED";
    this.#awaitsRollback = this.isCancel && endsTransaction;
    this.#report = report;
    if (!this.#awaitsRollback) setImmediate(report);
  }

  /** Whether the client can answer no further statement. */
  get isFinal(): boolean {
    return !this.#awaitsRollback;
  }

  /** Returns a successful result if `text` is the expected `rollback`, and schedules the report of the loss. */
  emulateRollback(text: string): RawStatementResult | undefined {
    if (!this.#awaitsRollback || !isPlainRollback(text)) return undefined;
    this.#awaitsRollback = false;
    setImmediate(this.#report);
    return commandResult("ROLLBACK");
  }

  /** Whether `text` is a nested transaction's `rollback to`, which must fail with the original error. */
  rethrowsFor(text: string): boolean {
    return this.#awaitsRollback && transactionCommand(text, "postgres") === "rollback to";
  }
}

/** Whether the text only rolls back: it is no script, and begins no further transaction. */
function isPlainRollback(text: string): boolean {
  const { commands, leavesOpen } = controlOf(text, "postgres");
  return commands.length === 1 && commands[0] === "rollback" && !leavesOpen;
}

/** The one signal that cancels a client's statement, whether running or not yet sent. It cannot be reused after an abort. */
export class ClientCancel {
  /** Aborts when the client is destroyed, or when the signal of the pool or of the current caller aborts. */
  readonly signal: AbortSignal;
  readonly #controller = new AbortController();
  #followed: AbortSignal | undefined;
  #isDestroyed = false;

  /** `poolSignal` is the signal of the session that the pool was created with. */
  constructor(poolSignal: AbortSignal | undefined) {
    const { signal } = this.#controller;
    this.signal = poolSignal === undefined ? signal : AbortSignal.any([signal, poolSignal]);
    // With a listener, a combined signal would live as long as the pool's.
    if (poolSignal === undefined) keepListener(signal);
  }

  /** Whether a caller's signal caused the abort. False after `destroy()`. */
  get isAborted(): boolean {
    return !this.#isDestroyed && this.#controller.signal.aborted;
  }

  /**
   * Aborts `signal` when `callerSignal` aborts. Call `unfollow()` after the statement, because the client's next
   * statement may have a different caller.
   */
  follow(callerSignal: AbortSignal | undefined): void {
    this.#followed = callerSignal;
    if (callerSignal?.aborted === true) this.#abort();
    else callerSignal?.addEventListener("abort", this.#abort);
  }

  unfollow(): void {
    this.#followed?.removeEventListener("abort", this.#abort);
    this.#followed = undefined;
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#controller.abort();
  }

  readonly #abort = (): void => this.#controller.abort(this.#followed?.reason);
}
