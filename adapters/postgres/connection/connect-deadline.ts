/**
 * One deadline for all steps of connecting (DNS, TCP, TLS, login), combined with the caller's abort signal.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { ConnectOptions } from "../../../src/ports/connector.ts";
import type { Timer } from "../../../src/ports/runtime.ts";
import { afterAwake } from "../../../src/time/awake.ts";
import { connectionFailure, silentFailure } from "../protocol/failure.ts";

const clock = {
  now: () => performance.now(),
  after(delayMs: number, wake: () => void): Timer {
    const timer = setTimeout(wake, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

/** Expires once, on timeout or abort, and notifies its listeners. */
export class ConnectDeadline {
  readonly #listeners = new Set<(failure: Failure) => void>();
  readonly #timer: Timer;
  readonly #signal: AbortSignal | undefined;
  #failure: Failure | undefined;
  /** Whether the server accepted the socket. A timeout after that may mean that a suspended database is resuming. */
  isReached = false;
  readonly onProgress: () => void;

  constructor(options: ConnectOptions) {
    this.#timer = afterAwake(clock, options.timeoutMs, () => this.#end("CONNECT_TIMEOUT"));
    this.onProgress = options.onProgress ?? (() => {});
    this.#signal = options.signal;
    if (this.#signal?.aborted === true) this.#end("ABORT_ERR");
    else this.#signal?.addEventListener("abort", this.#aborted);
  }

  /** Calls the listener on expiry, or at once if already expired. Returns a function that removes the listener. */
  onExpiry(listener: (failure: Failure) => void): () => void {
    if (this.#failure !== undefined) {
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

  /** Cancels the timer and removes all listeners. */
  stop(): void {
    this.#timer.cancel();
    this.#signal?.removeEventListener("abort", this.#aborted);
    this.#listeners.clear();
  }

  readonly #aborted = (): void => this.#end("ABORT_ERR");

  #end(code: "CONNECT_TIMEOUT" | "ABORT_ERR"): void {
    const isSilent = this.isReached && code === "CONNECT_TIMEOUT";
    this.#failure ??= isSilent ? silentFailure() : connectionFailure(code, "connecting");
    const listeners = [...this.#listeners];
    this.stop();
    for (const listener of listeners) listener(this.#failure);
  }
}
