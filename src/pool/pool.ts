/**
 * The connection pool of one endpoint. It has a limit and opens connections when they are needed.
 * Callers get the connection used last (LIFO) and wait in a queue (`wait-queue.ts`).
 * Connections that are old, broken or of an earlier generation are closed.
 *
 * `rules/permits.ts` decides which caller may have a connection, `idle-connections.ts` keeps the
 * idle ones, and `connection-factory.ts` opens new ones. Waiting uses callbacks, not promises, and
 * each connection has one lease for its whole life: a caller that finds an idle connection
 * allocates nothing.
 *
 * @module
 */

import { lifetimeMs } from "./rules/lifetime.ts";
import {
  admission,
  allow,
  countUse,
  freshPermits,
  mayServe,
  mayValidate,
  type Permits,
  sizeOf,
} from "./rules/permits.ts";
import type { AdoptionReason, CloseReason, ConnectReason } from "../model/connection-event.ts";
import type { Connection, Connector, SessionSource } from "../ports/connector.ts";
import type { Clock, InContext } from "../ports/runtime.ts";
import { Bulkhead } from "./bulkhead.ts";
import { Pipelines } from "./pipelining/pipelines.ts";
import { GracefulClose } from "./graceful-close.ts";
import { createLease, heldBy, type Lease, type Owner, type Waiter, whyNotKept } from "./lease.ts";
import { ConnectionFactory } from "./connection-factory.ts";
import {
  countWait,
  createCounts,
  type PoolCounts,
  type PoolStats,
  poolStats,
} from "./pool-counts.ts";
import { poolClosed, queueFull } from "./pool-failure.ts";
import type { PoolEnvironment, PoolLimits, PoolWatch } from "./pool-limits.ts";
import { AbortListeners } from "../async/abort-listeners.ts";
import { type QueuedOperation, WaitQueue } from "./wait-queue.ts";
import { IdleConnections } from "./idle-connections.ts";
import { FunctionCode } from "./session-reset/function-code.ts";
import { SessionReadings } from "./session-reset/session-readings.ts";
import type { PoolParts } from "./pool-parts.ts";

/** The connection pool of one endpoint. */
export class Pool implements PoolParts {
  readonly permits: Permits;
  /** Rises when all connections are to be replaced at once. */
  generation = 0;
  readonly readings: SessionReadings = new SessionReadings();
  /** Only that of the endpoint's own pool is used, so that requests share it. */
  readonly functions: FunctionCode = new FunctionCode();
  readonly waiters: WaitQueue<Waiter>;
  readonly clock: Clock;
  readonly outsideRequest: PoolEnvironment["outsideRequest"];
  readonly slots: PoolEnvironment["slots"];
  readonly keeps: boolean;
  readonly offset: number;
  readonly limits: PoolLimits;
  readonly watch: PoolWatch;
  readonly counts: PoolCounts;
  /** All open connections: idle, in use, and lent ones. */
  readonly leases: Set<Lease> = new Set();
  readonly callerContexts: WeakMap<Waiter, InContext> | undefined;
  readonly #captureContext: PoolEnvironment["captureContext"];
  readonly #idle: IdleConnections;
  readonly #sessions: SessionSource | undefined;
  readonly #factory: ConnectionFactory;
  readonly closer: GracefulClose;
  readonly pipelines: Pipelines;
  readonly bulkhead: Bulkhead;
  /** For the calls that use the pool, or wait for it. */
  readonly abortListeners: AbortListeners = new AbortListeners();
  /** Connections that were returned while another one was placed. */
  readonly #unplaced: Lease[] = [];
  #onOpened: (() => void) | undefined;
  #isPlacing = false;
  #isServingDue = false;
  /** The clock as it was last read when a connection was returned: reading it costs time. */
  #now = 0;
  /** When a connect last made a step; `-Infinity`: the connector has reported none. */
  progressAt: number = -Infinity;
  isClosed = false;

