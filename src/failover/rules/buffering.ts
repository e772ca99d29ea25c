/**
 * Buffering (Vitess): for how long calls are held while there is no primary, and how fast they are admitted to the next
 * one. A pure reducer over readonly JSON.
 *
 * ```
 *           a call finds none                      a primary is there
 *   idle ─────────────────────────▶ buffering ──────────────────────────▶ draining
 *    ▲                               │      ▲                              │    │
 *    │ two windows are over:         │      └──── there is none again ─────┘    │
 *    │ `minBetweenMs` of rest        │                                          │
 *    └───────────────────────────────┴───────────── no call waits any more ◀────┘
 * ```
 *
 * Calls are admitted slowly: a new primary has cold caches, and a thousand calls at once would be its next outage. At
 * first `drain` calls are admitted, and then two for each that was answered (TCP's slow start).
 *
 * @module
 */

import { MOST_WINDOWS } from "../../health/rules/probe-schedule.ts";

/** The numbers of the option `buffer` that the reducer reads. */
export interface BufferingLimits {
  readonly windowMs: number;
  readonly minBetweenMs: number;
  readonly drain: number;
}

/** The state of buffering. */
export interface Buffering {
  readonly phase: "idle" | "buffering" | "draining";
  /** When the present buffering began. */
  readonly since: number;
  /** How many admitted calls may run at once. Rises by one with each answered call. */
  readonly maxAdmitted: number;
  /** No buffering begins before; `undefined`: the last one ended well. */
  readonly noneBefore: number | undefined;
}

/** What changes the state of buffering. */
export type BufferingEvent =
  /** There is no primary. */
  | "lost"
  /** The same, but during a rest, that rest begins anew. */
  | "stillLost"
  /** There is one. */
  | "found"
  /** An admitted call was answered, or runs for long. After a failed one, no more run at once than before. */
  | "answered"
  /** No call waits for a primary any more. */
  | "emptied"
  /** Time may have passed. */
  | "tick";

/** There is a primary, as far as is known. */
export const notBuffering: Buffering = {
  phase: "idle",
  since: 0,
  maxAdmitted: 0,
  noneBefore: undefined,
};

/** The next state. The same reference means that nothing changed. */
export function stepBuffering(
  buffer: Buffering,
  event: BufferingEvent,
  now: number,
  limits: BufferingLimits,
): Buffering {
  switch (event) {
    case "lost":
    case "stillLost":
      if (buffer.phase === "buffering") return buffer;
      if (now < (buffer.noneBefore ?? now)) {
        return event === "stillLost"
          ? { ...buffer, noneBefore: now + limits.minBetweenMs }
          : buffer;
      }
      // Admitted calls and waiting calls are from the same outage, and share its window.
      return {
        ...notBuffering,
        phase: "buffering",
        since: buffer.phase === "draining" ? buffer.since : now,
      };
    case "found":
      if (buffer.phase !== "buffering") return buffer.phase === "idle" ? notBuffering : buffer;
      return { ...buffer, phase: "draining", maxAdmitted: limits.drain };
    case "answered":
      return buffer.phase === "draining"
        ? { ...buffer, maxAdmitted: buffer.maxAdmitted + 1 }
        : buffer;
    case "emptied":
      // Buffering goes on without any call, as the next one would find no primary either.
      return buffer.phase === "draining" ? notBuffering : buffer;
    case "tick":
      if (buffer.phase !== "buffering" || now < endsAt(buffer, limits)) return buffer;
      return { ...buffer, phase: "idle", noneBefore: endsAt(buffer, limits) + limits.minBetweenMs };
  }
}

/** When the present buffering ends for all calls, with or without a primary. */
export function endsAt({ since }: Pick<Buffering, "since">, { windowMs }: BufferingLimits): number {
  return since + MOST_WINDOWS * windowMs;
}

/** Whether the next call may be admitted, while `admitted` calls have not ended yet. */
export function mayAdmit({ phase, maxAdmitted }: Buffering, admitted: number): boolean {
  return phase === "draining" && admitted < maxAdmitted;
}
