/**
 * The wait of a call for a slow store. It polls, because the store's answer may arrive in another request.
 *
 * @module
 */

import { throwIfEnded } from "../call/prepare-operation.ts";
import type { MissingFacts, Operation } from "../call/state.ts";
import { pollPauseMs } from "../time/poll-pause.ts";
import { isLoading } from "./shared-state.ts";
import type { SharingScope } from "./state.ts";

/** The time for a store whose first answer was late, in timeouts: enough for a cold start and a TLS handshake (our choice). */
const PATIENT_TIMEOUTS = 5;

/**
 * For a call that would fail without the store's record: whether that may still come. A store that has never answered
 * this client is asked once more.
 */
export function requestRecord(scope: SharingScope, now: number): boolean {
  const { client, client: { sharedState, settings } } = scope;
  if (!sharedState) return false;
  if (isLoading(client, sharedState, now)) return true;
  if (sharedState.cached || sharedState.counts.failures === 0) return false;
  if (sharedState.askedAgainUntil === undefined) {
    const limitMs = PATIENT_TIMEOUTS * settings.sharing.timeoutMs;
    sharedState.askedAgainUntil = now + limitMs;
    const asked = sharedState.sync(client, sharedState, limitMs);
    scope.keep(asked.then(() => {
      sharedState.askedAgainUntil = -Infinity;
    }));
  }
  return now < sharedState.askedAgainUntil;
}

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