  constructor(connector: Connector, place: PoolEnvironment, limits: PoolLimits, watch: PoolWatch) {
    this.clock = place.clock;
    this.outsideRequest = place.outsideRequest;
    // Over HTTP the credentials go with the statement, not with the connect.
    const logsInAsCaller = connector.mayNeedCaller === true && connector.transport !== "http";
    this.callerContexts = logsInAsCaller ? new WeakMap() : undefined;
    this.#captureContext = place.captureContext;
    this.slots = place.slots;
    this.keeps = place.keeps;
    this.offset = place.offset;
    this.limits = limits;
    this.watch = watch;
    this.permits = freshPermits(limits);
    this.waiters = new WaitQueue(this.permits);
    this.bulkhead = new Bulkhead(this);
    this.counts = place.counts ?? createCounts(place.clock.now());
    this.closer = new GracefulClose(place.clock, () => this.size === 0);
    this.#idle = new IdleConnections(this);
    this.#sessions = place.keepsSessions
      ? connector.keepSessions?.({ place, limits, closer: this.closer })
      : undefined;
    this.#factory = new ConnectionFactory(connector, this);
    this.pipelines = new Pipelines(this, limits);
  }

  /** The number of open connections and of those being opened. */
  get size(): number {
    return sizeOf(this.permits);
  }

  stats(): PoolStats {
    return poolStats(this.counts, this.permits, this.generation, this.clock.now());
  }

  /** Opens `min` connections and keeps that many open from now on; `false` ends that. */
  warm(isWarm: boolean = true): void {
    if (!this.keeps || this.limits.min === 0) return;
    this.#factory.warm(isWarm);
    this.#idle.watch();
  }

  /** Returns an idle connection at once, or `undefined`: then `waiter` is called later. */
  acquire(waiter: Waiter, now: number): Lease | undefined {
    const admitted = admission(this.permits, this.limits);
    const mayWait = admitted !== "refuse" && !this.isClosed;
    if (waiter.lane === "slow" && mayWait && !this.bulkhead.admits(waiter, now)) {
      if (this.callerContexts) this.#noteContext(waiter);
      return undefined;
    }
    if (admitted === "now") {
      const idle = this.takeValidated(now);
      if (idle) return heldBy(idle, waiter, now);
    }
    if (this.isClosed) waiter.refused(poolClosed());
    else if (admitted === "refuse") waiter.refused(queueFull(this.permits));
    else {
      if (this.callerContexts) this.#noteContext(waiter);
      waiter.waitsSince = now;
      this.waiters.add(waiter);
      this.permits.waiting++;
      this.#serveWaiting();
    }
    return undefined;
  }

  #noteContext(waiter: Waiter): void {
    if (this.#captureContext) this.callerContexts?.set(waiter, this.#captureContext());
  }

  /** Queues a caller that was admitted earlier, before those that came after `since`. */
  requeue(waiter: Waiter, since: number = waiter.waitsSince): void {
    if (this.isClosed) return waiter.refused(poolClosed());
    this.waiters.insert(waiter, ({ waitsSince }) => waitsSince > since);
    this.permits.waiting++;
    this.#serveWaiting();
  }

  /** Opens one more connection if it has fewer than `size`, and may. Never rejects. */
  growTowards(
    size: number,
    because: "minimum" | "first need" = "minimum",
  ): Promise<void> | undefined {
    return this.size < size ? this.#factory.openOne(because) : undefined;
  }

  /** Opens a connection for the callers that wait, however many connects are under way. */
  protected connectNow(): void {
    if (this.permits.waiting > 0 && this.size < this.permits.most) {
      void this.#factory.connect("callers waited");
    }
  }

  get hasIdle(): boolean {
    return this.#idle.newest?.connection.usable === true;
  }

  /** Takes an idle connection if there is one; it is in use until it is returned. */
  takeIdle(by?: Owner | "probe"): Lease | undefined {
    const lease = this.#idle.take(by);
    if (!lease) return undefined;
    lease.state = "inUse";
    countUse(this.permits);
    return lease;
  }

