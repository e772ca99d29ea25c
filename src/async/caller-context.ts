/**
 * Runs work in the asynchronous context (`AsyncLocalStorage`) of an earlier caller. It relies on promises only, whose
 * reactions run in the context that registered them: not every runtime lets a library load `node:async_hooks`.
 *
 * @module
 */

/** Starts `work` in a microtask, and settles as it does. */
export type CallerContext = <T>(work: () => Promise<T>) => Promise<T>;

/** Captures the context of the running code. */
export function callerContext(): CallerContext {
  const tasks: (() => void)[] = [];
  let wake: () => void;
  const serve = (): void => {
    void new Promise<void>((resolve) => wake = resolve).then(serve);
    for (const task of tasks.splice(0)) task();
  };
  serve();
  return (work) =>
    new Promise((resolve) => {
      tasks.push(() => resolve((async () => await work())()));
      wake();
    });
}
