/**
 * Ends a reserved connection from outside: by `maxDurationMs`, the caller's signal, a new primary, or the client's `close()`.
 *
 * @module
 */

import { isBarred } from "../model/role-event.ts";
import {
  abortedWith,
  closedWith,
  lastedTooLong,
  type Loss,
  noLongerPrimary,
} from "./reserve-loss.ts";
import type { ReserveTerms } from "./reserved-statement.ts";
import { beginCall, endCall, type RunningCall } from "../call/in-flight.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { SessionScope } from "../sessions/state.ts";

/** The limits of one reservation; calls `end` when one of them is reached. */
export class ReserveLimits {
  readonly #scope: SessionScope;
  readonly #terms: ReserveTerms;
  readonly #end: (loss: Loss) => void;
  readonly #cleanups: (() => void)[] = [];
  /** Whether a statement runs. */
  isBusy = false;
  /** Ends the reservation as soon as its running statement has ended. */
  #dueLoss: Loss | undefined;
  #presence: RunningCall | undefined;
  #isCounted = false;

  constructor(scope: SessionScope, terms: ReserveTerms, end: (loss: Loss) => void) {
    this.#scope = scope;
    this.#terms = terms;
    this.#end = end;
  }

  start(endpoint: HealthEndpoint): void {
    const { client, cancels } = this.#scope;
    const { signal, maxDurationMs, onPrimary } = this.#terms;
    const cut = (): void => this.#end(closedWith(endpoint));
    cancels.add(cut);
    this.#cleanups.push(() => cancels.delete(cut));
    if (signal !== undefined) {
      // Its statements share this listener, so that none of them adds one to the signal.
      const { abortListeners } = this.#scope.poolOf(endpoint);
      const listener = { abort: () => this.#end(abortedWith(endpoint, signal.reason)) };
      abortListeners.add(signal, listener);
      this.#cleanups.push(() => abortListeners.delete(signal, listener));
    }
    if (maxDurationMs !== Infinity) {
      const late = (): void => this.#end(lastedTooLong(endpoint, maxDurationMs));
      const timer = client.runtime.clock.background(maxDurationMs, late);
      this.#cleanups.push(() => timer.cancel());
    }
    // In Workers an event of another request must not close this one's connection: the next statement checks the role.
    if (client.runtime.persistentIO) {
      this.#cleanups.push(client.bus.on("role", ({ endpoint: id, to }) => {
        const isOver = isBarred(to) || onPrimary && to === "replica";
        if (id !== endpoint.id || !isOver) return;
        // The answer of a running write may still count: its attempt decides (`call/replaced-primary.ts`).
        if (onPrimary && this.isBusy) this.#dueLoss = noLongerPrimary(endpoint);
        else this.#end(noLongerPrimary(endpoint));
      }));
    }
  }

  /** A statement begins, with the deadline `until`. */
  setBusy(until: number): void {
    this.isBusy = true;
    this.countUntil(until);
  }

  setIdle(): void {
    this.isBusy = false;
    if (this.#dueLoss !== undefined) this.#end(this.#dueLoss);
  }

  stop(): void {
    this.#dueLoss = undefined;
    for (const undo of this.#cleanups.splice(0)) undo();
  }

  /**
   * Counts the reservation as running; `undefined`: `close()` need not wait for it. In Workers, where requests can be cut
   * off, each part needs an end.
   */
  countUntil(until: number | undefined): void {
    const { client } = this.#scope;
    const wasCounted = this.#isCounted, presence = this.#presence;
    this.#isCounted = until !== undefined;
    if (wasCounted && until !== undefined && client.requestWatchdog === undefined) return;
    // The new entry first: otherwise `close()` could see a count of 0 in between.
    if (until !== undefined) this.#presence = beginCall(client, until);
    if (wasCounted) endCall(client, presence);
  }
}
