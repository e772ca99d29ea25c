/**
 * Opens a pool's connections: when a caller has waited long enough, or when there are fewer than
 * the minimum. It opens a few at a time, and pauses at a server that has just refused one.
 *
 * @module
 */

import { connectsToBegin, mayGrow, type PermitLimits, type Permits } from "./rules/permits.ts";
import { classifyFailure } from "../outcomes/classify-failure.ts";
import type { ConnectReason } from "../model/connection-event.ts";
import type { Failure } from "../model/failure.ts";
import type { Connection, Connector } from "../ports/connector.ts";
import type { Clock, Timer } from "../ports/runtime.ts";
import type { EarlyReads } from "./early-reads.ts";
import type { GracefulClose } from "./graceful-close.ts";
import { isAnyUsable, type Lease, type Waiter } from "./lease.ts";
import { openConnection } from "./open-connection.ts";
import type { PoolCounts } from "./pool-counts.ts";
import type { PoolWatch } from "./pool-limits.ts";
import type { Queue } from "../async/queue.ts";
import { cancelAll, type CancelSet } from "../async/with-timeout.ts";

/** The pause after a refused connection, if others are open; as long as a circuit's first pause. */
const REFUSED_PAUSE_MS = 1_000;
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

/** The limits on opening connections. */
export interface FactoryLimits extends PermitLimits {
  readonly connectTimeoutMs: number;
}

/** The pool for which it opens connections. The pool keeps all counts but `connecting`. */
export interface FactoryHost {
  readonly permits: Permits;
  readonly counts: PoolCounts;
  readonly waiters: Queue<Waiter>;
  readonly clock: Clock;
  readonly keeps: boolean;
  readonly closer: GracefulClose;
  readonly isClosed: boolean;
  /** Rises when connections that are being opened are not wanted any more. */
  readonly generation: number;
  progressAt: number;
  /** The open connections. */
  readonly leases: ReadonlySet<Lease>;
  add(connection: Connection, askedAt: number, because: ConnectReason): void;
  /**
   * How many more may be opened, if a limit is shared with other pools. They call `grow` again when
   * there is more room.
   */
  room?(): number;
  /** Keeps the platform awake for what a connection has to do after its caller was answered. */
  readonly waitUntil?: (work: Promise<unknown>) => void;
  /** Absent: connections live so long that a round trip of their login does not matter. */
  readonly earlyReads?: EarlyReads;
  /** Called when a connect has succeeded or failed: the next one may be worth it. */
  ended(): void;
}

/** Opens connections and hands them to the pool. */
export class ConnectionFactory {
  #connector: Connector;
  readonly #host: FactoryHost;
  readonly #limits: FactoryLimits;
  readonly #coldLimits: FactoryLimits;
  readonly #watch: PoolWatch;
  readonly #cancels: CancelSet = new Set();
  /** Whether to keep the minimum open. */
  #isWarm = false;
  /** The end of the pause after a refused connection. */
  #pausedUntil = 0;
  /** How often the connects under way were cancelled for lack of callers. */
  #cancelled = 0;
  #growTimer: Timer | undefined;
  /**
   * The time that callers have waited since `#waitedSince`; `Infinity`: a connection was opened for
   * it.
   */
  #waitedMs = 0;
  #waitedSince = -Infinity;

  constructor(connector: Connector, limits: FactoryLimits, host: FactoryHost, watch: PoolWatch) {
    this.#connector = connector;
    this.#limits = limits;
    this.#coldLimits = { ...limits, min: 0 };
    this.#host = host;
    this.#watch = watch;
  }

  /** Keeps the minimum open from now on, or no longer. */
  warm(isWarm: boolean): void {
    this.#isWarm = isWarm;
    this.grow();
  }

