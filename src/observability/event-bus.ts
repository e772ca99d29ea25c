/**
 * Event bus: passes events to the listeners, in the order in which they happened. A listener that
 * throws or rejects is logged, and affects neither the call nor other listeners.
 *
 * @module
 */

import type { EventType, HoldfastEvent } from "../model/event.ts";
import { callAndLog } from "../async/callback-errors.ts";
import type { Observer } from "../ports/observer.ts";
import type { Runtime } from "../ports/runtime.ts";

/** The event of one type. */
export type EventOf<T extends EventType> = Extract<HoldfastEvent, { readonly type: T }>;

/** An event without its time, which the bus adds. */
export type Unstamped<E = HoldfastEvent> = E extends HoldfastEvent ? Omit<E, "at"> : never;

export class EventBus {
  readonly #runtime: Runtime;
  readonly #listeners = new Map<EventType | "*", Set<Observer>>();
  /** The event that is being passed on, and those that happened meanwhile. */
  readonly #pending: HoldfastEvent[] = [];
  /** How many listeners the application has added. */
  audience = 0;
  /** How many of them receive every event. */
  loggers = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Adds a listener. The returned function removes it. */
  on(type: "*", listener: Observer): () => void;
  on<T extends EventType>(type: T, listener: (event: EventOf<T>) => void): () => void;
  on(type: EventType | "*", listener: (event: never) => void): () => void;
  on(type: EventType | "*", listener: (event: never) => void): () => void {
    const listeners = this.#listeners.get(type) ?? new Set<Observer>();
    this.#listeners.set(type, listeners);
    const observer = listener as Observer; // it is only told of what it asked for
    listeners.add(observer);
    return () => listeners.delete(observer);
  }

  /**
   * As `on`, for a listener of the application. It keeps the client in use even if no call comes.
   */
  listen(type: EventType | "*", listener: (event: never) => void): () => void {
    const stop = this.on(type, listener);
    const count = (by: number): void => {
      this.audience += by;
      if (type === "*") this.loggers += by;
    };
    count(1);
    let listens = true;
    return () => {
      stop();
      if (listens) count(-1);
      listens = false;
    };
  }

  emit(event: Unstamped): void {
    if (this.#listeners.size === 0) return;
    this.#pending.push({ ...event, at: this.#runtime.clock.now() } as HoldfastEvent);
    // A listener may cause another event. That event waits, so that every listener receives the
    // cause first.
    if (this.#pending.length > 1) return;
    for (let next = this.#pending[0]; next !== undefined; next = this.#pending[0]) {
      this.#notify(next.type, next);
      this.#notify("*", next);
      this.#pending.shift();
    }
  }

  #notify(type: EventType | "*", event: HoldfastEvent): void {
    const listeners = this.#listeners.get(type);
    if (!listeners) return;
    for (const listener of listeners) {
      callAndLog(this.#runtime.warn, "an event listener", listener, event);
    }
  }
}
