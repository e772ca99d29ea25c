/**
 * Counts the pending connects and fetches of a Worker's requests, and queues those that `connect-limit.ts` holds back.
 *
 * Each scope of a client counts its own. A connect that cannot be cancelled outlives its scope, and takes a slot from every
 * client of its request. So a scope that has one is listed for the whole isolate.
 *
 * @module
 */

import type { ConnectSlot, ConnectSlotsOf } from "../../../src/ports/connect-slots.ts";
import type { Clock, Runtime } from "../../../src/ports/runtime.ts";
import { mayBegin, type Pending, PENDING_MS, type Wanted } from "./connect-limit.ts";

/** The most scopes that are listed. Each of another request costs a new scope an exception, some 20 µs (our choice). */
const MAX_LISTED = 64;
/** Another scope's connects are looked at from this age. Those that are answered sooner cost no exception (our choice). */
const OVERDUE_MS = 200;

/** What the scopes of an isolate share. */
interface Isolate {
  readonly clock: Pick<Clock, "now">;
  readonly here: () => () => boolean;
  /** The scopes with such a connect, oldest first, each with the test for its request. */
  readonly listed: Map<Scope, () => boolean>;
}

/** Creates a runtime's `connectSlots`. */
export function limitConnects(
  clock: Isolate["clock"],
  here: Isolate["here"],
): NonNullable<Runtime["connectSlots"]> {
  const isolate: Isolate = { clock, here, listed: new Map() };
  return (ifHeldUp): ConnectSlotsOf => {
    const scope = new Scope(isolate);
    return (id, endpoints) => ({
      take(use, server = id) {
        const slot = new Slot(scope, { server, use, servers: endpoints.size });
        // A critical section would wait in vain for a slot from before it, which the platform frees by itself.
        if (slot.queued) ifHeldUp?.(() => slot.begin());
        return slot;
      },
    });
  };
}

class Scope {
  readonly isolate: Isolate;
  readonly pending: Set<Slot> = new Set();
  /** The slots that wait for one of those, also of the request's other scopes. */
  readonly waiting: Set<Slot> = new Set();
  #isHere: (() => boolean) | undefined;
  readonly #isOfSameRequest = new WeakMap<Scope, boolean>();

  constructor(isolate: Isolate) {
    this.isolate = isolate;
  }

  /** This scope, and the listed ones of its request. */
  ofRequest(now: number): Scope[] {
    const scopes: Scope[] = [this];
    this.#expire(now);
    for (const [other, isHere] of this.isolate.listed) {
      other.#expire(now);
      if (other === this || !other.#isOverdue(now)) continue;
      if (!this.#isOfSameRequest.has(other)) this.#isOfSameRequest.set(other, isHere());
      if (this.#isOfSameRequest.get(other) === true) scopes.push(other);
    }
    return scopes;
  }

  list(): void {
    const { listed, here } = this.isolate;
    if (listed.has(this)) return;
    const [oldest] = listed.keys();
    if (oldest && listed.size >= MAX_LISTED) listed.delete(oldest);
    listed.set(this, this.#isHere ??= here());
  }

  remove(slot: Slot): void {
    this.pending.delete(slot);
    if (!slot.mayLinger || [...this.pending].some((one) => one.mayLinger)) return;
    this.isolate.listed.delete(this);
  }

  #isOverdue(now: number): boolean {
    return [...this.pending].some((one) => one.isAbandoned || now - one.since >= OVERDUE_MS);
  }

  /** Wakes nobody, because it may run in another request. The next probe finds the slot free. */
  #expire(now: number): void {
    for (const slot of this.pending) {
      if (slot.mayLinger && now - slot.since >= PENDING_MS) this.remove(slot);
    }
  }
}

class Slot implements ConnectSlot, Pending {
  readonly queued: Promise<void> | undefined;
  readonly server: string;
  since = 0;
  isAbandoned = false;
  readonly #scope: Scope;
  readonly #wanted: Wanted;
  /** Set while it is queued. */
  #resume: (() => void) | undefined;
  #isReleased = false;
  #queuedAt: readonly Scope[] = [];
  readonly #askedAt: number;

  constructor(scope: Scope, wanted: Wanted) {
    this.#scope = scope;
    this.#wanted = wanted;
    this.server = wanted.server;
    this.#askedAt = scope.isolate.clock.now();
    if (this.#mayBegin()) this.#hold();
    else this.queued = new Promise((resolve) => this.#resume = resolve);
  }

  /** Whether it may stay pending after its scope has ended. */
  get mayLinger(): boolean {
    return this.#wanted.use === "socket" || this.isAbandoned;
  }

  get isBehindSilence(): boolean {
    return this.#queuedAt.flatMap(({ pending }) => [...pending]).some((one) =>
      one.server === this.server && one.#wanted.use === "socket" && one.since <= this.#askedAt
    );
  }

  /** Ends its wait, whatever the limit says. */
  begin(): void {
    const resume = this.#resume;
    if (!resume) return;
    this.#leaveQueue();
    this.#hold();
    resume();
  }

  release(): void {
    // A socket's `close` comes long after its `connect`, and may come in another request, which must wake nobody.
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#leaveQueue();
    this.#scope.remove(this);
    // Behind the statements that wait for a silent server, a health check would never find it silent.
    const checks = [...this.#scope.waiting].filter((one) => one.#wanted.use === "check");
    for (const next of new Set([...checks, ...this.#scope.waiting])) {
      if (next.#mayBegin()) next.begin();
    }
  }

  abandon(): void {
    this.#leaveQueue();
    if (!this.#scope.pending.has(this)) return;
    this.isAbandoned = true;
    this.#scope.list();
  }

  /** If not, it is queued at each scope whose slots it waits for. */
  #mayBegin(): boolean {
    const now = this.#scope.isolate.clock.now();
    const scopes = this.#scope.ofRequest(now);
    if (mayBegin(this.#wanted, scopes.flatMap(({ pending }) => [...pending]), now)) return true;
    this.#queuedAt = [...new Set([...this.#queuedAt, ...scopes])];
    for (const { waiting } of scopes) waiting.add(this);
    return false;
  }

  #hold(): void {
    this.since = this.#scope.isolate.clock.now();
    this.#scope.pending.add(this);
    if (this.mayLinger) this.#scope.list();
  }

  #leaveQueue(): void {
    this.#resume = undefined;
    for (const { waiting } of this.#queuedAt) waiting.delete(this);
    this.#queuedAt = [];
  }
}
