/**
 * The idle connections of a pool. The one used last is taken first (LIFO), so connections that are
 * not needed stay idle long enough to be closed. One that was idle for long is validated before a caller gets it.
 *
 * @module
 */

import { backgroundTimer } from "../async/background.ts";
import { type Lease, type Owner, replaceable } from "./lease.ts";
import { sizeOf } from "./rules/permits.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Timer } from "../ports/runtime.ts";
import type { PoolParts } from "./pool-parts.ts";
import { cancelAll, type CancelSet, succeeds } from "../async/wait.ts";

/**
 * The longest time between two sweeps for old connections; the shortest lifetime has twenty sweeps.
 */
const SWEEP_MS = 10_000;
/** Surplus connections are looked at so many times within their idle time (our choice). */
const SURPLUS_SWEEPS = 5;

/** The idle connections, with the one used last at the end. Counts `idle` and `checking`. */
export class IdleConnections {
  #leases: Lease[] = [];
  readonly #host: PoolParts;
  readonly #validations: CancelSet = new Set();
  #timer: Timer | undefined;
  #allowsExit: boolean;
  /** After this idle time a connection is closed, unless it is the one used last; 0: never. */
  surplusIdleMs = 0;
  #surplusTimer: Timer | undefined;

  constructor(host: PoolParts) {
    this.#host = host;
    this.#allowsExit = host.limits.allowExitOnIdle === true;
  }

