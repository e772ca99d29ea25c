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

const OWN_LISTENER: unique symbol = Symbol("listener");

type Signal = AbortSignal & { [OWN_LISTENER]?: Abortable[] };

/**
 * Gives a signal of holdfast's own, which has few users at a time, one listener for its whole life. That saves adding and
 * removing one for each statement, which is slow in Node. An application's signal has to be left as it was.
 */
export function keepListener(signal: Signal): void {
  const users: Abortable[] = [];
  signal[OWN_LISTENER] = users;
  signal.addEventListener("abort", () => {
    for (let one = users.shift(); one !== undefined; one = users.shift()) one.abort();
  });
}

export class AbortListeners {
  readonly #bySignal = new Map<AbortSignal, Listener>();

  add(signal: Signal, one: Abortable): void {
    if (signal[OWN_LISTENER]) return void signal[OWN_LISTENER].push(one);
    let listener = this.#bySignal.get(signal);
    if (!listener) {
      listener = new Listener();
      this.#bySignal.set(signal, listener);
      signal.addEventListener("abort", listener.onAbort);
    }
    listener.add(one);
  }

  delete(signal: Signal, one: Abortable): void {
    const users = signal[OWN_LISTENER];
    if (users) {
      if (users.at(-1) === one) users.pop();
      else if (users.includes(one)) users.splice(users.indexOf(one), 1);
      return;
    }
    const listener = this.#bySignal.get(signal);
    if (listener?.delete(one) !== true || listener.size > 0) return;
    this.#bySignal.delete(signal);
    signal.removeEventListener("abort", listener.onAbort);
  }
}
