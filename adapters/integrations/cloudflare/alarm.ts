/**
 * Schedules a Durable Object's single alarm for the earliest pending task.
 *
 * @module
 */

/** The part of `DurableObjectStorage` that `Alarm` uses. */
export interface AlarmStorage {
  setAlarm(at: number): Promise<void>;
}

/** An alarm that is overdue by this long is treated as lost, and `scheduleIn` replaces it. */
const LOST_AFTER_MS = 5_000;
/** The shortest delay of an alarm, which limits how often the object wakes up. */
const MIN_DELAY_MS = 20;

/**
 * Sets the object's alarm, and remembers the scheduled time to avoid needless writes. The time is kept only in memory:
 * after the object is evicted, the first `scheduleIn` always sets the alarm.
 */
export class Alarm {
  readonly #storage: AlarmStorage;
  readonly #now: () => number;
  #scheduledAt: number | undefined;

  constructor(storage: AlarmStorage, now: () => number) {
    this.#storage = storage;
    this.#now = now;
  }

  /** Forgets the scheduled time, after the alarm has fired or could not be set. */
  reset(): void {
    this.#scheduledAt = undefined;
  }

  /**
   * Sets the alarm, unless an earlier alarm is pending. `firedAt` is the scheduled time of the alarm that has just
   * fired. The new alarm is always later than `firedAt`, because workerd accepts an alarm for that same millisecond but
   * never fires it (measured with workerd 1.2026).
   */
  scheduleIn(delayMs: number, firedAt: number = 0): void {
    const now = this.#now();
    const at = Math.ceil(Math.max(now + Math.max(MIN_DELAY_MS, delayMs), firedAt + 1));
    if (
      this.#scheduledAt !== undefined && this.#scheduledAt <= at &&
      this.#scheduledAt > now - LOST_AFTER_MS
    ) return;
    this.#scheduledAt = at;
    // Not awaited: the object's output gate holds back responses until the alarm is stored.
    void this.#storage.setAlarm(at).catch(() => this.reset());
  }
}
