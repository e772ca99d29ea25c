/**
 * Suspension: a platform such as Vercel stops an instance once the promises given to `waitUntil` have settled. A
 * connection that is open then keeps its place at the server, and no timer runs to close it.
 *
 * So a request that makes a call gives `waitUntil` a promise. When there has been no call for the idle time, the
 * background tasks pause and every connection is closed; then the promise settles. The next call resumes all of it. On
 * a busy instance each request takes over from the one before, so none lasts longer for the calls of others.
 *
 * @module
 */

import { planProbes } from "../health/probes/monitor.ts";
import type { WaitUntil } from "../pool/state.ts";
import type { Timer } from "../ports/runtime.ts";
import type { ClientState, Suspension } from "./client-state.ts";
import { isReliedOn } from "./idle-duties.ts";
import { answeredCallAt } from "../topology/last-answer.ts";

/** The longest idle time: the platform bills an instance that waits. Vercel's guide to pooling advises this timeout. */
const MAX_IDLE_MS = 5_000;
/** The promise settles this long before its request's deadline at the latest, as that of `attachDatabasePool` does. */
const SETTLE_MARGIN_MS = 1_000;
/** The connections are closed this long before the deadline at the latest (our choice). */
const PAUSE_MARGIN_MS = 2_000;
/** How long a request may last if the platform does not say: Vercel's default for `maxDuration`. */
const ASSUMED_DURATION_MS = 300_000;
/** Deadlines are converted from the time of day: two that are this close belong to one request (our choice). */
const SAME_DEADLINE_MS = 5;
/** How long health checks under way and the closing of connections are waited for (our choice). */
const MAX_CLOSING_MS = 5_000;
/** The time between two checks whether they are over (our choice). */
const POLL_MS = 5;

/** The request whose promise keeps the instance running. */
interface Holder {
  readonly settle: () => void;
  readonly deadlineAt: number;
  readonly isDeadlineKnown: boolean;
}

/** The client's suspension, from now on. `undefined`: no timer runs between requests anyway, as in a Durable Object. */
export function suspensionOf(client: ClientState): Suspension | undefined {
  if (!client.runtime.background) return undefined;
  return client.suspension ??= new IdleSuspension(client);
}

class IdleSuspension implements Suspension {
  readonly onPause: Set<() => void> = new Set();
  #idleMs: number;
  readonly #client: ClientState;
  /** The background work under way. */
  #kept = 0;
  #isAttached = false;
  #holder: Holder | undefined;
  #timer: Timer | undefined;
  #usedAt = -Infinity;
  #pausedAt: number | undefined;