  /** Begins as many connects as are worth it now. */
  grow(): void {
    // Every call that queues at a full pool comes here: it must not read the clock or allocate.
    if (!this.#host.isClosed && mayGrow(this.#host.permits, this.#limits)) this.#growNow();
  }

  /**
   * Opens one more although no caller waits in the queue: for the minimum only beside those that are open. `undefined`:
   * it may not. Never rejects.
   */
  openOne(because: "minimum" | "first need"): Promise<void> | undefined {
    const { isClosed, keeps, leases, permits, clock } = this.#host;
    if (isClosed || !keeps || clock.now() < this.#pausedUntil) return undefined;
    if (because === "minimum" && leases.size === 0) return undefined;
    const hasRoom = mayGrow(permits, this.#limits) && this.#host.room?.() !== 0;
    return hasRoom ? this.#connect(because) : undefined;
  }

  #growNow(): void {
    const { permits, leases } = this.#host;
    const now = this.#host.clock.now();
    const isPausing = now < this.#pausedUntil;
    if (!(isPausing && leases.size > 0)) {
      const isForCallers = this.#watch.isPaused?.() === true;
      const limits = this.#isWarm && !isPausing && !isForCallers ? this.#limits : this.#coldLimits;
      const wanted = connectsToBegin(permits, limits, (place) => this.#waitLeftMs(place, now) <= 0);
      const count = wanted === 0 ? 0 : Math.min(wanted, this.#host.room?.() ?? wanted);
      for (let n = count; n > 0; n--) void this.#connect(this.#reason());
      if (count < wanted) return;
      if (wanted === 0 && !isForCallers && this.#isTestWorthIt()) {
        void this.#connect("callers waited");
      }
    }
    if (permits.waiting > permits.connecting && mayGrow(permits, this.#limits)) {
      this.#growLater(now);
    }
  }

  /**
   * Whether to try a connect although no caller waits, because the last one was refused. So it is
   * known whether new connections can be opened before they are needed, and before the open ones
   * may be closed.
   */
  #isTestWorthIt(): boolean {
    const { permits, counts, leases, keeps } = this.#host;
    const isShared = this.#host.room !== undefined;
    return counts.refusal !== undefined && !counts.isFull && keeps && !isShared &&
      leases.size > 0 && permits.connecting === 0 && mayGrow(permits, this.#limits);
  }

  /**
   * Adds up the waits of callers. If all of them wait a little all the time, no single wait is long
   * enough to open a connection.
   */
  served(waitedMs: number, now: number): void {
    // The first caller has waited for a whole connect, which is no reason for a second one.
    if (this.#host.counts.waited === 1) return;
    if (now - this.#waitedSince >= WAITS_SPAN_MS) {
      this.#waitedSince = now;
      this.#waitedMs = 0;
    }
    this.#waitedMs += waitedMs;
    const { permits, isClosed, keeps } = this.#host;
    if (!(this.#waitedMs >= ENOUGH_WAITED_MS) || this.#waitedMs === Infinity) return;
    if (!keeps || isClosed || now < this.#pausedUntil || permits.connecting > 0) return;
    // A request's first caller waits for a whole connect, which is no reason for a second one.
    if (this.#host.room !== undefined && permits.waiting === 0) return;
    if (!mayGrow(permits, this.#limits) || this.#host.room?.() === 0) return;
    this.#waitedMs = Infinity;
    void this.#connect("callers waited");
  }

  /**
   * Cancels the connects under way, and uses another connector from now
   * on.
   */
  restart(connector: Connector): void {
    this.#connector = connector;
    this.#pausedUntil = 0;
    cancelAll(this.#cancels);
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
    if (!this.#host.keeps || waiter === undefined) return 0;
    return waiter.waitsSince + Math.min(this.#host.counts.connectMs ?? Infinity, MAX_WAIT_MS) - now;
  }

  #growLater(now: number): void {
    if (this.#growTimer !== undefined) return;
    const { clock, permits } = this.#host;
    const delayMs = Math.max(this.#waitLeftMs(permits.connecting, now), this.#pausedUntil - now);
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

  async #connect(because: ConnectReason): Promise<void> {
    const host = this.#host;
    const { clock, permits, generation, counts } = host;
    const cancelled = this.#cancelled;
    permits.connecting++;
    const askedAt = clock.now();
    const early = host.earlyReads?.begin();
    try {
      const limitMs = this.#limits.connectTimeoutMs;
      const asksRole = this.#watch.asksRole?.();
      const onProgress = (): void => void (host.progressAt = clock.now());
      const bound = { clock, limitMs, cancels: this.#cancels, counts, asksRole, onProgress };
      const connection = await openConnection(this.#connector, bound, host.waitUntil, early?.send);
      early?.end();
      permits.connecting--;
      counts.refusal = undefined;
      counts.connectMs = clock.now() - askedAt;
      if (host.isClosed || generation !== host.generation) host.closer.close(connection);
      else host.add(connection, askedAt, because);
    } catch (thrown) {
      early?.end();
      permits.connecting--;
      // Callers that wait get connections of the next generation.
      if (generation === host.generation && cancelled === this.#cancelled) {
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
    counts.isFull = classifyFailure(failure, this.#connector.dialect).kind === "overloaded";
    if (permits.waiting > 0 && !isAnyUsable(leases)) {
      permits.waiting--;
      return waiters.take()?.refused(failure);
    }
    this.#pausedUntil = clock.now() + REFUSED_PAUSE_MS;
    if (permits.waiting === 0 || failure.origin === "server") return;
    this.#watch.refused?.(failure, () => this.#refuseAll(failure));
  }

  /** Refuses all callers that wait: the open connections do not answer either. */
  #refuseAll(failure: Failure): void {
    const { permits, waiters } = this.#host;
    // A caller that comes back at once is a new one.
    for (let count = permits.waiting; count > 0 && permits.waiting > 0; count--) {
      permits.waiting--;
      waiters.take()?.refused(failure);
    }
  }
}
