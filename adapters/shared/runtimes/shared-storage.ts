/**
 * Keeps the values of all clients and transactions in one `AsyncLocalStorage`. Before Node 24, a process keeps each
 * storage until it is disabled, and copies its value to every new promise. A storage for each client would make each
 * `await` slower with every client that an application has created.
 *
 * @module
 */

import type { AsyncLocal } from "../../../src/ports/runtime.ts";

/** The values of one asynchronous context, by the keys of their owners. */
type Values = ReadonlyMap<symbol, unknown>;

export class SharedStorage {
  readonly #createStorage: () => AsyncLocal<Values>;
  /** Exists while a key is enabled. A disabled one is not used again, because its old values would return. */
  #storage: AsyncLocal<Values> | undefined;
  readonly #enabled = new Set<symbol>();
  /** Disables the key of an owner that was garbage-collected. */
  readonly #owners = new FinalizationRegistry<symbol>((key) => this.#disable(key));

  constructor(createStorage: () => AsyncLocal<Values>) {
    this.#createStorage = createStorage;
  }

  /** Creates a storage whose value is independent of all others. */
  create<T>(): AsyncLocal<T> {
    const key = Symbol();
    const own: AsyncLocal<T> = {
      run: (value, work) => this.#run(key, value, work),
      getStore: () => this.#storage?.getStore()?.get(key) as T | undefined, // as `run` has set it
      disable: () => this.#disable(key),
    };
    this.#owners.register(own, key);
    return own;
  }

  #run<R>(key: symbol, value: unknown, work: () => R): R {
    this.#storage ??= this.#createStorage();
    this.#enabled.add(key);
    const values = new Map<symbol, unknown>();
    for (const [other, kept] of this.#storage.getStore() ?? []) {
      if (this.#enabled.has(other)) values.set(other, kept);
    }
    return this.#storage.run(values.set(key, value), work);
  }

  #disable(key: symbol): void {
    this.#enabled.delete(key);
    if (this.#enabled.size > 0) return;
    this.#storage?.disable();
    this.#storage = undefined;
  }
}
