/**
 * Keeps a pooled connection from one statement to the next, watches it in between, and gives it back so that the next
 * caller finds nothing of its session. The pool proxy uses this by itself; a client sends its statements through
 * `transactions/connection-holder.ts`.
 *
 * @module
 */

import { type Bound, succeeds } from "../async/wait.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Answer } from "../model/result.ts";
import type { Dialect } from "../model/statement.ts";
import type { Connection } from "../ports/connector.ts";
import type { Clock, Timer } from "../ports/runtime.ts";
import { baselineOfProcess } from "./session-reset/baseline.ts";
import { clearSession } from "./session-reset/clear-session.ts";
import type { Reading, SessionReadings } from "./session-reset/session-readings.ts";
import {
  canReset,
  commitOf,
  type PoolerTest,
  type ResetOutcome,
  sendWithReset,
} from "./session-reset/with-commit.ts";
import type { Lease } from "./lease.ts";
import type { Pool } from "./pool.ts";
import { endRequest, type RunRequest, send, sendText } from "./send.ts";

/** Holds at most one connection at a time. */
export abstract class LeaseHolder {
  lease: Lease | undefined;
  /** The session has state that only its end removes: the connection is closed afterwards, not used again. */
  isTainted = false;
  /** The session may have state that `reset` can clear. */
  needsReset = false;
  /** A SET may be among that. */
  protected mayHaveSet = false;
  /** The open transaction, or the next request, calls a function or a procedure, which may set a role or settings. */
  runsCode = false;
  /** The reset after its last commit has failed. The connection is closed, and still reports the block of that reset. */
  hasResetFailed = false;
  /** Whether it gives its connection back by `reset`, which also ends locks. Otherwise only a commit resets the session. */
  protected readonly clearsAll: boolean;
  protected readonly clock: Clock;
  /** Behind a pooler, from the first request on. A failed attempt may take the lease, so the pool's readings are kept too. */
  #read: { readonly by: SessionReadings; readonly reading: Reading } | undefined;
  /** One timer that re-reads `#idleUntil` when it fires: a new timer for each statement would cost more than that. */
  #idleTimer: Timer | undefined;
  #idleUntil = Infinity;
  #onIdleEnd: ((isTimeout?: boolean) => void) | undefined;

  constructor(clock: Clock, clearsAll: boolean) {
    this.clock = clock;
    this.clearsAll = clearsAll;
  }

  /** The pool of the connection. Only asked while there is one. */
  protected abstract get pool(): Pool;

  get connection(): Connection | undefined {
    return this.lease?.connection;
  }

  /** A COMMIT or a ROLLBACK has failed, so the transaction may still be open on the connection. */
  noteFailedEnd(): void {
    this.isTainted = true;
  }

  /** A statement runs outside a transaction, where a view or a trigger may leave state that its text does not show. */
  noteUnseenState(): void {
    this.needsReset = true;
  }

  /** Leaves the session's state to the caller, so that no reset follows. Returns whether one was due. */
  waiveReset(): boolean {
    const { needsReset } = this;
    this.needsReset = false;
    return needsReset;
  }

  /** Closes the connection as a failed attempt does: statements may still run on it. */
  abandon(): void {
    if (this.lease) this.pool.destroy(this.lease, "abandoned");
    this.lease = undefined;
  }

  /** Whether the server session is known to belong to the connection. */
  protected get keepsSession(): boolean {
    return false;
  }

  /** Whether it gives the connection up after one transaction, and so needs nothing that is left in the session. */
  protected get endsWithTransaction(): boolean {
    return true;
  }

  /** For `Reset.poolerTest`. */
  protected get poolerTest(): PoolerTest | undefined {
    return undefined;
  }

  /** Called when a reset has gone with the commit. */
  protected noteReset(_outcome: ResetOutcome["reset"]): void {
    this.needsReset = false;
  }

