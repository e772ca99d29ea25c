/**
 * The wait of a call for a slow store. It polls, because the store's answer may arrive in another request.
 *
 * @module
 */

import { throwIfEnded } from "../call/prepare-operation.ts";
import type { MissingFacts, Operation } from "../call/state.ts";
import { pollPauseMs } from "../time/poll-pause.ts";

/**
 * @param isAwaited whether the call still waits, asked every `pollMs` at first
 * @param afterwards what the call waits for next; without it, the call selects again
 */
export function awaitStore(
  operation: Operation,
  pollMs: number,
  isAwaited: () => boolean,
  afterwards?: () => MissingFacts,
): MissingFacts {
  const since = operation.now;
  const missing = (): MissingFacts => ({
    lacks: "sharedState",
    limitMs: pollPauseMs(pollMs, operation.now - since),
    review(end) {
      throwIfEnded(operation, end, "while the call waited for the store");
      return isAwaited() ? missing() : afterwards?.();
    },
  });
  return missing();
}
