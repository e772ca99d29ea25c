/**
 * What delays an endpoint's answers beside their statements: the network, the schedulers of both machines, and this
 * process's event loop. On an overloaded machine these take far longer than a quick statement does.
 *
 * @module
 */

import { smooth } from "../../../time/decay.ts";

/** How much the round-trip time may rise with each health check, should the server have moved (our choice). */
const ROUND_TRIP_RISE = 1.25;
/** A timer of an idle event loop is late by less than this. */
const LATE_MS = 2;
/** The weight of one answer in the jitter, and the margin in jitters: as for TCP's retransmission timer (RFC 6298). */
const JITTER_WEIGHT = 0.125;
const MARGIN_FACTOR = 4;
/** An answer counts with twice the jitter plus this at most: only delays of most answers raise it far (our choice). */
const JITTER_STEP_MS = 4;

export class AnswerDelays {
  /** An upper bound of the network's round-trip time: the fastest recent answer. */
  roundTripMs: number = Infinity;
  /** By how much quick statements are usually answered later than expected. */
  #jitterMs = 0;
  #timerSetAt = 0;
  #timerDueAt = Infinity;
  /** When the last timer was set, if it fired late. */
  #busySince = Infinity;

  /** An answer that is late by less than this does not show that its statement is slow. */
  get marginMs(): number {
    return MARGIN_FACTOR * this.#jitterMs;
  }

  recordRoundTrip(ms: number): void {
    if (ms < this.roundTripMs) this.roundTripMs = ms;
  }

  recordProbe(ms: number): void {
    this.roundTripMs = Math.min(ms, Math.max(1, this.roundTripMs * ROUND_TRIP_RISE));
  }

  recordJitter(lateMs: number): void {
    const clipped = Math.min(Math.max(0, lateMs), 2 * this.#jitterMs + JITTER_STEP_MS);
    this.#jitterMs = smooth(this.#jitterMs, clipped, JITTER_WEIGHT);
  }

  /** A timer was set: the first one, or the next one as the last one fired. */
  timerSet(now: number, delayMs: number): void {
    this.#busySince = this.#isLate(now) ? this.#timerSetAt : Infinity;
    this.#timerSetAt = now;
    this.#timerDueAt = now + delayMs;
  }

  timerStopped(): void {
    this.#busySince = Infinity;
    this.#timerDueAt = Infinity;
  }

  /** For how long an answer that is read now may have waited in its socket, because the event loop was busy. */
  unreadMs(now: number): number {
    return now - Math.min(this.#busySince, this.#isLate(now) ? this.#timerSetAt : now);
  }

  #isLate(now: number): boolean {
    return now - this.#timerDueAt > LATE_MS;
  }
}
