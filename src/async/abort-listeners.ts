/**
 * One event listener for each signal, however many calls share it. Node compares a new listener with all that a signal has,
 * so a burst of calls with one signal would take quadratic time.
 *
 * @module
 */

export interface Abortable {
  abort(): void;
}

class Listener extends Set<Abortable> {
  readonly onAbort = (): void => {
    for (const one of this) one.abort();
  };
}

export class AbortListeners {
  readonly #bySignal = new Map<AbortSignal, Listener>();

  add(signal: AbortSignal, one: Abortable): void {
    let listener = this.#bySignal.get(signal);
    if (!listener) {
      listener = new Listener();
      this.#bySignal.set(signal, listener);
      signal.addEventListener("abort", listener.onAbort);
    }
    listener.add(one);
  }

  delete(signal: AbortSignal, one: Abortable): void {
    const listener = this.#bySignal.get(signal);
    if (listener?.delete(one) !== true || listener.size > 0) return;
    this.#bySignal.delete(signal);
    signal.removeEventListener("abort", listener.onAbort);
  }
}
