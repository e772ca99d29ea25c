/**
 * The one deadline over all the steps of a connect (name, line, TLS, login), and the caller's signal.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { ConnectOptions, Timer } from "../../../src/ports.ts";
import { afterAwake } from "../../../src/time/awake.ts";
import { lineFailure, silentFailure } from "../protocol/failure.ts";

const clock = {
  now: () => performance.now(),
  after(delayMs: number, wake: () => void): Timer {
    const timer = setTimeout(wake, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

/** Runs out once, by time or by the signal, and tells whoever works under it. */
export class ConnectDeadline {
  readonly #told = new Set<(failure: Failure) => void>();
  readonly #timer: Timer;
  readonly #signal: AbortSignal | undefined;
  #failure: Failure | undefined;
  /** The other side took the line: if it is silent from then on, it may have to wake up first. */
  isReached = false;

  constructor(options: ConnectOptions) {
    this.#timer = afterAwake(clock, options.timeoutMs, () => this.#end("CONNECT_TIMEOUT"));
    this.#signal = options.signal;
    if (this.#signal?.aborted === true) this.#end("ABORT_ERR");
    else this.#signal?.addEventListener("abort", this.#aborted);
  }

  /** Calls `cut` when time is up (at once if it is already), unless the returned function came first. */
  whenUp(cut: (failure: Failure) => void): () => void {
    if (this.#failure !== undefined) {
      cut(this.#failure);
      return () => {};
    }
    this.#told.add(cut);
    return () => this.#told.delete(cut);
  }

  /** Settles with `work`, or rejects when time is up; `work` itself must be ended by its own `whenUp`. */
  race<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const undo = this.whenUp(reject);
      work.then(resolve, reject).finally(undo);
    });
  }

  /** The work is done: nothing will be cut any more. */
  stop(): void {
    this.#timer.cancel();
    this.#signal?.removeEventListener("abort", this.#aborted);
    this.#told.clear();
  }

  readonly #aborted = (): void => this.#end("ABORT_ERR");

  #end(code: "CONNECT_TIMEOUT" | "ABORT_ERR"): void {
    const isSilent = this.isReached && code === "CONNECT_TIMEOUT";
    this.#failure ??= isSilent ? silentFailure() : lineFailure(code, "connecting");
    const told = [...this.#told];
    this.stop();
    for (const cut of told) cut(this.#failure);
  }
}