  /** From now on idle connections do not keep the process alive. */
  unref(): void {
    this.#allowsExit = true;
    for (const lease of this.#leases) setRef(lease, false);
  }

  /** Adds a connection, in the order of last use. One that breaks while idle is removed. */
  put(lease: Lease): void {
    lease.state = "idle";
    lease.connection.onLost = this.#removeLost;
    this.#host.permits.idle++;
    if (this.#allowsExit) setRef(lease, false);
    let at = this.#leases.length;
    // A connection returned by a probe or a failover keeps its earlier idle time.
    while (at > 0 && (this.#leases[at - 1]?.idleSince ?? 0) > lease.idleSince) at--;
    if (at === this.#leases.length) this.#leases.push(lease);
    else this.#leases.splice(at, 0, lease);
    this.watch();
    if (this.surplusIdleMs > 0 && !this.#surplusTimer) this.#watchSurplus();
    lease.owner?.review();
  }

  /** The connection used last; it stays here. */
  get newest(): Lease | undefined {
    return this.#leases.at(-1);
  }

  /** Removes and returns the usable connection of that owner, or without one, that was used last. */
  take(by?: Owner | "probe"): Lease | undefined {
    const leases = this.#leases;
    for (let at = leases.length - 1; at >= 0; at--) {
      const lease = leases[at] as Lease;
      if (by === "probe" ? lease.owner?.isPrivate : lease.owner !== by) continue;
      if (at === leases.length - 1) leases.pop();
      else leases.splice(at, 1);
      this.#uncount(lease);
      if (!lease.isRef) setRef(lease, true);
      if (lease.connection.usable) return lease;
      this.#host.left(lease, "lost while idle");
      return this.take(by);
    }
    return undefined;
  }

  /** Whether a connection has to be validated before a caller gets it. */
  isInDoubt({ idleSince, heardAt }: Pick<Lease, "idleSince" | "heardAt">, now: number): boolean {
    const { validateAfterIdleMs } = this.#host.limits;
    return validateAfterIdleMs > 0 && now - Math.max(idleSince, heardAt) >= validateAfterIdleMs;
  }

  /** Validates a connection that counts as neither in use nor idle: asks for the server's role, which no cache answers. */
  async validate(lease: Lease): Promise<void> {
    const { permits, clock, limits } = this.#host;
    const bound = { clock, limitMs: limits.validateTimeoutMs, cancels: this.#validations };
    lease.state = "checking";
    permits.checking++;
    const answers = await succeeds(() => lease.connection.inspect(), bound);
    permits.checking--;
    const now = clock.now();
    if (answers) return this.#host.makeAvailable(lease, now);
    // Those that have been idle for as long are not trusted either. They go first, or the next of them would be validated.
    const limit = now - limits.validateAfterIdleMs;
    this.clear("failed validation", ({ idleSince }) => idleSince <= limit);
    lease.connection.destroy();
    this.#host.left(lease, "failed validation");
  }

  /**
   * As `take`, but prefers the connection that was lent last. A failover's questions take a server
   * ten times as long in a session that has never answered them.
   */
  lend(): Lease | undefined {
    const at = this.#leases.findLastIndex(({ wasLent }) => wasLent);
    if (at >= 0) this.#leases.push(...this.#leases.splice(at, 1));
    const lease = this.take();
    if (lease) lease.wasLent = true;
    return lease;
  }

  /**
   * Closes the connections for which `leaves` is true: the oldest first, and at most `most` of
   * them.
   */
  clear(because: CloseReason, leaves: (lease: Lease) => boolean, most: number = Infinity): void {
    if (this.#leases.length === 0) return;
    const out: Lease[] = [];
    const rest: Lease[] = [];
    for (const lease of this.#leases) {
      if (out.length < most && leaves(lease)) out.push(lease);
      else rest.push(lease);
    }
    this.#leases = rest;
    // All are counted as gone first: the pool looks for idle connections as soon as one is closed.
    for (const lease of out) this.#uncount(lease);
    for (const lease of out) this.#host.left(lease, because);
  }

  /** Starts the sweeps for old connections, if there can be any. */
  watch(): void {
    const { idleTimeoutMs, maxLifetimeMs, min } = this.#host.limits;
    if (this.#timer || this.#host.isClosed) return;
    const now = this.#host.clock.now();
    const next = this.#leases.find(({ idleSince }) => idleSince + idleTimeoutMs > now);
    const everyMs = Math.min(
      // One timer serves all connections: a sweep sees each before its time is up, and sets the timer for it.
      idleTimeoutMs / 2 || Infinity,
      Math.ceil((next?.idleSince ?? Infinity) + idleTimeoutMs - now),
      maxLifetimeMs / 20 || Infinity,
      min > 0 ? SWEEP_MS : Infinity,
    );
    if (everyMs === Infinity) return;
    this.#timer = backgroundTimer(this.#host, everyMs, () => {
      this.#timer = undefined;
      this.sweep();
      if (this.#leases.length > 0 || min > 0) this.watch();
    });
  }

  /** A pool that has shrunk to one idle connection needs no timer for this. */
  #watchSurplus(): void {
    if (this.#leases.length < 2) return;
    this.#surplusTimer = backgroundTimer(this.#host, this.surplusIdleMs / SURPLUS_SWEEPS, () => {
      this.#surplusTimer = undefined;
      if (this.surplusIdleMs === 0) return;
      const limit = this.#host.clock.now() - this.surplusIdleMs;
      const most = Math.min(replaceable(this.#host), this.#leases.length - 1);
      this.clear("idle", ({ idleSince }) => idleSince <= limit, most);
      this.#watchSurplus();
    });
  }

  /** A timer keeps a Durable Object from hibernating. */
  unwatchIfEmpty(): void {
    if (this.#leases.length > 0 || this.#host.limits.min > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#surplusTimer?.cancel();
    cancelAll(this.#validations);
  }

  /**
   * Closes connections that are too old, and those not needed any more, down to the minimum. With `isQuiet`, none is
   * needed, however new it is.
   */
  sweep(isQuiet?: boolean): void {
    const { idleTimeoutMs, min } = this.#host.limits;
    const now = this.#host.clock.now();
    const most = replaceable(this.#host);
    this.clear("lifetime", ({ expiresAt }) => expiresAt <= now, most);
    const spare = Math.min(most, sizeOf(this.#host.permits) - min);
    const limit = idleTimeoutMs === 0 ? -Infinity : now - (isQuiet ? 0 : idleTimeoutMs);
    const kept = this.#host.watch.keepsOne?.() === true ? this.newest : undefined;
    this.clear("idle", (lease) => lease.idleSince <= limit && lease !== kept, spare);
    // No caller needs it now, so it must not keep the process alive.
    if (kept && kept.idleSince <= limit) setRef(kept, false);
    this.#host.ended();
  }

  /**
   * Idle connections are few and rarely break: a search for the broken ones costs less than a
   * closure for each.
   */
  readonly #removeLost = (): void => {
    this.clear("lost while idle", ({ connection }) => !connection.usable);
  };

  #uncount(lease: Lease): void {
    lease.connection.onLost = undefined;
    this.#host.permits.idle--;
  }
}

function setRef(lease: Lease, isRef: boolean): void {
  lease.isRef = isRef;
  lease.connection.setRef?.(isRef);
}
