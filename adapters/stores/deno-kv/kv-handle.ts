/**
 * Opens the KV database at first use, because `Deno.openKv()` is asynchronous and may fail.
 *
 * @module
 */

import { StoreError } from "../../../src/errors.ts";
import { isClosed, isLocked, storeError } from "./failure.ts";
import type { DenoKv } from "./kv.ts";
import { type KvRequests, requestsOf } from "./kv-requests.ts";
import { SingleFlight } from "./single-flight.ts";
import { backoffMs } from "../../../src/time/backoff.ts";
import { pause } from "../../shared/web/wait.ts";

/**
 * The maximum number of attempts while the database file is locked, after which the call fails as overloaded. The
 * delays between eight attempts add up to half a second on average.
 *
 * Retries are needed because Deno (2.9) does not wait for another process's lock: with four processes writing
 * constantly, two thirds of the writes failed. A write that fails on the lock has no effect, so a retry is safe.
 */
const MAX_TRIES = 8;
const BACKOFF = { firstMs: 8, maxMs: 512, jitterRatio: 1 };

/** A KV database, a promise of one, or a function that opens one. */
export type DenoKvSource = DenoKv | Promise<DenoKv> | (() => DenoKv | Promise<DenoKv>);

/** Keeps a KV database open, and converts its errors to `StoreError`. */
export class KvHandle {
  readonly #source: DenoKvSource;
  readonly #opening = new SingleFlight<KvRequests>();
  #opened: KvRequests | undefined;

  constructor(source: DenoKvSource) {
    this.#source = source;
    // Avoids an unhandled rejection before the first use. `use()` still reports the error.
    if (source instanceof Promise) source.catch(() => {});
  }

  /** Runs `work`, and retries while the file is locked. `action` is for error messages: `to read the shared state`. */
  async use<T>(
    action: string,
    signal: AbortSignal,
    work: (kv: KvRequests) => Promise<T>,
  ): Promise<T> {
    for (let tries = 1;; tries++) {
      try {
        // If opening fails, the next call opens again.
        return await work(this.#opened ?? await this.#opening.run("", () => this.#open(), signal));
      } catch (thrown) {
        if (isClosed(thrown)) this.#opened = undefined;
        if (!isLocked(thrown) || tries === MAX_TRIES) throw storeError(action, thrown);
      }
      await pause(backoffMs(tries, Math.random(), BACKOFF), signal);
    }
  }

  async #open(): Promise<KvRequests> {
    const source = this.#source;
    this.#opened = requestsOf(await (typeof source === "function" ? source() : source));
    return this.#opened;
  }
}

let defaultHandle: KvHandle | undefined;

/** All stores share the default database's handle: Deno repeats the login of each open one until that succeeds. */
export function handleOf(source: DenoKvSource | undefined): KvHandle {
  if (source !== undefined) return new KvHandle(source);
  defaultHandle ??= new KvHandle(openDefault);
  return defaultHandle;
}

/** Opens the default KV database: the app's on Deno Deploy, and elsewhere one chosen by the main module's path. */
function openDefault(): Promise<DenoKv> {
  const { Deno } = globalThis as { readonly Deno?: { openKv?(): Promise<DenoKv> } };
  if (Deno === undefined) {
    throw new StoreError(
      "There is no Deno here, so no `Deno.openKv()`. Give a database as `kv`: `openKv` of the package " +
        "`@deno/kv` makes one that works in Node and Bun.",
    );
  }
  if (Deno.openKv === undefined) throw new TypeError("Deno.openKv is not available");
  return Deno.openKv();
}
