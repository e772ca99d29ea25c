/**
 * The reads and commits of all stores on one KV database: for each key, one of either kind at a time.
 *
 * @module
 */

import type { DenoKv, DenoKvAtomic, DenoKvEntry, DenoKvKey } from "./kv.ts";
import { SingleFlight } from "./single-flight.ts";

type Commit = Awaited<ReturnType<DenoKvAtomic["commit"]>>;

/** Stores that were given the same database have nothing else in common. */
const requestsByKv = new WeakMap<DenoKv, KvRequests>();

export function requestsOf(kv: DenoKv): KvRequests {
  const requests = requestsByKv.get(kv) ?? new KvRequests(kv);
  requestsByKv.set(kv, requests);
  return requests;
}

/** Its methods reject with a `StoreError` when the signal fires, and send nothing after that. */
export class KvRequests {
  readonly #kv: DenoKv;
  readonly #reads = new SingleFlight<DenoKvEntry>();
  readonly #commits = new SingleFlight<Commit>();

  constructor(kv: DenoKv) {
    this.#kv = kv;
  }

  /** Reads with strong consistency. An eventual read may return a stale versionstamp, and a commit would then fail. */
  async read(key: DenoKvKey, signal: AbortSignal): Promise<DenoKvEntry> {
    const id = JSON.stringify(key);
    // A read that was sent before this call may miss a write that the caller knows of. Its waiters share the next one.
    const earlier = this.#reads.current(id);
    if (earlier?.isSent) await earlier.ended(signal);
    return await this.#reads.run(id, () => this.#kv.get(key, { consistency: "strong" }), signal);
  }

  /**
   * Commits an operation that checks and changes `key`. If another commit of that key is under way, it waits for its end
   * and reports a conflict: that one has most likely changed the key.
   */
  async commit(
    key: DenoKvKey,
    build: (operation: DenoKvAtomic) => DenoKvAtomic,
    signal: AbortSignal,
  ): Promise<Commit> {
    const id = JSON.stringify(key);
    const earlier = this.#commits.current(id);
    if (!earlier) {
      return await this.#commits.run(id, () => build(this.#kv.atomic()).commit(), signal);
    }
    await earlier.ended(signal);
    return { ok: false };
  }
}
