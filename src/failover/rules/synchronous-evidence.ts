/**
 * Evidence that the replicas have every acknowledged commit: commits waited for them, and one has those from before.
 *
 * A replica's own `synchronous_standby_names` records this for all processes: `reconcile-cluster.ts` sets it only after the
 * primary's, once the replica has caught up, and empties it when the primary's is empty.
 *
 * @module
 */

import type { ServerView } from "../../model/server-view.ts";
import type { Quorum } from "./quorum.ts";
import { type FailoverStep, type KnownPrimary, refuse } from "./state.ts";

/** Adds a report of the primary to what is known of it. */
export function notePrimary(
  before: KnownPrimary | undefined,
  id: string,
  view: ServerView,
): KnownPrimary {
  const isSame = before?.id === id && before.view.timeline === view.timeline;
  if (isSame && before.view.synchronous >= view.synchronous) return { ...before, view };
  return { id, view, since: view.flushed ?? view.position, wasRaised: isSame };
}

/** Whether a replica has all that the primary may have acknowledged before its present setting. */
export function hasCaughtUp({ timeline, position }: ServerView, primary: KnownPrimary): boolean {
  return timeline === primary.view.timeline && position >= primary.since;
}

/** Whether a replica's own setting shows that it has every commit which did not wait for `count` standbys. */
export function hasRecord(replica: ServerView, count: number, known?: KnownPrimary): boolean {
  if (Math.min(replica.synchronous, known?.view.synchronous ?? count) < count) return false;
  return !known?.wasRaised || hasCaughtUp(replica, known);
}

/** Refuses an automatic failover without that evidence; `undefined`: there is some, or none is needed. */
export function requireEvidence({ state, replicas }: Quorum): FailoverStep | undefined {
  const { demanded = 0, known } = state;
  if (demanded === 0 || replicas.some(({ view }) => hasRecord(view, demanded, known))) return;
  // A record that is gone was withdrawn by a process that has seen the primary later.
  const isPending = known && !known.isRecorded && known.view.synchronous >= demanded;
  if (isPending && replicas.some(({ view }) => hasCaughtUp(view, known))) return;
  return refuse(
    `recovery.synchronous may not cover all writes: bring ${state.from} back, or accept their loss with failover(from, to)`,
  );
}
