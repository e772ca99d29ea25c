/**
 * One deadline for all steps of connecting (DNS, TCP, TLS, login), combined with the caller's abort signal.
 *
 * @module
 */

import type { ConnectSlot, ConnectSlots, SlotUse } from "../../../../src/ports/connect-slots.ts";
import type { Failure } from "../../../../src/model/failure.ts";
import type { ConnectOptions } from "../../../../src/ports/connector.ts";
import { connectFailure, silentFailure } from "../protocol/failure.ts";
import { runtimeHere } from "../../runtimes/here.ts";
import { beginWait, PLATFORM_CLOCK } from "../../web/wait.ts";

/** Settles like `work`, or rejects on timeout or abort. Does not cancel `work`. */
export function withinDeadline<T>(options: ConnectOptions, work: Promise<T>): Promise<T> {
  const deadline = new ConnectDeadline(options);
  return deadline.race(work).finally(() => deadline.stop());
}

/** The slots of a connect that belongs to no endpoint. It leaves room for one other server. */
function slotsOutsidePool(): ConnectSlots | undefined {
  const slotsOf = runtimeHere().connectSlots?.();
  const ownAndOtherServer = { size: 2 };
  return slotsOf?.("", ownAndOtherServer);
}

/** Expires once, on timeout or abort, and notifies its listeners. */
export class ConnectDeadline {
  readonly #listeners = new Set<(failure: Failure) => void>();
  readonly #end: ReturnType<typeof beginWait>;
  #failure: Failure | undefined;
  /** Whether the server accepted the socket. A timeout after that may mean that a suspended database is resuming. */
  isReached = false;
  readonly onProgress: () => void;

  readonly #slots: ConnectSlots | undefined;

  constructor({ timeoutMs: limitMs, signal, slots, onProgress = () => {} }: ConnectOptions) {
    this.#slots = slots;
    this.onProgress = onProgress;
    this.#end = beginWait({ clock: PLATFORM_CLOCK, limitMs }, (how) => {
      const listeners = [...this.#listeners];
      this.#listeners.clear();
      if (how === "done") return;
      this.#failure = how === "late" && this.isReached
        ? silentFailure()
        : connectFailure(how === "late" ? "CONNECT_TIMEOUT" : "ABORT_ERR");
      for (const listener of listeners) listener(this.#failure);
    }, signal);
    if (signal?.aborted === true) this.#end("aborted");
  }

  /** Calls the listener on expiry, or at once if already expired. Returns a function that removes the listener. */
  onExpiry(listener: (failure: Failure) => void): () => void {
    if (this.#failure) {
      listener(this.#failure);
      return () => {};
    }
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Settles like `work`, or rejects on expiry. Does not cancel `work`: use `onExpiry` for that. */
  race<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const undo = this.onExpiry(reject);
      work.then(resolve, reject).finally(undo);
    });
  }

  /** In a Worker, takes the slot for a socket or a WebSocket, and abandons it on expiry. */
  takeSlot(use: SlotUse, address?: string): ConnectSlot | undefined {
    const slot = (this.#slots ?? slotsOutsidePool())?.take(use, address);
    if (slot) this.onExpiry(() => slot.abandon());
    return slot;
  }

  /** Cancels the timer and removes all listeners. */
  stop(): void {
    this.#end("done");
  }
}
