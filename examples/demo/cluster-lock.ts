/**
 * Keeps the demo's faults and the operator's failovers apart. holdfast refuses a switchover while one of the three
 * servers is down, and a fault must not hit a server that a switchover is rebuilding.
 *
 * @module
 */

/** Runs one change of the cluster at a time, in the order of the calls. */
export class ClusterLock {
  #last: Promise<unknown> = Promise.resolve();
  #preempted = new AbortController();

  /** Runs `work` after all earlier work. Its signal aborts when it should finish early. */
  run<T>(work: (preempted: AbortSignal) => Promise<T>): Promise<T> {
    const { signal } = this.#preempted;
    const result = this.#last.then(() => work(signal));
    this.#last = result.catch(() => {});
    return result;
  }

  /** As `run`, and tells all earlier work to finish early. */
  preempt<T>(work: () => Promise<T>): Promise<T> {
    this.#preempted.abort();
    this.#preempted = new AbortController();
    return this.run(work);
  }
}
