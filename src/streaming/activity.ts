/**
 * Who waits for whom in a stream or a COPY, and what ends it early: its caller, a signal, or the idle timeout.
 *
 * @module
 */

import { AbortedError, DeadlineError, isHoldfastError } from "../errors.ts";
import type { Progress } from "../model/transfer.ts";
import type { Clock, Timer } from "../ports/runtime.ts";

/** The idle timeout is checked in so many parts: to read the clock for each row would cost more than the row. */
const IDLE_CHECKS = 8;

/** What ends a transfer from outside. */
export interface ActivityLimits {
  readonly signal?: AbortSignal | undefined;
  readonly idleTimeoutMs: number;
}

/** One transfer's. */
export class Activity implements Progress {
  waitsSince: number | undefined;
  isUpload = false;
  /** Data was handed to the application, or taken from it: there can be no other attempt. */
  hasBegun = false;
  /** The checks since the application last took or gave data. */
  idleChecks = 0;
  isStopped = false;
  /** Why it was stopped; `undefined`: its caller wants no more. */
  reason: Error | undefined;
  /** Called when it is stopped. */
  readonly onStop: Set<() => void> = new Set();
  readonly #clock: Clock;
  readonly #limits: ActivityLimits;
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: ActivityLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Starts the limits; `end` has to follow. */
  start(): void {
    const { signal, idleTimeoutMs } = this.#limits;
    this.awaitServer();
    if (signal?.aborted === true) return this.#abort();
    signal?.addEventListener("abort", this.#abort);
    if (idleTimeoutMs !== Infinity) this.#checkIdle();
  }

  end(): void {
    this.#timer?.cancel();
    this.#limits.signal?.removeEventListener("abort", this.#abort);
  }

  awaitServer(): void {
    this.waitsSince = this.#clock.now();
    this.idleChecks = 0;
  }

  awaitApplication(): void {
    this.waitsSince = undefined;
    this.hasBegun = true;
  }

  stop(reason?: Error): void {
    if (this.isStopped) return;
    this.isStopped = true;
    this.reason = reason;
    this.end();
    this.awaitServer();
    for (const listener of this.onStop) listener();
  }

  /** The caller's error: why it was stopped, unless the statement's own says that something may be committed. */
  errorFor(thrown: unknown): unknown {
    const isKept = isHoldfastError(thrown) && thrown.executed !== "no";
    return this.isStopped && !isKept ? this.reason : thrown;
  }

  readonly #abort = (): void => {
    const message = "The signal fired during a stream or COPY, which has committed nothing";
    this.stop(new AbortedError(message, { cause: this.#limits.signal?.reason }));
  };

  #checkIdle(): void {
    const { idleTimeoutMs } = this.#limits;
    if (this.waitsSince === undefined && this.idleChecks++ === IDLE_CHECKS) {
      const message =
        `A stream or COPY waited ${idleTimeoutMs} ms (idleTimeoutMs) for the application, and was ended: it has ` +
        "committed nothing. End it when you are done, or raise the limit";
      return this.stop(new DeadlineError(message, idleTimeoutMs));
    }
    this.#timer = this.#clock.background(idleTimeoutMs / IDLE_CHECKS, () => this.#checkIdle());
  }
}
