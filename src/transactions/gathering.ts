/**
 * One turn on a pinned connection, which statements may join until it begins. So statements that are started together
 * can be sent together.
 *
 * @module
 */

import type { InsideCall } from "../call/prepare-operation.ts";
import type { Result } from "../model/result.ts";
import type { ConnectionHolder } from "./connection-holder.ts";
import type { QueuedStatement } from "./queued-statement.ts";

/**
 * Statements that are asked for within so many microtasks count as started together: a query builder takes a few (our
 * choice). They are counted because no event says that the application has asked for its last one.
 */
const GATHER_MICROTASKS = 8;

/** A statement whose caller waits for it alone. */
interface AskedStatement extends QueuedStatement {
  readonly reject: (error: unknown) => void;
}

export interface QueueRunner {
  /** Takes each statement out of the queue that it has given a result. Rejects with the error of the first one left. */
  run(queue: QueuedStatement[]): Promise<void>;
}

export class Gathering {
  /** Never rejects. */
  readonly ended: Promise<void>;
  readonly #holder: Pick<ConnectionHolder, "lastTurn">;
  readonly #queue: AskedStatement[] = [];
  #hasBegun = false;

  /** Becomes the holder's last turn. */
  constructor(holder: Pick<ConnectionHolder, "lastTurn">, runner: QueueRunner) {
    this.#holder = holder;
    this.ended = this.#runAfter(holder.lastTurn, runner);
    holder.lastTurn = this.ended;
  }

  /** Whether it has not begun, and nothing else was asked for since. */
  get isOpen(): boolean {
    return !this.#hasBegun && this.#holder.lastTurn === this.ended;
  }

  add(call: InsideCall): Promise<Result> {
    return new Promise((onResult, reject) => this.#queue.push({ call, onResult, reject }));
  }

  async #runAfter(before: Promise<unknown>, runner: QueueRunner): Promise<void> {
    const queue = this.#queue;
    // Once the turn before has ended, each further wait for it takes one microtask.
    for (let count = 0; count <= GATHER_MICROTASKS; count++) await before;
    this.#hasBegun = true;
    // The statements that the server skipped after a failure are sent again: each caller gets the server's own answer.
    while (queue.length > 0) {
      try {
        await runner.run(queue);
      } catch (error) {
        queue.shift()?.reject(error);
      }
    }
  }
}
