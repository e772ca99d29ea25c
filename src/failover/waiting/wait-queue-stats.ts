/**
 * Statistics of the wait queue.
 *
 * @module
 */

import type { WaitQueue } from "../state.ts";

/** The statistics of the wait queue, in which calls wait for a primary or for an unavailable endpoint. */
export interface BufferStats {
  /** `buffering`: there is no primary. `draining`: the waiting calls are being sent. `idle`: neither. */
  readonly phase: "idle" | "buffering" | "draining";
  /** Calls that are waiting now. */
  readonly waiting: number;
  /** The approximate size of the waiting calls' SQL texts and parameters. */
  readonly bytes: number;
  /** Calls that were sent after waiting, since the start. */
  readonly admitted: number;
  /** Calls refused because the queue was full, since the start. */
  readonly refused: number;
  /** Calls that waited until their deadline or the end of `buffer.windowMs`, since the start. */
  readonly expired: number;
  /** The duration of the last wait, from the first waiting call until the last was sent on; 0: no call has waited. */
  readonly lastPauseMs: number;
}

/** The present statistics. */
export function bufferStats({ buffer: { phase }, waiting, bytes, counts }: WaitQueue): BufferStats {
  return { phase, waiting, bytes, ...counts };
}
