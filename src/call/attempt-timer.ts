/**
 * The time of one attempt, and what ends it without an answer. One timer serves the deadline, the acquire timeout, the
 * hedge and the liveness check: it is set to the next of them.
 *
 * @module
 */

import { abandoned, began } from "../health/rules/load.ts";
import type { Timer } from "../ports/runtime.ts";
import { aborted, acquireTimeout, deadlinePassed, keepsWaiting } from "./attempt-failures.ts";
import { isSent } from "./deferred-login.ts";
import { unsent } from "./local-failure.ts";
import { noFirstConnection } from "../pool/pool-failure.ts";
import { isOnReplaced, REPLACEMENT_CHECK_MS } from "./replaced-primary.ts";
import type { Lease } from "../pool/lease.ts";
import type { WatchedWork } from "../async/request-watchdog.ts";
import type { Entry } from "../async/deadline-timers.ts";
import type { CallClient } from "./state.ts";
import type { RunningAttempt } from "./running-attempt.ts";
import { actOn, SilenceWatcher } from "./unanswered/silence-watcher.ts";
import { livenessDelayMs } from "./rules/silence.ts";
import { describeServer } from "../health/server-description.ts";

/** Is called when an attempt is still running at `dueAt`. Returns when to call it again. */
export interface OverdueListener {
  overdue(now: number, dueAt: number, attempt: RunningAttempt): number;
}

export class AttemptTimer implements Entry, WatchedWork {
  dueAt = 0;
  place = -1;
  turn = 0;
  previous: Entry | undefined = undefined;
  next: Entry | undefined = undefined;
  timer: Timer | undefined = undefined;
  readonly #client: CallClient;
  readonly #attempt: RunningAttempt;
  /**
   * When the statement could begin: the wait for a connection is not part of the endpoint's latency. Measured in
   * `deadlineTimers.awake` time, so that a busy event loop of our own is not part of it either.
   */
  declare runAt: number;
  /** Whether the connection's running request is one that follows the statement. */
  hasStatementEnded = false;
  /** Until when the attempt may wait for a connection, in `deadlineTimers.awake` time; `undefined`: it had not to wait. */
  #acquireBy: number | undefined;
  /** How many callers the queue had served when that wait began. */
  #servedBefore = 0;
  /** When to look whether that wait is for a login, by the call's `connectTimeoutMs`. */
  #connectBy: number;
  #isAbandoned = false;
  #checkAt: number;
  #isChecked = false;
  #wasSuspect = false;
  #watcher: SilenceWatcher | undefined;
  #overdueAt: number | undefined;
  #listener: OverdueListener | undefined;

  constructor(attempt: RunningAttempt) {
    const { operation } = attempt;
    const { client } = operation.scope;
    this.#client = client;
    this.#attempt = attempt;
    this.runAt = client.deadlineTimers.awake(operation.now) - (operation.batch?.aheadMs ?? 0);
    this.#connectBy = operation.now + operation.connectTimeoutMs;
    this.#checkAt = operation.now +
      livenessDelayMs(operation.plan.pace, client.settings.probe.doubtAfterMs);
  }

  get lease(): Lease | undefined {
    return this.#attempt.lease;
  }

  get until(): number {
    return this.#attempt.operation.deadlineAt;
  }

  get hasWaited(): boolean {
    return this.#acquireBy !== undefined;
  }

  get watcher(): SilenceWatcher {
    return this.#watcher ??= new SilenceWatcher(this.#attempt, this.#wasSuspect);
  }

  /** To be called before the attempt starts. */
  notify(listener: OverdueListener, dueAt: number): void {
    const { endpoint, operation } = this.#attempt;
    this.#wasSuspect = describeServer(this.#client, endpoint, operation.now).isSuspect;
    this.#listener = listener;
    this.#overdueAt = dueAt;
  }

  start(): void {
    const { pool, operation: { scope, signal, now } } = this.#attempt;
    this.#client.requestWatchdog?.add(this, now, scope);
    // A signal that has fired already sends no event.
    if (signal?.aborted === true) this.abort();
    else if (signal !== undefined) pool.abortListeners.add(signal, this);
  }