  /** Whether the next idle connection would have to be validated before a caller writes on it. */
  get isIdleInDoubt(): boolean {
    const { newest } = this.#idle;
    return newest !== undefined && this.#idle.isInDoubt(newest, this.clock.now());
  }

  /** Removes a waiter from the queue: its deadline passed or its call was aborted. */
  forget(waiter: Waiter): void {
    if (this.waiters.delete(waiter)) this.permits.waiting--;
  }

  /** Cancels the connects to a silent endpoint, unless a caller waits for them. */
  cancelUnwantedConnects(): void {
    if (this.permits.waiting === 0) this.#factory.cancel();
  }

  /**
   * Returns a connection: to the next caller, to the idle ones, or to be closed if it is not to be
   * reused.
   */
  release(lease: Lease, reuse: boolean, now: number): void {
    if (lease.state !== "inUse") return;
    this.#endHold(lease, "finished", now);
    this.permits.inUse--;
    if (!lease.connection.usable) this.left(lease, "broken");
    else if (!this.keeps && !lease.owner) {
      if (reuse && lease.generation === this.generation) {
        this.#sessions?.keep(lease.connection, lease.expiresAt, now);
      }
      this.left(lease, "used once");
    } else if (reuse) this.makeAvailable(lease, now);
    else this.left(lease, "carries session state");
  }

  /** Takes back a connection that was just granted, if the wait has left its caller too little time. */
  takeBackIfLate(lease: Lease, operation: QueuedOperation): boolean {
    const now = this.clock.now();
    const { waiters, bulkhead: { heldBack } } = this;
    const wasHeldBack = lease.holder?.lane === "slow" && heldBack.size > 0;
    if (!(wasHeldBack ? heldBack : waiters).refuses(operation, now)) return false;
    lease.holder = undefined;
    this.release(lease, true, now);
    return true;
  }

  /**
   * Returns a connection that a probe took. A probe is no use of it: its idle time goes on from
   * before.
   */
  putBack(lease: Lease, now: number): void {
    if (lease.state !== "inUse") return;
    this.permits.inUse--;
    this.#place(lease, now);
  }

  /** Cuts a connection at once and removes it. */
  destroy(lease: Lease, because: CloseReason): void {
    if (lease.state !== "inUse") return;
    if (because === "abandoned" || because === "transaction lost") {
      this.#endHold(lease, "cutOff", this.clock.now());
    }
    this.permits.inUse--;
    lease.connection.destroy();
    this.#factory.lowerRamp();
    this.left(lease, because);
  }

  /** Adds a connection that was opened outside, or closes it when there is no room. */
  adopt(
    connection: Connection,
    askedAt: number,
    because: AdoptionReason = "a probe left it",
  ): void {
    const hasPlace = this.keeps && !this.isClosed && this.size < this.permits.most;
    if (hasPlace && connection.usable) this.add(connection, askedAt, because);
    else this.closer.close(connection);
  }

  /**
   * A connection from outside is about to be added or returned. Until the returned function is called it counts as
   * connecting, so that no other one is opened for the first caller that waits.
   */
  expectConnection(): () => void {
    this.permits.connecting++;
    return () => this.permits.connecting--;
  }

  /**
   * Lends an idle connection for long, to something other than a call (such as a failover): it does
   * not count towards the limit until `takeBack` or `left`.
   */
  lend(): Lease | undefined {
    return this.#idle.lend();
  }

  /**
   * Returns a lent connection to the idle ones, if there is room. Its idle time goes on from
   * before.
   */
  takeBack(lease: Lease, now: number): void {
    if (this.size < this.permits.most) this.#place(lease, now);
    else this.left(lease, "idle");
  }

  /**
   * Moves a connection into the present generation: it was seen to serve the endpoint's new role.
   */
  renew(lease: Lease): void {
    lease.generation = this.generation;
    lease.boundAt = this.clock.now();
  }

