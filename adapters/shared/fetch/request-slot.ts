/**
 * The one request in flight of a connection without a socket.
 *
 * @module
 */

import type {
  ConnectSlot,
  ConnectSlots,
  RequestProgress,
} from "../../../src/ports/connect-slots.ts";
import { Failure, type FailurePhase } from "../../../src/model/failure.ts";
import {
  alreadyEndedFailure,
  busy,
  connectionFailure,
  valueFailure,
} from "../postgres/protocol/failure.ts";
import { noResponse } from "./no-response.ts";

/** A request that has not settled. */
export interface RunningRequest {
  /** `connecting` while the sender waits for something else, such as credentials: nothing has been sent yet. */
  phase: FailurePhase;
  /** Whether a fetch has begun that may have run the statement. Kept only where there are slots. */
  hasFetched: boolean;
  readonly abort: AbortController;
  readonly slots: ConnectSlots | undefined;
  readonly reject: (failure: Failure) => void;
}

/** Runs one request at a time, until a failure breaks the connection or it is closed. */
export class RequestSlot implements RequestProgress {
  running: RunningRequest | undefined;
  usable = true;
  /** The failure that ended the connection, reported to later calls. `undefined` after a normal close. */
  endedBy: Failure | undefined;
  slotAt: number = -Infinity;
  /** For the fetches and WebSockets of its requests. */
  readonly slots: ConnectSlots | undefined;

  /** @param slots those of `connect`'s options, for the requests' fetches */
  constructor(slots: ConnectSlots | undefined) {
    this.slots = slots && { take: (use) => this.#follow(slots.take(use)) };
  }

  get isUnsent(): boolean {
    return this.running?.phase === "connecting";
  }

  /** A statement is unsent while its fetch waits for a slot, but not while a later fetch of its request does. */
  #follow(slot: ConnectSlot): ConnectSlot {
    const { running } = this;
    if (running === undefined) return slot;
    const { phase, hasFetched } = running;
    running.hasFetched = phase !== "connecting";
    if (slot.queued === undefined) return slot;
    this.slotAt = Infinity;
    if (!hasFetched) running.phase = "connecting";
    // This is the promise's first callback, so it runs before the fetch begins.
    void slot.queued.then(() => {
      this.slotAt = slot.since;
      running.phase = phase;
    });
    return slot;
  }

  /**
   * Sends what `encode` returns, and rejects only with a `Failure`. If `encode` throws, nothing is sent. `onFailure` may
   * replace the failure of `send`.
   */
  start<R, T>(
    encode: () => R,
    send: (request: R, running: RunningRequest) => Promise<T>,
    onFailure?: (failure: Failure) => Failure,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      this.assertUsable();
      if (this.running !== undefined) throw busy();
      const request = encoded(encode);
      const abort = new AbortController();
      const running = this.running = {
        phase: "sent",
        hasFetched: false,
        abort,
        slots: this.slots,
        reject,
      };
      send(request, running).then((answer) => {
        this.running = undefined;
        resolve(answer);
      }, (error: unknown) => {
        if (!this.usable) return;
        const thrown = error instanceof Failure ? error : noResponse(error);
        const failure = onFailure?.(thrown) ?? thrown;
        if (failure.connection === "broken") this.end(failure);
        this.running = undefined;
        reject(failure);
      });
    });
  }

  assertUsable(): void {
    if (!this.usable) throw alreadyEndedFailure(this.endedBy);
  }

  /** Aborts the request, which rejects at once even if `fetch` ignores its signal. */
  destroy(failure?: Failure): void {
    const { abort, phase = "connecting" } = this.running ?? {};
    this.end(failure ?? connectionFailure("CONNECTION_DESTROYED", phase));
    abort?.abort();
  }

  /** Creates no `Failure` if idle: it runs after every client call, and capturing a stack trace is expensive. */
  close(): void {
    if (this.running !== undefined) this.destroy();
    this.usable = false;
  }

  end(failure: Failure): void {
    if (!this.usable) return;
    this.usable = false;
    this.endedBy = failure;
    this.running?.reject(failure);
    this.running = undefined;
  }
}

function encoded<R>(encode: () => R): R {
  try {
    return encode();
  } catch (error) {
    throw error instanceof Failure ? error : valueFailure(error);
  }
}
