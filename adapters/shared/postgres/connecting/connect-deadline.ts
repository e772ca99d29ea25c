/**
 * One deadline for all steps of connecting (DNS, TCP, TLS, login), combined with the caller's abort signal.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import type { ConnectOptions } from "../../../../src/ports/connector.ts";
import { connectFailure, silentFailure } from "../protocol/failure.ts";
import { beginWait, PLATFORM_CLOCK } from "../../web/wait.ts";

/** Settles like `work`, or rejects on timeout or abort. Does not cancel `work`. */
export function withinDeadline<T>(options: ConnectOptions, work: Promise<T>): Promise<T> {
  const deadline = new ConnectDeadline(options);
  return deadline.race(work).finally(() => deadline.stop());
}

/** Expires once, on timeout or abort, and notifies its listeners. */
export class ConnectDeadline {
  readonly #listeners = new Set<(failure: Failure) => void>();
  readonly #end: ReturnType<typeof beginWait>;
  #failure: Failure | undefined;
  /** Whether the server accepted the socket. A timeout after that may mean that a suspended database is resuming. */
  isReached = false;
  readonly onProgress: () => void;

  constructor({ timeoutMs: limitMs, signal, onProgress = () => {} }: ConnectOptions) {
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

  /** Cancels the timer and removes all listeners. */
  stop(): void {
    this.#end("done");
  }
}
