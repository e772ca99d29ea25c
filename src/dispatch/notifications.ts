/**
 * The notifications of a reserved connection as an async iterator, for `for await`.
 *
 * @module
 */

import { forCaller } from "../async/caller-stack.ts";
import type { Reservation } from "../transactions/reservation.ts";
import { ExhaustedError, type HoldfastError } from "../errors.ts";
import type { Notification } from "../ports/connector.ts";

/** The most unread notifications: a loop that does not read must not fill the memory (our choice). */
const MAX_WAITING = 10_000;

/** A call of `next()` that waits for a notification. */
interface Asked {
  readonly resolve: (result: IteratorResult<Notification, undefined>) => void;
  readonly reject: (error: HoldfastError) => void;
}

/** The notifications of one connection from now on. */
export class Notifications implements AsyncIterableIterator<Notification> {
  readonly #reservation: Reservation;
  #waiting: Notification[] = [];
  /** Calls of `next()` that wait for a notification, in their order. */
  readonly #asking: Asked[] = [];
  #hasEnded = false;
  /** What ended it, until a call of `next()` has rejected with it. */
  #error: HoldfastError | undefined;

  constructor(reservation: Reservation) {
    this.#reservation = reservation;
    reservation.listeners.add(this.#take);
    void reservation.closed.then((error) => this.#finish(error));
  }

  /** The next notification. Rejects once if the connection was lost, or too many notifications were unread. */
  next(): Promise<IteratorResult<Notification, undefined>> {
    return forCaller(
      new Promise((resolve, reject) => {
        this.#asking.push({ resolve, reject });
        this.#answer();
      }),
    );
  }

  /** Ends the iteration. The connection stays reserved and keeps listening. */
  return(): Promise<IteratorResult<Notification, undefined>> {
    this.#waiting = [];
    this.#finish(undefined);
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  readonly #take = (notification: Notification): void => {
    if (this.#waiting.length === MAX_WAITING) {
      const message =
        `${MAX_WAITING} notifications were waiting to be read: those after them are lost. Read faster, ` +
        "and look up what has changed before you go on";
      return this.#finish(new ExhaustedError(message));
    }
    this.#waiting.push(notification);
    this.#answer();
  };

  #finish(error: HoldfastError | undefined): void {
    this.#reservation.listeners.delete(this.#take);
    if (!this.#hasEnded) this.#error = error;
    this.#hasEnded = true;
    this.#answer();
  }

  #answer(): void {
    while (this.#asking.length > 0) {
      const value = this.#waiting.shift();
      if (!value && !this.#hasEnded) return;
      const asked = this.#asking.shift();
      if (value) asked?.resolve({ done: false, value });
      else if (!this.#error) asked?.resolve({ done: true, value });
      else {
        asked?.reject(this.#error);
        this.#error = undefined;
      }
    }
  }
}