  stop(): void {
    const { endpoint, pool, operation: { signal } } = this.#attempt;
    this.#client.deadlineTimers.remove(this);
    this.#client.requestWatchdog?.remove(this);
    if (this.#isAbandoned) began(endpoint.member.load);
    if (signal !== undefined) pool.abortListeners.delete(signal, this);
  }

  abort(): void {
    this.#attempt.giveUp(aborted(isSent(this.#attempt)));
  }

  /** Its request was cut off (Workers): a call that never ends must not count as load for ever. */
  onAbandoned(): void {
    this.#isAbandoned = true;
    abandoned(this.#attempt.endpoint.member.load);
  }

  begins(): void {
    this.runAt = this.#client.deadlineTimers.awake(this.#client.runtime.clock.now());
  }

  ends(): void {
    this.hasStatementEnded = true;
  }

  /** The time that counts for the endpoint, which begins after a wait for a slot. */
  ranMs(now: number): number {
    const { operation, lease } = this.#attempt;
    if (operation.transfer) this.#followProgress(now);
    const elapsedMs = this.#client.deadlineTimers.awake(now) - this.runAt;
    const slotAt = lease?.connection.requests?.slotAt ?? -Infinity;
    return slotAt === -Infinity ? elapsedMs : Math.min(elapsedMs, Math.max(0, now - slotAt));
  }

  /** As `ranMs`, with that wait. It only decides when a health check is due: the slots may be taken by a silent server. */
  elapsedMs(now: number): number {
    this.#followProgress(now);
    return this.#client.deadlineTimers.awake(now) - this.runAt;
  }

  waitsFrom(awakeAt: number): void {
    this.#acquireBy = awakeAt + this.#client.settings.pool.acquireTimeoutMs;
    this.#servedBefore = this.#attempt.pool.counts.waited;
  }

  set(now: number): void {
    let dueAt = Math.min(this.#attempt.operation.deadlineAt, this.#checkAt);
    if (this.#overdueAt !== undefined) dueAt = Math.min(dueAt, this.#overdueAt);
    if (!this.lease) {
      dueAt = Math.min(dueAt, this.#acquireDeadline(now), this.#connectBy);
    } else if (this.#isChecked) dueAt = Math.min(dueAt, now + REPLACEMENT_CHECK_MS);
    this.#client.deadlineTimers.set(this, dueAt, now);
  }

  /**
   * When the wait for a connection ends. The timer and the check use this same expression: two that round differently
   * would wake the attempt again and again without ending it.
   */
  #acquireDeadline(now: number): number {
    if (this.lease || this.#acquireBy === undefined) return Infinity;
    return now + this.#acquireBy - this.#client.deadlineTimers.awake(now);
  }

  wake(): void {
    const attempt = this.#attempt;
    if (attempt.isSettled) return;
    const { operation, pool, lease } = attempt;
    const now = pool.clock.now();
    this.#followProgress(now);
    if (now >= operation.deadlineAt) return attempt.giveUp(deadlinePassed(attempt, now));
    const isLate = this.#isChecked || now >= this.#checkAt;
    if (isLate && lease && isOnReplaced(attempt, lease, now)) {
      if (actOn("replaced", attempt) === "giveUp") return;
      // A replaced primary needs no liveness check.
      this.#isChecked = true;
      this.#checkAt = now + REPLACEMENT_CHECK_MS;
    }
    const served = pool.counts.waited - this.#servedBefore;
    if (!lease && now >= this.#connectBy) {
      if (served === 0 && pool.permits.connecting > 0) {
        const failure = noFirstConnection(operation.connectTimeoutMs);
        return attempt.giveUp(unsent("unavailable", failure.message, failure));
      }
      this.#connectBy = now + operation.connectTimeoutMs;
    }
    if (this.#acquireDeadline(now) <= now) {
      if (!keepsWaiting(attempt, served, now)) return attempt.giveUp(acquireTimeout(attempt));
      this.waitsFrom(this.#client.deadlineTimers.awake(now));
    }
    if (this.#overdueAt !== undefined && now >= this.#overdueAt) {
      this.#overdueAt = this.#listener?.overdue(now, this.#overdueAt, attempt);
    }
    if (!attempt.isSettled && now >= this.#checkAt) {
      this.#isChecked = true;
      this.#checkAt = now + this.watcher.check(now);
    }
    if (!attempt.isSettled) this.set(now);
  }

  /** The time in which a stream or a COPY waits for the application is not the endpoint's. */
  #followProgress(now: number): void {
    const { transfer, startedAt, timeoutMs } = this.#attempt.operation;
    const progress = transfer && "progress" in transfer ? transfer.progress : undefined;
    if (!progress) return;
    const since = Math.max(startedAt, progress.waitsSince ?? now);
    this.#attempt.operation.deadlineAt = since + timeoutMs;
    this.runAt = this.#client.deadlineTimers.awake(now) - (now - since);
    this.#checkAt = Math.max(this.#checkAt, since + this.#client.settings.probe.doubtAfterMs);
  }
}
