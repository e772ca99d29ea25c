/**
 * Cancellation and timeouts for store calls.
 *
 * @module
 */

import { StoreError } from "../../../src/errors.ts";

/** The timeout of a call that has no signal, such as an operator command. */
const DEFAULT_TIMEOUT_MS = 5_000;

/** The signal of a call that has none. */
export function defaultSignal(timeoutMs: number = DEFAULT_TIMEOUT_MS): AbortSignal {
  return AbortSignal.timeout(timeoutMs);
}

/** Settles like `work`, or rejects with a `StoreError` when the signal fires. A later result is discarded. */
export function unlessAborted<T>(
  work: Promise<T>,
  store: string,
  given: AbortSignal | undefined,
  timeoutMs?: number,
): Promise<T> {
  const signal = given ?? defaultSignal(timeoutMs);
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(timeoutError(store, signal));
    signal.addEventListener("abort", stop);
    work.finally(() => signal.removeEventListener("abort", stop)).then(
      resolve,
      (error: unknown) => reject(error instanceof Error ? error : new Error(String(error))),
    );
  });
}

/** Throws a `StoreError` once the signal has fired. */
export function throwIfAborted(store: string, signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw timeoutError(store, signal);
}

function timeoutError(store: string, signal: AbortSignal): StoreError {
  return new StoreError(
    `The ${store} store did not answer in time. If this persists, check its reachability and latency.`,
    { cause: signal.reason },
  );
}
