/**
 * The heartbeat of a request or a Durable Object. It shows two things that no runtime reports: that the request has not
 * ended, and that code runs in a critical section, such as `blockConcurrencyWhile`.
 *
 * @module
 */

import type { CriticalSections } from "../async/critical-sections.ts";
import type { Clock } from "../ports/runtime.ts";

/** The time between two beats (our choice). */
export const HEARTBEAT_MS = 250;
/** Timers fire in order, so the next beat comes before a timer of this delay, unless a section holds it up. */
const OVERDUE_MS = HEARTBEAT_MS + 10;

export class Heartbeat implements CriticalSections {
  readonly #clock: Clock;
  readonly #onBeat: () => void;
  readonly #atNextBeat: (() => void)[] = [];
  #isScheduled = false;
  /** Callers that arrive together are in the same section, and share a timer: workerd allows 10,000. */
  #arriving: (() => void)[] | undefined;

  constructor(clock: Clock, onBeat: () => void) {
    this.#clock = clock;
    this.#onBeat = onBeat;
  }

  /** Sets the timer for one beat, unless it is set. */
  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.background(HEARTBEAT_MS, () => {
      this.#isScheduled = false;
      for (const task of this.#atNextBeat.splice(0)) task();
      this.#onBeat();
    });
  }

  ifInside(task: () => void): void {
    if (this.#arriving) return void this.#arriving.push(task);
    const tasks = [task];
    this.#arriving = tasks;
    void Promise.resolve().then(() => this.#arriving = undefined);
    this.schedule();
    const timer = this.#clock.background(OVERDUE_MS, () => tasks.forEach((run) => run()));
    this.afterwards(() => timer.cancel());
  }

  afterwards(task: () => void): void {
    this.#atNextBeat.push(task);
  }
}
