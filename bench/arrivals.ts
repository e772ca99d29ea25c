/**
 * An open-loop load generator: reads start at a fixed rate, whatever their latency. A closed loop would send fewer
 * reads to a slow endpoint and so understate the latency (coordinated omission).
 *
 * @module
 */

import { instant } from "./instant.ts";

/** The timing and outcome of one read. */
export interface ReadRecord {
  readonly calledAt: number;
  /** The latency. For an unanswered read, the time waited until the end of the grace period. */
  readonly elapsedMs: number;
  readonly end: "answered" | "failed" | "unanswered";
  /** The endpoint that served the read, if the client reports it. */
  readonly servedBy?: string | undefined;
  readonly error?: string;
}

/** The routing details that a client reports for a successful read. */
export type ReadRouting = Pick<ReadRecord, "servedBy">;

/** A clock and an interval timer, which tests replace with virtual time. */
export interface Ticker {
  now(): number;
  /** Calls `tick` every `ms` milliseconds until the returned function is called. */
  every(ms: number, tick: () => void): () => void;
}

/** The approximate resolution of the runtime's timers. */
const TICK_MS = 1;

const SYSTEM_TICKER: Ticker = {
  now: instant,
  every: (ms, tick) => {
    const timer = setInterval(tick, ms);
    return () => clearInterval(timer);
  },
};

/** Starts `perSecond` reads per second until stopped, and records their outcomes. */
export class Arrivals {
  readonly #sendRead: () => Promise<ReadRouting>;
  readonly #perSecond: number;
  readonly #ticker: Ticker;
  readonly #reads: ReadRecord[] = [];
  /** The start time of each read in flight, by sequence number. */
  readonly #inFlight = new Map<number, number>();
  #called = 0;
  #stopTicking: () => void = () => {};
  #onDrained: (() => void) | undefined;

  /** @param sendRead runs one read */
  constructor(
    sendRead: () => Promise<ReadRouting>,
    perSecond: number,
    ticker: Ticker = SYSTEM_TICKER,
  ) {
    this.#sendRead = sendRead;
    this.#perSecond = perSecond;
    this.#ticker = ticker;
  }

  start(): void {
    const startedAt = this.#ticker.now();
    this.#stopTicking = this.#ticker.every(TICK_MS, () => {
      const due = Math.floor(((this.#ticker.now() - startedAt) * this.#perSecond) / 1_000);
      while (this.#called < due) void this.#read(this.#called++);
    });
  }

  /** Stops starting new reads. */
  stop(): void {
    this.#stopTicking();
  }

  /** Stops, waits up to `graceMs` for the reads in flight, and returns the records of all reads. */
  async settle(graceMs: number): Promise<readonly ReadRecord[]> {
    this.stop();
    if (this.#inFlight.size > 0) {
      let cancel = (): void => {};
      await new Promise<void>((resolve) => {
        cancel = this.#ticker.every(graceMs, resolve);
        this.#onDrained = resolve;
      });
      cancel();
    }
    const now = this.#ticker.now();
    const unanswered = [...this.#inFlight.values()].map((calledAt): ReadRecord => ({
      calledAt,
      elapsedMs: now - calledAt,
      end: "unanswered",
    }));
    return [...this.#reads, ...unanswered];
  }

  async #read(id: number): Promise<void> {
    const calledAt = this.#ticker.now();
    this.#inFlight.set(id, calledAt);
    let outcome: Omit<ReadRecord, "calledAt" | "elapsedMs">;
    try {
      outcome = { end: "answered", ...await this.#sendRead() };
    } catch (error) {
      outcome = { end: "failed", error: error instanceof Error ? error.message : String(error) };
    }
    this.#reads.push({ calledAt, elapsedMs: this.#ticker.now() - calledAt, ...outcome });
    this.#inFlight.delete(id);
    if (this.#inFlight.size === 0) this.#onDrained?.();
  }
}
