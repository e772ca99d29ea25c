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

/** Waits for another caller's work, which must not reject. If a section may hold that up, the first of it and `repeat` decides. */
export function joinOrRepeat<T>(
  sections: CriticalSections | undefined,
  underway: Promise<T>,
  repeat: () => Promise<T>,
): Promise<T> {
  if (!sections) return underway;
  return new Promise((resolve) => {
    let isOver = false;
    void underway.then((value) => {
      isOver = true;
      resolve(value);
    });
    sections.ifInside(() => {
      if (!isOver) void repeat().then(resolve);
    });
  });
}
