/**
 * Opens a pool's connections: when a caller has waited long enough, or when there are fewer than
 * the minimum. It opens a limited number at a time (`rules/connect-ramp.ts`), and pauses at a server
 * that has just refused one.
 *
 * @module
 */

import { afterLogin, type ConnectRamp, freshRamp, lowered, rampAt } from "./rules/connect-ramp.ts";
import { connectsToBegin, mayGrow, sizeOf } from "./rules/permits.ts";
import { mayLackCaller } from "../outcomes/about-server.ts";
import { classifyFailure } from "../outcomes/classify-failure.ts";
import type { ConnectReason } from "../model/connection-event.ts";
import type { Failure } from "../model/failure.ts";
import type { Connector } from "../ports/connector.ts";
import type { Timer } from "../ports/runtime.ts";
import { isAnyUsable } from "./lease.ts";
import { openConnection } from "./open-connection.ts";
import { type PoolCounts, recordConnect } from "./pool-counts.ts";
import { cancelAll, type CancelSet } from "../async/wait.ts";
import { type Backoff, backoffMs, nthDraw } from "../time/backoff.ts";
import type { PoolParts } from "./pool-parts.ts";

/** The pauses after refused connections, if others are open; the first is as long as a circuit's. */
const REFUSED_PAUSES = { firstMs: 1_000, maxMs: 10_000, jitterRatio: 0.1 };
/** Callers that wait cut them short, so that the pool soon grows again (our choice). */
const WANTED_PAUSES = { firstMs: 1_000, maxMs: 1_500, jitterRatio: 0.1 };
/** At a full server, new callers that no open connection serves share one login after these pauses (our choice). */
const FULL_PAUSES = { firstMs: 10, maxMs: 200 };
/**
 * Callers wait for the time of a connect before one is begun for them, but no longer than this: to a distant server a
 * connect takes long, and so does every answer.
 */
const MAX_WAIT_MS = 10;
/**
 * Opens one more connection when callers have waited this long together within a second, even if
 * none of them waited long: ten callers at six connections wait 6 ms each, all the time. It is a
 * tenth of what one connection can serve in that second: with less use it is not worth its place at
 * the server (our choice).
 */
const ENOUGH_WAITED_MS = 100;
/**
 * The time over which waits are added up. At most one connection is opened for them in it, so a
 * busy moment opens one at most.
 */
const WAITS_SPAN_MS = 1_000;

/** Opens connections and hands them to the pool. Counts `connecting`. */
export class ConnectionFactory {
  #connector: Connector;
  readonly #host: PoolParts;
  #ramp: ConnectRamp;
  readonly #cancels: CancelSet = new Set();
  /** Whether to keep the minimum open. */
  #isWarm = false;
  /** The connects that were refused in a row, the time of the last one, and `counts.created` then. */
  #refusals = 0;
  #refusedAt = -Infinity;
  #createdThen = 0;
  /** When a caller last got a connection from the queue. */
  #servedAt = -Infinity;
  #growAt = 0;
  /** How often the connects under way were cancelled for lack of callers. */
  #cancelled = 0;
  #growTimer: Timer | undefined;
  /**
   * The time that callers have waited since `#waitedSince`; `Infinity`: a connection was opened for
   * it.
   */
  #waitedMs = 0;
  #waitedSince = -Infinity;

  constructor(connector: Connector, host: PoolParts) {
    this.#connector = connector;
    this.#ramp = freshRamp(host.limits);
    this.#host = host;
  }

  /** Keeps the minimum open from now on, or no longer. */
  warm(isWarm: boolean): void {
    this.#isWarm = isWarm;
    this.grow();
  }

  /** Begins as many connects as are worth it now. */
  grow(): void {
    // Every call that queues at a full pool comes here: it must not read the clock or allocate.
    if (!this.#host.isClosed && this.#hasRoom) this.#growNow();
  }

  /** Time only lowers the ramp's limit, so `false` needs no look at the clock. */
  get #hasRoom(): boolean {
    const { permits, limits } = this.#host;
    return mayGrow(permits, limits.min, this.#ramp.maxConnecting);
  }

  #hasRoomAt(now: number): boolean {
    const { permits, limits } = this.#host;
    this.#ramp = rampAt(this.#ramp, limits, permits.connecting, now);
    return this.#hasRoom;
  }

  /**
   * Opens one more although no caller waits in the queue: for the minimum only beside those that are open. `undefined`:
   * it may not. Never rejects.
   */
  openOne(because: "minimum" | "first need"): Promise<void> | undefined {
    const { leases, clock } = this.#host;
    if (because === "minimum" && leases.size === 0) return undefined;
    return this.#mayOpenSpare(clock.now()) ? this.connect(because) : undefined;
  }

