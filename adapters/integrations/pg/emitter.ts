/**
 * The members of Node's `EventEmitter` that clients, cursors and streams call on a connection.
 *
 * @module
 */

type Listener = (...args: unknown[]) => void;

interface Entry {
  readonly listener: Listener;
  readonly isOnce: boolean;
}

/** For runtimes without `node:events`. */
export class Emitter {
  /** A list is replaced and never changed, because a listener may add or remove others while it is called. */
  readonly #entries = new Map<string, readonly Entry[]>();

  on(event: string, listener: Listener): this {
    return this.#set(event, [...this.#of(event), { listener, isOnce: false }]);
  }

  once(event: string, listener: Listener): this {
    return this.#set(event, [...this.#of(event), { listener, isOnce: true }]);
  }

  addListener(event: string, listener: Listener): this {
    return this.on(event, listener);
  }

  prependListener(event: string, listener: Listener): this {
    return this.#set(event, [{ listener, isOnce: false }, ...this.#of(event)]);
  }

  off(event: string, listener: Listener): this {
    return this.#remove(event, this.#of(event).findLast((one) => one.listener === listener));
  }

  removeListener(event: string, listener: Listener): this {
    return this.off(event, listener);
  }

  removeAllListeners(event?: string): this {
    if (event === undefined) this.#entries.clear();
    else this.#entries.delete(event);
    return this;
  }

  listeners(event: string): Listener[] {
    return this.#of(event).map(({ listener }) => listener);
  }

  listenerCount(event: string): number {
    return this.#of(event).length;
  }

  emit(event: string, ...args: unknown[]): boolean {
    const entries = this.#of(event);
    if (event === "error" && entries.length === 0) throw args[0];
    for (const entry of entries) {
      if (entry.isOnce) this.#remove(event, entry);
      entry.listener.apply(this, args);
    }
    return entries.length > 0;
  }

  #of(event: string): readonly Entry[] {
    return this.#entries.get(event) ?? [];
  }

  #set(event: string, entries: readonly Entry[]): this {
    this.#entries.set(event, entries);
    return this;
  }

  #remove(event: string, entry: Entry | undefined): this {
    return this.#set(event, this.#of(event).filter((one) => one !== entry));
  }
}
