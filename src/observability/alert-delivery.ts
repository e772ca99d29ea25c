/**
 * Delivery of alerts to one sink: one at a time and in order, so that the end of an alert never
 * overtakes its beginning. Each delivery has a timeout, and the queue has a limit.
 *
 * @module
 */

import type { AlertChange } from "./rules/alerts.ts";
import type { Clock } from "../ports/runtime.ts";
import { beginWait, cancelAll, type CancelSet } from "../async/wait.ts";
import { Queue } from "../async/queue.ts";

/**
 * The timeout of one delivery: a webhook makes four attempts of 15 s each. With the longest pauses
 * that a receiver may ask for, they take two minutes.
 */
const DELIVERY_MS = 180_000;
/**
 * This long after the timeout the delivery counts as lost: its timer belonged to a request that was
 * cut off (our choice).
 */
const LOST_MS = 5_000;
/**
 * The most alerts that wait for one sink (our choice): ten rules that all begin and end once a
 * minute fill the queue in five minutes.
 */
const MAX_WAITING = 100;

/** An alert in the queue, and when it happened. */
interface QueuedAlert<T> {
  readonly change: T;
  readonly at: number;
}

/** Counters of the deliveries to a sink. */
export interface Deliveries {
  /** Deliveries that succeeded. */
  readonly delivered: number;
  /** Deliveries in which the sink threw, rejected, timed out, or was cancelled by `close()`. */
  readonly failed: number;
  /** Alerts that were never sent, because too many were queued or the client was closed. */
  readonly dropped: number;
}

/** Why a delivery failed, without a URL, and when. */
export interface FailedDelivery {
  readonly at: number;
  readonly why: string;
}

type Sink<T> = (alert: T & { readonly agoMs: number }, signal: AbortSignal) => void | Promise<void>;

/** The queue of one sink. */
export class AlertDelivery<T = AlertChange> implements Deliveries {
  readonly #sink: Sink<T>;
  readonly #clock: Clock;
  readonly #waiting = new Queue<QueuedAlert<T>>();
  /** Settles when every delivery is over, and never rejects; `undefined`: none is under way. */
  running: Promise<void> | undefined;
  readonly #cancels: CancelSet = new Set();
  /**
   * The number of the present run through the queue. A run that lost its request does not end a
   * later one.
   */
  #turn = 0;
  #startedAt = 0;
  delivered = 0;
  failed = 0;
  dropped = 0;
  lastFailure: FailedDelivery | undefined;

  constructor(sink: Sink<T>, clock: Clock) {
    this.#sink = sink;
    this.#clock = clock;
  }

  /**
   * Queues an alert. If the queue is full, the oldest is dropped: the newest describes the present
   * state.
   */
  take(change: T): void {
    if (this.#waiting.size >= MAX_WAITING) {
      this.#waiting.take();
      this.dropped++;
    }
    this.#waiting.add({ change, at: this.#clock.now() });
    if (this.isBusy) return;
    this.#startedAt = this.#clock.now();
    this.#turn++;
    this.running = this.#run(this.#turn);
  }

  /**
   * Whether a delivery is under way. One whose request was cut off does not count, so that the next
   * alert starts a new run.
   */
  get isBusy(): boolean {
    const isLost = this.#clock.now() - this.#startedAt > DELIVERY_MS + LOST_MS;
    return this.running !== undefined && !isLost;
  }

  /** Cancels the delivery under way and drops the queue. */
  cut(): void {
    this.dropped += this.#waiting.clear().length;
    cancelAll(this.#cancels);
  }

  async #run(turn: number): Promise<void> {
    // A sink may cause the rules to be checked again, so their running check has to return first. That check is
    // synchronous, so any await is enough.
    await Promise.resolve();
    for (;;) {
      const alert = this.#waiting.take();
      if (!alert) break;
      const why = await this.#deliver(alert);
      if (why === undefined) this.delivered++;
      else {
        this.failed++;
        this.lastFailure = { at: this.#clock.now(), why };
      }
    }
    if (this.#turn === turn) this.running = undefined;
  }

  /** Delivers one alert. Resolves with the reason if that fails. */
  #deliver({ change, at }: QueuedAlert<T>): Promise<string | undefined> {
    this.#startedAt = this.#clock.now();
    return new Promise((resolve) => {
      const controller = new AbortController();
      const clock = {
        now: () => this.#clock.now(),
        after: this.#clock.background.bind(this.#clock),
      };
      // The wait of a request that was cut off never ends.
      this.#cancels.clear();
      const end = beginWait({ clock, limitMs: DELIVERY_MS, cancels: this.#cancels }, (how) => {
        if (how === "done") return;
        resolve(
          how === "late" ? `it took longer than ${DELIVERY_MS} ms` : "it was cut off by close()",
        );
        controller.abort();
      });
      // An async function turns a synchronous throw of the sink into a rejection.
      const delivery = async (): Promise<void> =>
        await this.#sink({ ...change, agoMs: this.#clock.now() - at }, controller.signal);
      void delivery().then(() => undefined, describeFailure).then((why) => {
        if (end("done")) resolve(why);
      });
    });
  }
}

/**
 * The sink's own error message. That of `fetch` contains the address, which often holds a token.
 */
function describeFailure(reason: unknown): string {
  const message = reason instanceof Error ? `${reason.name}: ${reason.message}` : typeof reason;
  return message.replace(NOT_SHOWN, "(not shown)").slice(0, MAX_WHY_LENGTH);
}

/** URLs, and secrets in the form of Standard Webhooks. */
const NOT_SHOWN = /[a-z][\w+.-]*:\/\/\S*|whsec_\S*/gi;
/** Enough for a sentence (our choice). */
const MAX_WHY_LENGTH = 200;