  #mayOpenSpare(now: number): boolean {
    const { isClosed, keeps } = this.#host;
    return !isClosed && keeps && now >= this.#pausedUntil && this.#hasRoomAt(now);
  }

  /** The end of the pause after a refused connection. Any new connection ends it, also that of a probe. */
  get #pausedUntil(): number {
    const { counts, permits } = this.#host;
    if (counts.created !== this.#createdThen) return 0;
    return this.#refusedAt +
      this.#pauseMs(this.#refusals, permits.waiting > 0 ? WANTED_PAUSES : REFUSED_PAUSES);
  }

  #pauseMs(refusals: number, backoff: Backoff): number {
    return backoffMs(refusals, nthDraw(this.#host.offset, refusals), backoff);
  }

  /** One login at a time. Without an open connection, its refusal is that of all callers that waited for it. */
  #growAtFullServer(pause: NonNullable<PoolCounts["fullPause"]>, now: number): void {
    const { permits, leases, waiters } = this.#host;
    if (permits.connecting > 0) return;
    const isCold = !isAnyUsable(leases);
    if (isCold) this.#refuseAll(pause.failure, pause.at);
    const newest = waiters.at(permits.waiting - 1);
    if (!newest) return;
    const isUrgent = isCold || newest.waitsSince > pause.at && this.#servedAt < pause.at;
    const dueAt = isUrgent ? pause.until : this.#pausedUntil;
    if (now < dueAt) return this.#growLater(now, dueAt);
    // The pools of other requests wait for this login.
    pause.until = now + this.#pauseMs(pause.count, FULL_PAUSES);
    void this.connect();
  }

  #growNow(): void {
    const { permits, leases, waiters, counts } = this.#host;
    if (permits.waiting === 1 && waiters.at(0)?.wasRefused && leases.size > 0) return;
    const now = this.#host.clock.now();
    if (!this.#hasRoomAt(now)) return;
    if (counts.fullPause && permits.waiting > 0) {
      return this.#growAtFullServer(counts.fullPause, now);
    }
    const isPausing = now < this.#pausedUntil;
    if (!isPausing || leases.size === 0) this.#beginConnects(now, isPausing);
    if (permits.waiting > permits.connecting && this.#hasRoom) {
      this.#growLater(now, this.#pausedUntil);
    }
  }

  /** Begins the connects that waiting callers and the pool's minimum need. */
  #beginConnects(now: number, isPausing: boolean): void {
    const { permits, leases, counts, limits, keeps, earlyReads } = this.#host;
    const isForCallers = this.#host.watch.isPaused?.() === true;
    const isWarm = this.#isWarm && !isPausing && !isForCallers;
    // No caller waits for the minimum, so the ramp does not apply to it.
    const min = Math.min(limits.min, sizeOf(permits) - permits.connecting + limits.maxConnecting);
    const wanted = connectsToBegin(
      permits,
      { min: isWarm ? min : 0, maxConnecting: this.#ramp.maxConnecting },
      (place) => this.#waitLeftMs(place, now) <= 0,
    );
    for (let n = wanted; n > 0; n--) void this.connect();
    // After a refusal a connect is tried although no caller waits. So it is known whether new connections can be opened
    // before they are needed, and before the open ones may be closed.
    const isTestWorthIt = counts.refusal !== undefined && !counts.isFull && keeps &&
      !earlyReads && leases.size > 0 && permits.connecting === 0;
    if (wanted === 0 && !isForCallers && isTestWorthIt) {
      void this.connect("callers waited");
    }
  }

  /**
   * Adds up the waits of callers. If all of them wait a little all the time, no single wait is long
   * enough to open a connection.
   */
  served(waitedMs: number, now: number): void {
    this.#servedAt = now;
    // The first caller has waited for a whole connect, which is no reason for a second one.
    if (this.#host.counts.waited === 1) return;
    if (now - this.#waitedSince >= WAITS_SPAN_MS) {
      this.#waitedSince = now;
      this.#waitedMs = 0;
    }
    this.#waitedMs += waitedMs;
    const { permits } = this.#host;
    if (!(this.#waitedMs >= ENOUGH_WAITED_MS) || this.#waitedMs === Infinity) return;
    // A request's first caller waits for a whole connect, which is no reason for a second one.
    if (this.#host.earlyReads && permits.waiting === 0) return;
    if (permits.connecting > 0 || !this.#mayOpenSpare(now)) return;
    this.#waitedMs = Infinity;
    void this.connect("callers waited");
  }

  /**
   * Cancels the connects under way, and uses another connector from now
   * on.
   */
  restart(connector: Connector): void {
    this.#connector = connector;
    this.#refusedAt = -Infinity;
    cancelAll(this.#cancels);
  }

  /** A login has failed, or a connection in use was lost. */
  lowerRamp(): void {
    this.#ramp = lowered(this.#host.limits, this.#host.clock.now());
  }

  /** Cancels the connects under way. That is no refusal by the server. */
  cancel(): void {
    this.#cancelled++;
    cancelAll(this.#cancels);
  }

  /** Cancels the connects under way, because the pool is closed. */
  stop(): void {
    this.#growTimer?.cancel();
    cancelAll(this.#cancels);
  }

  /**
   * How much longer the caller at that place in the queue waits before a connection is opened for
   * it. None, if connections are never returned.
   */
  #waitLeftMs(place: number, now: number): number {
    const waiter = this.#host.waiters.at(place);
    if (!this.#host.keeps || !waiter) return 0;
    return waiter.waitsSince + Math.min(this.#host.counts.connectMs ?? Infinity, MAX_WAIT_MS) - now;
  }

  #growLater(now: number, dueAt: number): void {
    if (this.#growTimer && this.#growAt <= dueAt) return;
    this.#growTimer?.cancel();
    this.#growAt = dueAt;
    const { clock, permits } = this.#host;
    const delayMs = Math.max(this.#waitLeftMs(permits.connecting, now), dueAt - now);
    // At least a moment, so that this does not loop: a caller that could be served at once was.
    this.#growTimer = clock.background(Math.max(1, delayMs), () => {
      this.#growTimer = undefined;
      this.grow();
    });
  }

  /** Why the next connection is opened. */
  #reason(): ConnectReason {
    const { permits, leases } = this.#host;
    if (permits.waiting <= permits.connecting) return "minimum";
    return leases.size === 0 ? "first need" : "callers waited";
  }

  /**
   * Opens one connection, whatever the limits are. It logs in with the context of the caller that waits for it, because a
   * timer or another connection's end may have begun it. Never rejects.
   */
  connect(because: ConnectReason = this.#reason()): Promise<void> {
    const { callerContexts, waiters, permits } = this.#host;
    const waiter = callerContexts && (waiters.at(permits.connecting) ?? waiters.at(0));
    const inContext = waiter && callerContexts?.get(waiter);
    return inContext ? inContext(() => this.#open(because)) : this.#open(because);
  }

  async #open(because: ConnectReason): Promise<void> {
    const host = this.#host;
    const isRefill = because === "minimum" && this.#isWarm && host.permits.waiting === 0;
    const { clock, permits, generation, counts, slots } = host;
    const cancelled = this.#cancelled;
    permits.connecting++;
    const askedAt = clock.now();
    const early = host.earlyReads?.begin();
    try {
      const limitMs = host.limits.connectTimeoutMs;
      // The role query takes a new server process half as long as its start, so a whole wave does not send it.
      const asksRole = permits.connecting <= host.limits.maxConnecting && host.watch.asksRole?.();
      const onProgress = (): void => {
        host.progressAt = clock.now();
      };
      const bound = { clock, limitMs, cancels: this.#cancels, counts, asksRole, onProgress, slots };
      const connection = await openConnection(this.#connector, bound, host.waitUntil, early?.send);
      early?.end();
      permits.connecting--;
      counts.refusal = undefined;
      counts.fullPause = undefined;
      const now = clock.now();
      recordConnect(counts, now - askedAt);
      this.#ramp = afterLogin(this.#ramp, host.limits, now - askedAt, now);
      if (host.isClosed || generation !== host.generation) host.closer.close(connection);
      else host.add(connection, askedAt, because);
    } catch (thrown) {
      early?.end();
      permits.connecting--;
      this.lowerRamp();
      if (isRefill && mayLackCaller(thrown as Failure, this.#connector)) {
        // The next caller has its own credentials. The next health check warms the pool again.
        this.#isWarm = false;
      } else if (generation === host.generation && cancelled === this.#cancelled) {
        // Otherwise callers that wait get connections of the next generation.
        this.#refused(thrown as Failure);
      }
    }
    host.ended();
  }

  /**
   * Handles a failed login. If other connections are open (too many connections, a changed
   * password, a token service that is down), callers keep waiting for those. The endpoint's health
   * check finds out whether they answer.
   */
  #refused(failure: Failure): void {
    const { permits, waiters, clock, leases, counts } = this.#host;
    counts.refusal = failure;
    const { kind, isThere } = classifyFailure(failure, this.#connector.dialect);
    const at = clock.now();
    const count = (counts.fullPause?.count ?? 0) + 1;
    counts.isFull = kind === "overloaded";
    counts.fullPause = counts.isFull && isThere
      ? { failure, count, at, until: at + this.#pauseMs(count, FULL_PAUSES) }
      : undefined;
    if (permits.waiting > 0 && !isAnyUsable(leases)) {
      permits.waiting--;
      return waiters.take()?.refused(failure);
    }
    this.#refusals = counts.created === this.#createdThen ? this.#refusals + 1 : 1;
    this.#refusedAt = at;
    this.#createdThen = counts.created;
    if (permits.waiting === 0 || failure.origin === "server") return;
    this.#host.watch.refused?.(failure, () => this.#refuseAll(failure));
  }

  /** Refuses the callers that wait, if they began to `before` then. */
  #refuseAll(failure: Failure, before = Infinity): void {
    const { permits, waiters } = this.#host;
    // A caller that comes back at once is a new one.
    for (let count = permits.waiting; count > 0 && permits.waiting > 0; count--) {
      if ((waiters.at(0)?.waitsSince ?? before) >= before) return;
      permits.waiting--;
      waiters.take()?.refused(failure);
    }
  }
}
