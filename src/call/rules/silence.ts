/**
 * What follows when an attempt has no answer: wait, copy or give up. Pure; `unanswered/silence-watcher.ts` makes the findings.
 *
 * @module
 */

import { ENOUGH, type Pace } from "../../time/pace.ts";
import { SILENCE_MS, SILENCE_POLL_MS, SLOWER } from "../../topology/rules/silence-limits.ts";

/** What is known of an attempt without an answer, from the weakest evidence to the strongest. */
export type Finding =
  /** Nothing speaks against its server or its connection. */
  | "slow"
  /** Its server has become suspect, or its circuit has opened, by what others found. */
  | "reported"
  /** Its server or its connection has given no sign of life within a read's patience. */
  | "overdue"
  /** A health check of its server has failed. */
  | "silent"
  /** Its server answers, and has said twice that it is not running the statement. */
  | "connectionLost"
  /** Its endpoint answers again after a silence, and the statement does not. */
  | "leftBehind"
  /** It ran into a silence, and another server is the primary by now. */
  | "superseded"
  /** Its answer would be dropped (`replaced-primary.ts`). */
  | "replaced";

/** What is at stake for the call. */
export interface Unanswered {
  readonly isSent: boolean;
  /** A proxy may still report that it has found no server for it. */
  readonly mayProveUnsent: boolean;
  /** It does not write, or is idempotent, or has an idempotency key. */
  readonly isRepeatable: boolean;
  /** It may run on a second server at the same time. */
  readonly mayCopy: boolean;
  /** It would start again after the loss of its connection, without an error for its caller. */
  readonly mayStartAgain: boolean;
  /** It is no retry, and in no open transaction. */
  readonly isFirstTry: boolean;
  /** To leave a silent server would gain something. */
  readonly hasAlternative: boolean;
  /** Its database may be waking up, and it gets a copy elsewhere. A later attempt would have to wait as long again. */
  readonly awaitsWake: boolean;
}

export function decideSilence(finding: Finding, call: Unanswered): "wait" | "copy" | "giveUp" {
  if (call.mayCopy && (finding === "overdue" || finding === "reported")) return "copy";
  return givesUp(finding, call) ? "giveUp" : "wait";
}

function givesUp(finding: Finding, call: Unanswered): boolean {
  // The outcome of a write that is given up is unknown.
  const wouldBeAmbiguous = call.isSent && !call.isRepeatable;
  if (finding === "replaced") return !(wouldBeAmbiguous && call.mayProveUnsent);
  if (finding === "slow" || wouldBeAmbiguous) return false;
  switch (finding) {
    case "reported":
    case "overdue":
      return !call.isSent;
    case "silent":
      return call.hasAlternative && !call.awaitsWake && (!call.isSent || call.mayStartAgain);
    // The server says the same while TCP resends lost packets.
    case "connectionLost":
      return call.mayStartAgain && call.isFirstTry;
    case "leftBehind":
      return call.mayStartAgain;
    case "superseded":
      return true;
  }
}

/** What an attempt waits for, and what is known of its endpoint. */
export interface Wait {
  /** The next step of the pool's first connect, or the answer to a health check. */
  readonly on: "connecting" | "asking";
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

/** How long a read waits before it starts on another endpoint, as Happy Eyeballs does with addresses (RFC 8305). */
export function patienceMs(wait: Wait): number {
  return Math.max(leastMs(wait), SLOWER.read * wait.usualMs);
}

function leastMs({ on, hasPeer, isReported, isWholeConnect, isAsleep }: Wait): number {
  if (isReported) return SILENCE_POLL_MS;
  if (hasPeer) return SILENCE_MS.peer[on];
  if (isAsleep) return SILENCE_MS.read.waking;
  return SILENCE_MS.read[isWholeConnect ? "loggingIn" : on];
}

/** After how long without an answer the endpoint gets a health check, for a read that usually takes `usualMs`. */
export function askAfterMs(usualMs: number): number {
  return Math.max(SILENCE_MS.check, SLOWER.read * usualMs);
}

/** The time until a statement's first liveness check. With one fixed delay, a frozen server would hold up all for that long. */
export function livenessDelayMs({ samples, usual }: Pace, mostMs: number): number {
  if (samples < ENOUGH) return mostMs;
  // A whole number: V8 allocates memory for each other one that is stored in an object.
  return Math.min(mostMs, Math.max(SILENCE_MS.liveness, Math.ceil(SLOWER.liveness * usual)));
}

/**
 * The longest that a read waits for a silent server, of the time that it has. The other half is for the next server. A
 * shorter pause than `SILENCE_MS.check` is no evidence.
 */
export function longestSilenceMs(timeLeftMs: number): number {
  return Math.max(SILENCE_MS.check, timeLeftMs / 2);
}
