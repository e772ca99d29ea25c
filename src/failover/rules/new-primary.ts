/**
 * The new primary during a failover, by the servers' own reports.
 *
 * @module
 */

import type { FailoverState } from "./state.ts";
import { isStray } from "./restored-primary.ts";
import { type AnsweringServer, computeQuorum, newestPrimaries } from "./quorum.ts";

/** The new primary; `undefined`: there is none, or there are two of the same timeline. */
export function newPrimaryIn(state: FailoverState): AnsweringServer | undefined {
  const quorum = computeQuorum(state);
  const newer = quorum.others.filter((one) =>
    (one.view.timeline ?? Infinity) > state.epoch && !isStray(quorum, one)
  );
  const [first, second] = newestPrimaries(newer);
  return second ? undefined : first;
}
