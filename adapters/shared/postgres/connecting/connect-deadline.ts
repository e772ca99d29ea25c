/**
 * One deadline for all steps of connecting (DNS, TCP, TLS, login), combined with the caller's abort signal.
 *
 * @module
 */

import {
  type ConnectSlot,
  type ConnectSlots,
  noSlot,
  type SlotUse,
} from "../../../../src/ports/connect-slots.ts";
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
  #end: ReturnType<typeof beginWait> | undefined;
  #failure: Failure | undefined;
  /** Whether the server accepted the socket. A timeout after that may mean that a suspended database is resuming. */
  isReached = false;
  readonly onProgress: () => void;
  readonly #options: ConnectOptions;
  /** Set while it waits for a slot. */
  #wait: { readonly slot: ConnectSlot; readonly endsWithSignal: boolean } | undefined;

  constructor(options: ConnectOptions) {
    this.#options = options;
    this.onProgress = options.onProgress ?? (() => {});
    this.#start();
  }

  /** Sets the timer to the whole timeout. */
  #start(): void {
    const { timeoutMs: limitMs, signal } = this.#options;
    this.#end?.("done");
    this.#end = beginWait({ clock: PLATFORM_CLOCK, limitMs }, (how) => {
      if (how === "late") this.#onTimeout();
      else if (how !== "done") this.#expire(connectFailure("ABORT_ERR"));
    }, signal);
    if (signal?.aborted === true) this.#end("aborted");
  }

  #onTimeout(): void {
    const wait = this.#wait;
    if (wait === undefined || wait.slot.isBehindSilence) {
      this.#expire(this.isReached ? silentFailure() : connectFailure("CONNECT_TIMEOUT"));
    } else if (wait.endsWithSignal) this.#start();
    else this.#expire(noSlot());
  }

  #expire(failure: Failure): void {
    const listeners = [...this.#listeners];
    this.#listeners.clear();
    this.#failure = failure;
    for (const listener of listeners) listener(failure);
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
    const slot = (this.#options.slots ?? slotsOutsidePool())?.take(use, address);
    if (slot) this.onExpiry(() => slot.abandon());
    return slot;
  }

  /**
   * Waits for a slot that is queued. That time is not the server's, which gets the whole timeout afterwards. With
   * `endsWithSignal` the wait has no timeout: the caller's deadline ends it.
   */
  async awaitSlot(slot: ConnectSlot, endsWithSignal = false): Promise<void> {
    this.#wait = { slot, endsWithSignal };
    await this.race(slot.queued ?? Promise.resolve());
    this.#wait = undefined;
    if (this.#failure) throw this.#failure;
    this.#start();
    this.onProgress();
  }

  /** Cancels the timer and removes all listeners. */
  stop(): void {
    this.#end?.("done");
    this.#listeners.clear();
  }
}
