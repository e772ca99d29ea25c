/**
 * Backoff: the wait between two attempts of a call.
 *
 * @module
 */

import { AbortedError } from "../errors.ts";
import { closedUnderway } from "./prepare-operation.ts";
import { wait } from "../async/wait.ts";
import type { CallClient, Operation } from "./state.ts";

/** Waits for `delayMs`, or until `work` settles. Rejects when the caller's signal fires or the client is closed. */
export async function pause(
  client: CallClient,
  operation: Operation,
  delayMs: number,
  work?: Promise<unknown>,
): Promise<void> {
  const how = delayMs > 0 ? await wait(operation.scope, operation.signal, delayMs, work) : "late";
  // Also after a delay of 0: a call that retries at once would otherwise never see that its deadline has passed.
  operation.now = client.runtime.clock.now();
  if (how === "closed") throw closedUnderway(operation);
  if (operation.signal?.aborted === true) {
    throw new AbortedError("The caller's signal fired between two attempts", {
      attempts: operation.attempts,
      executed: operation.mayHaveRun ? "unknown" : "no",
      cause: operation.signal.reason,
    });
  }
}
