/**
 * Ends a program's waits for locks: those for an obstacle, and those for the program's own idle clients.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { Obstacle } from "../program.ts";
import type { Operator, Wait } from "./operator.ts";

/** A limit against a hang, not an expectation of speed. */
export const MAX_STEP_MS = 10_000;
const POLL_MS = 4;
/** `statement_timeout` does not end the wait of a deferred constraint at a commit. */
const MAX_TIMED_WAIT_MS = 1_500;

export class LockWaits {
  readonly #operator: Operator;
  /** When each wait was first seen. */
  readonly #seen = new Map<string, number>();
  /** What to do about the next waits. Further ones are cancelled. */
  #actions: ((wait: Wait) => Promise<void>)[] = [];
  #acting: Promise<void> | undefined;
  /** A timeout ends the waits, and a cancel would race with it. */
  timesOut = false;

  constructor(operator: Operator) {
    this.#operator = operator;
  }

  /** Watches while `step` runs. Resolves to whether it ended. */
  async during(step: Promise<void>): Promise<boolean> {
    const ended = step.then(() => true);
    const deadline = performance.now() + MAX_STEP_MS;
    while (!await Promise.race([ended, sleep(POLL_MS, false)])) {
      if (performance.now() > deadline) return false;
      await (this.#acting = this.#act());
    }
    return true;
  }

  /** Holds the obstacle's lock while `call` runs. Without `destroy`, that action is a cancel. */
  async behind<T>(
    { lock, action }: Obstacle,
    call: () => Promise<T>,
    destroy: (() => Promise<void>) | undefined,
  ): Promise<T> {
    const operator = this.#operator;
    const unlock = (): Promise<void> => operator.unlock();
    const first = (wait: Wait): Promise<void> => {
      if (this.timesOut) return Promise.resolve();
      if (action === "unlock") return unlock();
      if (action === "destroy" && destroy !== undefined) return destroy();
      return operator.signal(action === "terminate" ? action : "cancel", wait);
    };
    await operator.lock(lock);
    // A statement that is sent again gets its lock, so that its effect shows.
    this.#actions = [first, unlock];
    try {
      return await call();
    } finally {
      await this.#acting;
      this.#actions = [];
      await unlock();
    }
  }

  async #act(): Promise<void> {
    for (const wait of await this.#operator.waits()) {
      const key = `${wait.pid} ${wait.since}`;
      const seenAt = this.#seen.get(key);
      if (seenAt !== undefined) {
        const isOverdue = this.timesOut && performance.now() - seenAt > MAX_TIMED_WAIT_MS;
        if (isOverdue) await this.#operator.signal("cancel", wait);
        continue;
      }
      this.#seen.set(key, performance.now());
      const action = wait.isObstacle ? this.#actions.shift() : undefined;
      if (action !== undefined) await action(wait);
      else if (!this.timesOut) await this.#operator.signal("cancel", wait);
    }
  }
}
