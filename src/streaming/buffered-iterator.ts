/**
 * The buffer between a connection and a `for await` loop. Not a generator: that takes several promises for each row, and
 * cannot be ended while it waits.
 *
 * @module
 */

import { forCaller } from "../async/caller-stack.ts";
import type { Sink } from "../model/transfer.ts";
import type { Activity } from "./activity.ts";

/** With so many bytes the buffer is full (our choice). */
const MAX_BUFFERED_BYTES = 8_192;

/** Calls `produce` at the first `next()`. Its error is thrown after the items that came before it. */
export class BufferedIterator<T> implements AsyncIterableIterator<T>, Sink<T> {
  readonly #activity: Activity;
  readonly #produce: (sink: Sink<T>) => Promise<unknown>;
  #items: (T | undefined)[] = [];
  #at = 0;
  #bytes = 0;
  /** Never rejects. */
  #producing: Promise<void> | undefined;
  #isProduced = false;
  #isDone = false;
  #error: unknown;
  /** The calls of `next` that wait, and those of `drained`. */
  readonly #readers: ((result: IteratorResult<T> | Promise<IteratorResult<T>>) => void)[] = [];
  readonly #writers: (() => void)[] = [];

  constructor(activity: Activity, produce: (sink: Sink<T>) => Promise<unknown>) {
    this.#activity = activity;
    this.#produce = produce;
    activity.onStop.add(() => this.#empty());
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Whether it was read or ended. Named as in Node's streams, so that `copyFrom()` asks both alike. */
  get readableDidRead(): boolean {
    return this.#producing !== undefined || this.#isDone;
  }

  next(): Promise<IteratorResult<T>> {
    if (this.#at < this.#items.length) {
      const value = this.#items[this.#at] as T;
      this.#items[this.#at] = undefined;
      this.#at++;
      this.#activity.idleChecks = 0;
      return Promise.resolve({ value, done: false });
    }
    if (this.#isProduced || this.#isDone) return forCaller(this.#finish());
    return forCaller(
      new Promise((resolve) => {
        this.#readers.push(resolve);
        this.#activity.awaitServer();
        this.#empty();
        this.#producing ??= this.#run();
      }),
    );
  }

  /** Resolves when the connection is free again. */
  async return(): Promise<IteratorResult<T>> {
    this.#activity.stop();
    await this.#producing;
    this.#isDone = true;
    return { value: undefined, done: true };
  }

  push(value: T, bytes: number): boolean {
    if (this.#activity.isStopped) return true;
    if (this.#readers.length === 0) {
      this.#items.push(value);
      this.#bytes += bytes;
      return this.#bytes < MAX_BUFFERED_BYTES;
    }
    this.#readers.shift()?.({ value, done: false });
    this.#activity.awaitApplication();
    if (this.#readers.length > 0) this.#activity.awaitServer();
    return true;
  }

  /** Resolves when the loop has taken all items and asks for another, or has ended. */
  drained(): Promise<void> {
    if (this.#readers.length > 0 || this.#activity.isStopped) return Promise.resolve();
    return new Promise((resolve) => this.#writers.push(resolve));
  }

  #empty(): void {
    this.#items = [];
    this.#at = 0;
    this.#bytes = 0;
    for (const resume of this.#writers.splice(0)) resume();
  }

  async #run(): Promise<void> {
    this.#activity.start();
    try {
      await this.#produce(this);
    } catch (error) {
      this.#error = error;
    }
    this.#isProduced = true;
    for (const resolve of this.#readers.splice(0)) resolve(this.#finish());
  }

  #finish(): Promise<IteratorResult<T>> {
    const error = this.#isDone ? undefined : this.#activity.errorFor(this.#error);
    this.#isDone = true;
    this.#activity.end();
    return error === undefined
      ? Promise.resolve({ value: undefined, done: true })
      : Promise.reject(error);
  }
}
