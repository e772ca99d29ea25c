/**
 * The critical sections of a Durable Object. Until one ends, workerd delivers no I/O and no timer that began outside it
 * (developers.cloudflare.com/durable-objects/api/state, `blockConcurrencyWhile`). So a call inside must not depend on work
 * from before.
 *
 * @module
 */

export interface CriticalSections {
  /** Runs `task` a while later, if the caller is in a section that still lasts then. */
  ifInside(task: () => void): void;
  /** Runs `task` when that section has ended. */
  afterwards(task: () => void): void;
}
