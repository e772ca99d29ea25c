/**
 * Finds abandoned requests, where a platform can cut a request off halfway (Workers). Its timers
 * never fire then and its promises never settle, so it does not return what it had taken. A later
 * request does that for it.
 *
 * @module
 */

import type { Clock, Timer } from "../ports/runtime.ts";

/** Something that ends by a known time, if its request is alive. */
export interface WatchedWork {
  readonly until: number;
  /** Called when the request is dead: returns what it had taken. */
  onAbandoned(): void;
}

/**
 * A request counts as dead this long after its time: a living one's timer is never that late (our
 * choice).
 */
const GRACE_MS = 5_000;
/** The time between two sweeps, and between two heartbeats. */
const SWEEP_MS = 1_000;
/**
 * For how long a heartbeat shows that a request is alive. A critical section holds up the timers of a Durable Object for at
 * most 30 s, and then the object is reset (developers.cloudflare.com/durable-objects/api/state, `blockConcurrencyWhile`).
 */
const ALIVE_MS = 30_000 + SWEEP_MS;

/**
 * The timer of a request whose work has a distant deadline, or none, as a statement of `holdfast/pg`. All such work of
 * the request shares it: workerd allows 10,000 timers.
 */
interface Heartbeat {
  beatAt: number;
  users: number;
  timer: Timer | undefined;
}

/** Everything that requests have under way. It holds what living requests have begun, and dead ones within `ALIVE_MS`. */
export class RequestWatchdog {
  readonly #clock: Clock;
  readonly #entries = new Map<WatchedWork, Heartbeat | undefined>();
  readonly #heartbeats = new WeakMap<object, Heartbeat>();
  #sweptAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param request the scope of the running request. Absent: only `entry.until` tells of its end. */
  add(entry: WatchedWork, now: number, request?: object): void {
    this.sweep(now);
    const isDistant = request !== undefined && entry.until > now + ALIVE_MS;
    this.#entries.set(entry, isDistant ? this.#joinHeartbeat(request, now) : undefined);
  }

  remove(entry: WatchedWork): void {
    const heartbeat = this.#entries.get(entry);
    this.#entries.delete(entry);
    if (heartbeat && --heartbeat.users === 0) heartbeat.timer?.cancel();
  }

  /** Removes the entries of dead requests, from time to time. */
  sweep(now: number): void {
    if (now - this.#sweptAt < SWEEP_MS) return;
    this.#sweptAt = now;
    for (const [entry, heartbeat] of this.#entries) {
      const aliveUntil = heartbeat ? heartbeat.beatAt + ALIVE_MS : Infinity;
      if (now < Math.min(entry.until, aliveUntil) + GRACE_MS) continue;
      this.#entries.delete(entry);
      // No request may cancel the timer of another. If it fires after all, it is not set again.
      if (heartbeat) heartbeat.users--;
      entry.onAbandoned();
    }
  }

  #joinHeartbeat(request: object, now: number): Heartbeat {
    let heartbeat = this.#heartbeats.get(request);
    if (heartbeat === undefined || heartbeat.users === 0) {
      heartbeat = { beatAt: now, users: 0, timer: undefined };
      this.#heartbeats.set(request, heartbeat);
      this.#schedule(heartbeat);
    }
    heartbeat.beatAt = now;
    heartbeat.users++;
    return heartbeat;
  }

  #schedule(heartbeat: Heartbeat): void {
    heartbeat.timer = this.#clock.background(SWEEP_MS, () => {
      heartbeat.beatAt = this.#clock.now();
      if (heartbeat.users > 0) this.#schedule(heartbeat);
    });
  }
}
