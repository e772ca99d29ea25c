/**
 * Graceful close: ends connections in good order, and reports when the last one is closed.
 *
 * @module
 */

import type { Connection } from "../ports/connector.ts";
import type { Clock, Timer } from "../ports/runtime.ts";

/**
 * To end a connection takes one message. After this time it is cut, because `close()` must come to
 * an end (our choice).
 */
const GOODBYE_LIMIT_MS = 2_000;

/** Closes connections in good order, and knows when none is left. */
export class GracefulClose {
  readonly #clock: Clock;
  readonly #isEmpty: () => boolean;
  #underWay = 0;
  #done: Promise<void> | undefined;
  #resolve: (() => void) | undefined;

  /** @param isEmpty whether the pool has no open connection left, apart from those being closed */
  constructor(clock: Clock, isEmpty: () => boolean) {
    this.#clock = clock;
    this.#isEmpty = isEmpty;
  }

  /** Whether a connection is being closed. */
  get isClosing(): boolean {
    return this.#underWay > 0;
  }

  /** Closes a connection that is still usable. If that fails, the connection is cut. */
  close(connection: Pick<Connection, "usable" | "close" | "destroy">): void {
    if (!connection.usable) return;
    this.#underWay++;
    let isOver = false;
    let timer: Timer | undefined;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      timer?.cancel();
      this.#underWay--;
      this.check();
    };
    const cut = (): void => {
      if (!isOver) connection.destroy();
      end();
    };
    connection.close().then(end, cut);
    // Over HTTP each call closes a connection, whose promise is settled already and needs no timer. A promise does not
    // show its state, but if it is settled, `end` runs before this callback.
    void Promise.resolve().then(() => {
      if (!isOver) timer = this.#clock.after(GOODBYE_LIMIT_MS, cut);
    });
  }

  /** Settles when everything is closed; the same promise each time. */
  whenDone(): Promise<void> {
    this.#done ??= new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.check();
    return this.#done;
  }

  /** Checks whether everything is closed. */
  check(): void {
    if (this.#underWay === 0 && this.#isEmpty()) this.#resolve?.();
  }
}
