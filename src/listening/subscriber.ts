/**
 * The callbacks of one `listen()` call.
 *
 * A socket's events run in the asynchronous context of whoever opened it, who may be another tenant. So the callbacks are
 * called by a loop that `listen()` itself begins: it has that caller's current session, and all its other values of
 * `AsyncLocalStorage`.
 *
 * @module
 */

import type { HoldfastError } from "../errors.ts";
import { callAndLog, logError } from "../async/callback-errors.ts";
import type { Notification } from "../ports/connector.ts";
import type { Runtime } from "../ports/runtime.ts";
import type { ListenOptions, NotificationListener } from "./types.ts";

export class Subscriber {
  readonly channel: string;
  /** Resolves when it listens for the first time, or has ended before that: then to the reason, if there is one. */
  readonly started: Promise<HoldfastError | undefined>;
  state: "starting" | "listening" | "interrupted" | "ended" = "starting";
  onEnd: (() => void) | undefined;
  readonly #listener: NotificationListener;
  readonly #options: ListenOptions;
  readonly #warn: Runtime["warn"];
  /** Emptied by the next microtask, so it holds no more than one read of the socket has brought. */
  readonly #calls: (() => unknown)[] = [];
  #wake: (() => void) | undefined;
  #resolveStarted: ((error: HoldfastError | undefined) => void) | undefined;

  constructor(
    channel: string,
    listener: NotificationListener,
    options: ListenOptions,
    warn: Runtime["warn"],
  ) {
    this.channel = channel;
    this.#listener = listener;
    this.#options = options;
    this.#warn = warn;
    this.started = new Promise((resolve) => this.#resolveStarted = resolve);
    void this.#dispatch();
  }

  /** The server listens on its channel, in that process. */
  confirm(processId: number | undefined): void {
    if (this.state === "listening") return;
    const mayHaveMissed = this.state === "interrupted";
    this.state = "listening";
    this.#options.onProcess?.(processId);
    this.#enqueue(() => this.#options.onListen?.({ mayHaveMissed }));
    this.#resolveStarted?.(undefined);
  }

  notify(notification: Notification): void {
    const listener = this.#listener;
    if (this.state !== "starting") {
      this.#enqueue(() => listener(notification.payload, notification));
    }
  }

  /** The server has listened for it, and does not now. */
  interrupt(error: HoldfastError): void {
    this.state = "interrupted";
    this.#enqueue(() => this.#passToOnError(error));
  }

  end(error?: HoldfastError): void {
    this.state = "ended";
    this.#resolveStarted?.(error);
    this.#wake?.();
    this.onEnd?.();
  }

  #enqueue(call: () => unknown): void {
    this.#calls.push(call);
    this.#wake?.();
  }

  async #dispatch(): Promise<void> {
    while (this.state !== "ended") {
      if (this.#calls.length === 0) await new Promise<void>((resolve) => this.#wake = resolve);
      for (const call of this.#calls.splice(0)) void this.#invoke(call);
    }
  }

  async #invoke(call: () => unknown): Promise<void> {
    try {
      if (this.state !== "ended") await call();
    } catch (error) {
      const name = `a callback of listen(${JSON.stringify(this.channel)})`;
      if (this.#options.onError) this.#passToOnError(error);
      else logError(this.#warn, name, this, error);
    }
  }

  #passToOnError(error: unknown): void {
    const name = `onError of listen(${JSON.stringify(this.channel)})`;
    callAndLog(this.#warn, name, this.#options.onError, error);
  }
}
