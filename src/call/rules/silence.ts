/**
 * How long a read waits for a silent endpoint before it starts on another one, as Happy Eyeballs does with addresses
 * (RFC 8305). Pure.
 *
 * @module
 */

/** The time between two looks at an attempt that may be silent. Requests in Workers cannot wake each other. */
export const LOOK_MS = 50;
/** After this time without any answer, a health check tells a slow statement from a silent endpoint (our choice). */
const ASK_MS = 150;
/** What takes this many times as long as usual is late. */
const SLOWER = 2;
/** The part of a read's timeout that is kept for waking a second database (our choice). Each gets half of the rest. */
export const WAKE_RESERVE_MS = 1_000;

/** The wait before an endpoint that is as good: for a step of a connect, RFC 8305's Connection Attempt Delay. */
const PEER_MS = { connect: 250, check: 200 };
/** Before one that is less wanted: well over a round trip to the other side of the world (our choice). */
const FALLBACK_MS = { connect: 650, check: 500 };
/** The same for all steps of a first connect together, where the connector does not report them. */
const WHOLE_CONNECT_MS = 2_500;

/** What an attempt waits for, and what is known of its endpoint. */
export interface Wait {
  /** The next step of the pool's first connect, or the answer to a health check. */
  readonly on: "connect" | "check";
  /** Whether another endpoint is as good for the read, and is not the primary. */
  readonly hasPeer: boolean;
  /** Whether the endpoint became suspect, or its circuit opened, after the attempt began. */
  readonly isReported: boolean;
  /** Whether the wait covers a whole connect of unknown length. */
  readonly isWholeConnect: boolean;
  /** How long it usually takes; 0: unknown. */
  readonly usualMs: number;
  readonly isAsleep: boolean;
}

/** How long the wait may last before the endpoint counts as silent. */
export function patienceMs(wait: Wait): number {
  return Math.max(leastMs(wait), SLOWER * wait.usualMs);
}

function leastMs({ on, hasPeer, isReported, isWholeConnect, isAsleep }: Wait): number {
  if (isReported) return LOOK_MS;
  if (hasPeer) return PEER_MS[on];
  if (isAsleep) return Infinity;
  return isWholeConnect ? WHOLE_CONNECT_MS : FALLBACK_MS[on];
}

/** After how long without an answer the endpoint gets a health check, for a statement that usually takes `usualMs`. */
export function askAfterMs(usualMs: number): number {
  return Math.max(ASK_MS, SLOWER * usualMs);
}
