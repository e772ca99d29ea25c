/**
 * The one wait of a call that has no server yet. Written with callbacks: calls that are woken together go on after the same
 * number of microtasks, and so keep their order.
 *
 * @module
 */

import { beginWait, boundOf, type WaitEnd } from "../../async/wait.ts";
import type { MissingFacts, Operation } from "../state.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { closedUnderway } from "../prepare-operation.ts";
import { aborted } from "../attempt-failures.ts";
import { unsent } from "../local-failure.ts";

/** Asks for the facts, and waits until they are there, their time is over, the signal fires or the client closes. */
export function awaitFacts(operation: Operation, missing: MissingFacts): Promise<void> {
  const { scope, scope: { pending: { abortListeners } }, signal } = operation;
  return new Promise((resolve, reject) => {
    const begin = ({ limitMs, request, review, isPause = !request }: MissingFacts): void => {
      const onEnd = (how: WaitEnd): void => {
        if (signal !== undefined) abortListeners.delete(signal, listener);
        operation.now = scope.runtime.clock.now();
        try {
          const next = review?.(how);
          if (next && "lacks" in next) begin(next);
          else resolve(next);
        } catch (error) {
          reject(error);
        }
      };
      const end = beginWait(boundOf(scope, limitMs), onEnd, undefined, isPause);
      const wake = (): boolean => end("done");
      const listener = { abort: () => end("aborted") };
      if (signal !== undefined) abortListeners.add(signal, listener);
      request?.(wake)?.then(wake, wake);
      if (scope.over) end("closed");
      else if (signal?.aborted === true) end("aborted");
    };
    begin(missing);
  });
}

/** Fails a wait for facts about an endpoint, as an attempt there fails that was not sent. */
export function failUnsent(endpoint: HealthEndpoint, operation: Operation, error: Error): never {
  operation.attempts ||= 1;
  operation.endpoint = endpoint;
  throw error;
}

/** The error of such a wait that was cut short. `doubt`: why the call had to wait. */
export function endedEarly(operation: Operation, end: WaitEnd, doubt: string): Error {
  if (end === "closed") return closedUnderway(operation);
  return end === "aborted" ? aborted(false) : unsent("timeout", doubt);
}
