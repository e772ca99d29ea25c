/**
 * A common time for processes that have their own clocks and write to one cell (the stored value of the shared state).
 *
 * Without a common time, a process whose clock is a minute ahead would expire all open-circuit periods and failure
 * reports with each write, and the next writer would set the time back. In simulation, circuit breakers then stay open
 * because no half-open trial completes.
 *
 * A process detects that its clock is ahead when another process stores an earlier time than its own last write did. If
 * the difference exceeds normal skew, the process adopts the stored time. All processes thus follow the slower clock,
 * and a wrong clock disturbs the state only once.
 *
 * @module
 */

import { MAX_SKEW_MS, timeAfter } from "./stored-state.ts";

/** One process's estimate of the common time. */
export class FleetTime {
  #behindMs = 0;
  /** The cell's version after this process's last write, and the time of the latest report in it. */
  #ownMark: string | undefined;
  #ownReportAt = -Infinity;

  /** Converts this process's time `now` to the common time, given the latest write to the cell. */
  at(mark: string, lastReportAt: number, now: number): number {
    if (mark !== this.#ownMark) {
      if (Math.abs(now - lastReportAt) <= MAX_SKEW_MS) this.#behindMs = 0;
      else if (lastReportAt < this.#ownReportAt) this.#behindMs = now - lastReportAt;
    }
    return timeAfter(lastReportAt, now - this.#behindMs);
  }

  /** Records a successful write by this process. */
  recordWrite(mark: string, lastReportAt: number): void {
    this.#ownMark = mark;
    this.#ownReportAt = lastReportAt;
  }
}
