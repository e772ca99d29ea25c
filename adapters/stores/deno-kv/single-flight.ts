/**
 * Allows one request at a time for each key. Deno repeats a request to a remote KV four times a second for as long as it
 * gets a status of 500 or more, or no connection, and accepts no signal (denoland/denokv, remote/lib.rs). Each request
 * that a caller has given up would therefore add to the load until the outage ends.
 *
 * @module
 */

import { throwIfAborted, unlessAborted } from "../cell/abortable.ts";

/**
 * How long a request keeps others back (our choice). It may have been lost on a healthy KV, so another one then takes
 * its place, for `PATIENCE_GROWTH` times as long. An outage of a day leaves seven requests.
 */
const FIRST_PATIENCE_MS = 60_000;
const PATIENCE_GROWTH = 4;

/** A request under way, and the callers that wait for it. */
export class Flight<T> {
  readonly patienceMs: number;
  readonly startedAt: number = performance.now();
  /** False until the next microtask, so that callers who arrive together can share a read. */
  isSent = false;
  /** A promise would keep each caller that has given up, until the outage ends. */
  readonly #waiters = new Set<(outcome: Promise<T>) => void>();

  constructor(send: () => T | Promise<T>, patienceMs: number, onEnd: () => void) {
    this.patienceMs = patienceMs;
    const outcome = Promise.resolve().then(() => {
      this.isSent = true;
      return send();
    });
    const end = (): void => {
      onEnd();
      for (const waiter of this.#waiters) waiter(outcome);
    };
    outcome.then(end, end);
  }

  /** Settles like the request, or rejects with a `StoreError` when the signal fires. */
  result(signal: AbortSignal): Promise<T> {
    const { promise, resolve } = Promise.withResolvers<T>();
    this.#waiters.add(resolve);
    return unlessAborted(promise, "deno-kv", signal).finally(() => this.#waiters.delete(resolve));
  }

  /** Waits for the request's end, whatever its outcome. Rejects with a `StoreError` when the signal fires. */
  async ended(signal: AbortSignal): Promise<void> {
    await this.result(signal).catch(() => {});
    throwIfAborted("deno-kv", signal);
  }
}

/** The requests of one kind that are under way. */
export class SingleFlight<T> {
  readonly #flights = new Map<string, Flight<T>>();

  /** The key's request under way, unless it is time to replace it. */
  current(key: string): Flight<T> | undefined {
    const flight = this.#flights.get(key);
    return flight && performance.now() - flight.startedAt < flight.patienceMs ? flight : undefined;
  }

  /** Joins the key's request under way, or else sends one. */
  run(key: string, send: () => T | Promise<T>, signal: AbortSignal): Promise<T> {
    throwIfAborted("deno-kv", signal);
    return (this.current(key) ?? this.#start(key, send)).result(signal);
  }

  #start(key: string, send: () => T | Promise<T>): Flight<T> {
    const replaced = this.#flights.get(key);
    const patienceMs = replaced ? PATIENCE_GROWTH * replaced.patienceMs : FIRST_PATIENCE_MS;
    const flight = new Flight(send, patienceMs, () => {
      if (this.#flights.get(key) === flight) this.#flights.delete(key);
    });
    this.#flights.set(key, flight);
    return flight;
  }
}