  /** From now on idle connections do not keep the process alive. */
  unrefIdle(): void {
    this.#idle.unref();
  }

  /** Sets the limit of connections. Those that are open stay so. */
  setMax(max: number): void {
    this.permits.most = max;
    this.allow(max);
  }

  /** Sets how many connections may be in use at once. Those in use now stay so. */
  allow(count: number): void {
    allow(this.permits, count);
    this.#serveWaiting();
  }

  /**
   * Begins a new generation: idle connections close now, those in use when they are returned, those
   * being opened when they are ready.
   */
  clear(because: CloseReason): void {
    this.generation++;
    this.closeIdleOnes(because);
  }

  /** Closes the idle connections as if their idle timeout had passed. */
  shrink(): void {
    this.#idle.sweep(true);
  }

  /** For a pool without an idle timeout: from now on all but one connection close after this idle time; 0: none does. */
  closeSurplusAfter(idleMs: number): void {
    this.#idle.surplusIdleMs = idleMs;
  }

  /** Closes the idle connections, also those of the minimum. */
  closeIdleOnes(because: CloseReason = "idle"): void {
    this.#sessions?.clear();
    this.#idle.clear(because, () => true);
    this.#idle.unwatchIfEmpty();
  }

  /**
   * As `clear`, and cancels connects under way: new connections come from `connector`. Running
   * statements may finish.
   */
  rebuild(connector: Connector): void {
    this.clear("recovery");
    this.#factory.restart(connector);
  }

  /**
   * A step of recovery: as `clear`, or with a connector as `rebuild`. A connection that comes back from its caller has
   * answered, and stays: logins may be all that fails.
   */
  recover(connector?: Connector): void {
    const present = [...this.leases].filter(({ generation }) => generation === this.generation);
    if (connector) this.rebuild(connector);
    else this.clear("recovery");
    for (const lease of present) lease.generation = this.generation;
  }

  /**
   * Closes the pool: opens no more connections, lets running statements finish. Settles when all
   * connections are closed.
   */
  drain(): Promise<void> {
    this.isClosed = true;
    this.permits.waiting = 0;
    for (const waiter of [...this.waiters.clear(), ...this.bulkhead.clear()]) {
      waiter.refused(poolClosed());
    }
    // Connections that are being opened or validated have no caller left.
    this.#factory.stop();
    this.#idle.stop();
    this.clear("closing");
    return this.closer.whenDone();
  }

  /** Cuts the connections that are still in use after a drain has taken too long. */
  destroyAll(): void {
    for (const lease of this.leases) this.destroy(lease, "closing");
  }

  /** Calls `listener` once, when the next connection is added. It replaces an earlier one. */
  whenOpened(listener: (() => void) | undefined): void {
    this.#onOpened = listener;
  }

  /** Adds an opened connection to the pool. */
  add(connection: Connection, askedAt: number, because: ConnectReason): void {
    const now = this.clock.now();
    const { maxLifetimeMs } = this.limits;
    const lifeMs = lifetimeMs(maxLifetimeMs || Infinity, this.counts.created, this.offset);
    this.counts.created++;
    const lease = createLease(connection, now, lifeMs);
    if (connection.detachSession !== undefined) connection.idleSessions = this.#sessions;
    this.leases.add(lease);
    this.pipelines.connected(lease, now - askedAt);
    this.watch.opened(connection, askedAt, because);
    this.#onOpened?.();
    this.#onOpened = undefined;
    // The role that its handshake reported may have begun a new generation: the connection belongs
    // to that one.
    lease.generation = this.generation;
    lease.wasLent = because === "a failover left it";
    // Its last answer may have waited in a frozen process.
    if (
      this.limits.mayFreeze && this.#idle.isInDoubt({ idleSince: askedAt, heardAt: askedAt }, now)
    ) {
      void this.#idle.validate(lease);
    } else this.makeAvailable(lease, now);
  }