  constructor(client: ClientState) {
    this.#client = client;
    this.#idleMs = Math.min(client.settings.pool.idleTimeoutMs || Infinity, MAX_IDLE_MS);
    client.cancels.add(() => {
      if (this.#holder) this.#checkIn(0);
    });
  }

  get isPaused(): boolean {
    return this.#pausedAt !== undefined;
  }

  get stopsProbes(): boolean {
    return this.isPaused && !this.#isBusy;
  }

  attach(idleMs?: number | null): void {
    if (idleMs) this.#idleMs = idleMs;
    this.#isAttached = true;
  }

  noteCall(waitUntil?: WaitUntil): void {
    const client = this.#client;
    if (client.closed) return;
    const now = client.runtime.clock.now();
    this.#usedAt = now;
    const wasPaused = this.isPaused;
    this.#pausedAt = undefined;
    const isNew = this.#takeOver(waitUntil, now);
    if (this.#holder && (isNew || wasPaused)) this.#checkIn(this.#pauseAt - now);
    if (!wasPaused) return;
    planProbes(client);
    for (const { pool } of client.endpoints.values()) pool.ended();
  }

  keep(work: Promise<unknown>): void {
    this.#kept++;
    const end = (): void => void this.#kept--;
    void work.then(end, end);
  }

  awaitClosing(waitUntil: WaitUntil | undefined): void {
    if (!this.isPaused || this.#holder) return;
    const now = this.#client.runtime.clock.now();
    if (!this.#takeOver(waitUntil, now)) return;
    this.#pausedAt = now;
    this.#checkIn(0);
  }

  /** Gives the present request a promise in place of the holder's, unless it ends sooner. Returns whether it did. */
  #takeOver(given: WaitUntil | undefined, now: number): boolean {
    if (given === undefined && !this.#isAttached) return false;
    const { runtime, endpoints } = this.#client;
    const { waitUntil: found, leftMs } = runtime.invocation?.() ?? {};
    const waitUntil = given ?? found;
    // A callback may run in the context of a request that is over.
    if (waitUntil === undefined || (leftMs !== undefined && leftMs <= 0)) return false;
    // Only Vercel is known to suspend. Elsewhere a failover or an alert may depend on an idle client's health checks.
    if (found === undefined && isReliedOn(this.#client)) return false;
    const before = this.#holder;
    const deadlineAt = now + (leftMs ?? ASSUMED_DURATION_MS);
    const isDeadlineKnown = leftMs !== undefined;
    const lastsLonger = !before?.isDeadlineKnown ||
      (isDeadlineKnown && deadlineAt > before.deadlineAt + SAME_DEADLINE_MS);
    // Over HTTP there is no connection to wait for.
    if (!lastsLonger || ![...endpoints.values()].some(({ pool }) => pool.keeps)) return false;
    let settle = (): void => {};
    const closed = new Promise<void>((resolve) => settle = resolve);
    try {
      waitUntil(closed);
    } catch {
      return false; // The request is over.
    }
    this.#holder = { settle, deadlineAt, isDeadlineKnown };
    before?.settle();
    return true;
  }

  /** A reserved connection counts as a running call, but may be kept for good (`listen`): it is not waited for. */
  get #isBusy(): boolean {
    const { running, runningFailover, endpoints } = this.#client;
    let reserved = 0;
    for (const { pool } of endpoints.values()) reserved += pool.permits.reserved;
    return running > reserved || runningFailover !== undefined;
  }

  get #pauseAt(): number {
    let usedAt = this.#usedAt;
    for (const endpoint of this.#client.endpoints.values()) {
      usedAt = Math.max(usedAt, answeredCallAt(endpoint));
    }
    return Math.min(usedAt + this.#idleMs, (this.#holder?.deadlineAt ?? 0) - PAUSE_MARGIN_MS);
  }

  #checkIn(delayMs: number): void {
    const { runtime: { clock }, settings } = this.#client;
    const check = (): void => this.#check();
    const afterMs = Math.max(0, delayMs);
    this.#timer?.cancel();
    this.#timer = settings.pool.allowExitOnIdle === true
      ? clock.background(afterMs, check)
      : clock.after(afterMs, check);
  }

  #check(): void {
    const client = this.#client;
    const holder = this.#holder;
    if (!holder) return;
    const now = client.runtime.clock.now();
    if (this.#pausedAt === undefined) {
      if (this.#isBusy) this.#usedAt = now;
      const leftMs = this.#pauseAt - now;
      if (leftMs > 0 && !client.over) return this.#checkIn(leftMs);
      this.#pausedAt = now;
      for (const giveBack of this.onPause) giveBack();
      for (const { pool } of client.endpoints.values()) pool.closeIdleOnes();
      // A listener of the closed connections may have made a call.
      if (this.#pausedAt === undefined) return;
    }
    const limitAt = Math.min(this.#pausedAt + MAX_CLOSING_MS, holder.deadlineAt - SETTLE_MARGIN_MS);
    if (!this.#isQuiet && now < limitAt) return this.#checkIn(POLL_MS);
    this.#holder = undefined;
    holder.settle();
  }

  /** Whether no connection is open, being opened or being closed, but for reserved ones. */
  get #isQuiet(): boolean {
    const { scope, endpoints } = this.#client;
    return this.#kept === 0 && scope.pending.probes.size === 0 &&
      [...endpoints.values()].every(({ pool }) =>
        pool.size <= pool.permits.reserved && !pool.closer.isClosing
      );
  }
}