  /** As `send`, for a holder whose session is reset. Behind a pooler, the session is read before its first request. */
  protected sendBeforeReset(connection: Connection, request: RunRequest): Promise<Answer> {
    if (this.#read && connection.inTransaction !== true) this.#read.reading.isComplete = false;
    if (!this.runsCode) return this.#sendAfterReading(connection, request);
    return this.#sendWithReset(connection, request).finally(() => {
      this.runsCode &&= connection.inTransaction === true;
    });
  }

  #sendAfterReading(connection: Connection, request: RunRequest): Promise<Answer> {
    const reading = this.#beginReading(connection);
    if (!reading) return send(connection, request);
    const need = { needsReset: this.needsReset || this.runsCode, isOptional: !this.clearsAll };
    return this.pool.readings.sendFirst(connection, request, reading, need);
  }

  /** `undefined`: the session needs no reading, or it is too late for one. */
  #beginReading(connection: Connection): Reading | undefined {
    if (this.#read || !connection.mayHaveConnectQuery) return undefined;
    const reading: Reading = { found: undefined, isComplete: false };
    this.#read = { by: this.pool.readings, reading };
    // A transaction would show its local settings.
    return connection.inTransaction === true ? undefined : reading;
  }

  async #sendWithReset(connection: Connection, request: RunRequest): Promise<Answer> {
    const { readings } = this.pool, { clearsAll } = this;
    const commit = canReset(connection, readings) && commitOf(connection, request);
    if (!commit) return await this.#sendAfterReading(connection, request);
    const reading = this.#beginReading(connection);
    if (reading) await readings.readAhead(connection, request, reading, !clearsAll);
    if (!readings.isSupported) return await send(connection, request);
    const baseline = connection.mayHaveConnectQuery
      ? baselineOfProcess(readings.known, readings.usual?.settings, true)
      : undefined;
    // A caller who goes on may still work under a function's lock.
    const endsLocks = clearsAll && this.endsWithTransaction;
    const terms = { baseline, endsLocks, poolerTest: this.poolerTest };
    const { reset, ...outcome } = await sendWithReset(connection, request, commit, terms);
    this.hasResetFailed = reset === "failed";
    if (reset === "failed") readings.noteNeeded(this.#read?.reading.opening);
    if (reset !== "skipped") this.noteReset(reset);
    return endRequest(request, outcome);
  }

  /** Calls `onEnd` if the connection is lost before `setBusy`, or is still idle at the time `until`. */
  protected setIdle(until: number, onEnd: (isTimeout?: boolean) => void): void {
    if (!this.lease) return;
    const { connection } = this.lease;
    this.#onIdleEnd = onEnd;
    connection.onLost = () => onEnd();
    // Its end came with the last answer, while nobody listened. The caller gets that answer first.
    if (!connection.usable) this.clock.after(0, () => connection.onLost?.());
    this.#idleUntil = until;
    if (!this.#idleTimer) this.#checkIdle();
  }

  /** If the connection is lost during a statement, the statement's own error reports it. */
  protected setBusy(): void {
    this.#idleUntil = Infinity;
    if (this.lease) this.lease.connection.onLost = undefined;
  }

  /** Returns the connection to the pool as it is, unless it is tainted. */
  protected giveBack(): void {
    const { isTainted } = this;
    const lease = this.detach();
    if (lease) this.pool.release(lease, !isTainted, this.clock.now());
  }

  /** As `giveBack`, after a query of the client's own. Never rejects. */
  protected async giveBackAfter(
    query: (connection: Connection) => Promise<unknown>,
    bound: Bound,
  ): Promise<void> {
    const { isTainted, pool } = this, lease = this.detach();
    if (!lease) return;
    const isFit = !isTainted && await succeeds(() => query(lease.connection), bound);
    pool.release(lease, isFit, this.clock.now());
  }

  /** Rolls back an open transaction, clears the session, and returns the connection to the pool; or closes it. Never rejects. */
  protected async reset(dialect: Dialect, bound: Bound, isOpen = false): Promise<void> {
    const { isTainted, needsReset, mayHaveSet } = this, read = this.#read;
    const keepsSession = read !== undefined && this.keepsSession;
    // The reading counts until the session is cleared.
    this.#read = undefined;
    const lease = this.detach();
    try {
      if (!lease) return;
      const { pool } = this, { connection } = lease;
      const rollBack = () => sendText(connection, "rollback");
      if (connection.usable && isOpen && !(await succeeds(rollBack, bound))) {
        return pool.destroy(lease, "transaction lost");
      }
      const use = { dialect, mayHaveSet, keepsSession, reading: read?.reading };
      // A pooler's server session outlasts a connection that is closed.
      const clears = needsReset && (!isTainted || read?.reading.found !== undefined);
      const isClear = connection.usable &&
        (!clears || await clearSession(connection, pool, bound, use));
      pool.release(lease, isClear && !isTainted, this.clock.now());
    } finally {
      read?.by.end(read.reading);
    }
  }

  /** Closes the connection at once: what was not committed on it is undone. */
  protected destroy(because: CloseReason): void {
    const lease = this.detach();
    if (lease) this.pool.destroy(lease, because);
  }

  /** Gives up the connection for another holder, which has to clear its session. */
  protected passTo(other: LeaseHolder): Lease | undefined {
    other.isTainted = this.isTainted;
    other.runsCode = this.runsCode;
    other.needsReset = other.mayHaveSet = true;
    return this.detach();
  }

  /** Forgets the connection and its state. `undefined`: a failed attempt has closed it already. */
  protected detach(): Lease | undefined {
    const { lease } = this;
    this.setBusy();
    this.#idleTimer?.cancel();
    this.#read?.by.end(this.#read.reading);
    this.#read = undefined;
    this.lease = undefined;
    this.#idleTimer = undefined;
    this.isTainted = false;
    this.needsReset = false;
    this.mayHaveSet = false;
    this.runsCode = false;
    this.hasResetFailed = false;
    return lease;
  }

  #checkIdle(): void {
    this.#idleTimer = undefined;
    if (this.#idleUntil === Infinity) return;
    const leftMs = this.#idleUntil - this.clock.now();
    if (leftMs <= 0) this.#onIdleEnd?.(true);
    else this.#idleTimer = this.clock.background(leftMs, () => this.#checkIdle());
  }
}