  /** Makes a connection available to the next caller. It must count as neither in use nor idle. */
  makeAvailable(lease: Lease, now: number): void {
    lease.idleSince = now;
    this.#place(lease, now);
  }

  /**
   * Closes a connection, in good order if that is still possible. It must count as neither in use
   * nor idle.
   */
  left(lease: Lease, because: CloseReason): void {
    if (lease.owner?.keeps(because)) return this.#idle.put(lease);
    lease.state = "gone";
    this.leases.delete(lease);
    this.closer.close(lease.connection);
    this.counts.closed[because] = (this.counts.closed[because] ?? 0) + 1;
    this.watch.closed(because);
    this.ended();
  }

  /**
   * A connection was closed or a connect failed: others may be worth opening, or a drain may be
   * done.
   */
  ended(): void {
    this.#serveWaiting();
    this.closer.check();
  }

  /**
   * Gives idle connections to the callers that wait, as far as the limit allows, and opens new ones
   * for the rest.
   */
  #serveWaiting(): void {
    this.#isServingDue = this.#isPlacing;
    if (this.#isPlacing) return;
    for (let idle = this.permits.idle; idle > 0 && mayServe(this.permits); idle--) {
      const now = this.clock.now();
      if (!mayValidate(this.permits) && this.isIdleInDoubt) break;
      const lease = this.takeValidated(now);
      if (lease) this.putBack(lease, now);
    }
    this.#factory.grow();
    if (this.permits.idle > 0) { for (const { owner } of this.leases) owner?.review(); }
  }

  /** Finds a place for a connection that counts as neither in use nor idle. */
  #place(lease: Lease, now: number): void {
    this.#now = now;
    // A caller may return its connection at once. As nested calls, a few thousand of these would overflow the stack.
    if (this.#isPlacing) {
      this.#unplaced.push(lease);
      return;
    }
    this.#isPlacing = true;
    try {
      for (let next: Lease | undefined = lease; next !== undefined; next = this.#unplaced.pop()) {
        this.#placeNow(next);
      }
    } finally {
      this.#isPlacing = false;
    }
    if (this.#isServingDue) this.#serveWaiting();
  }

  /**
   * Gives the connection to the next caller, else keeps it idle, else closes it.
   */
  #placeNow(lease: Lease): void {
    const now = this.#now;
    const because = this.isClosed ? "closing" : whyNotKept(lease, this, now);
    if (because !== undefined) return this.left(lease, because);
    if (lease.owner) return this.#idle.put(lease);
    const { permits } = this;
    const next = permits.inUse < permits.allowed ? this.waiters.next() : undefined;
    if (next) {
      this.callerContexts?.delete(next);
      permits.waiting--;
      lease.state = "inUse";
      countUse(permits);
      countWait(this.counts, now - next.waitsSince, now);
      this.#factory.served(now - next.waitsSince, now);
      return next.granted(heldBy(lease, next, now));
    }
    if (!this.keeps) this.left(lease, "used once"); // Its caller no longer waits.
    else if (this.watch.isPaused?.() === true) this.left(lease, "idle");
    else this.#idle.put(lease);
  }

  /**
   * Takes the idle connection used last, unless it has to be validated first: then the validation
   * begins.
   */
  takeValidated(now: number, by?: Owner): Lease | undefined {
    const lease = this.takeIdle(by);
    if (!lease || !this.#idle.isInDoubt(lease, now)) return lease;
    this.permits.inUse--;
    void this.#idle.validate(lease);
    return undefined;
  }

  #endHold(lease: Lease, how: "finished" | "cutOff", now: number): void {
    const { holder, heldAt } = lease;
    if (!holder) return;
    lease.holder = undefined;
    const { permits, waiters, bulkhead: { heldBack } } = this;
    if (permits.waiting > 0) waiters[how](holder, heldAt, now);
    if (permits.heldBack > 0 && holder.lane === "slow") heldBack[how](holder, heldAt, now);
  }
}
