/**
 * Stray primaries: a restored backup, or a replica that was promoted to look something up. Its timeline is as new as a new
 * primary's, and a replica that was pointed at it could no longer follow the real primary.
 *
 * @module
 */

import { FENCED, type ServerView } from "../../model/server-view.ts";
import { type FailoverStep, refuse } from "./state.ts";
import {
  type AnsweringServer,
  countVoters,
  follows,
  isReplica,
  type Quorum,
  silentStandbys,
} from "./quorum.ts";

/**
 * A primary is stray if no replica follows it, and one of these is true: it was passed over, another primary takes writes,
 * a replica follows another server, or enough replicas have more changes than it had at its promotion. A failover points replicas at the new
 * primary before the promotion, and promotes only after a quorum had no more changes. A fenced replica is evidence for
 * neither side.
 */
export function isStray(quorum: Quorum, one: AnsweringServer): boolean {
  const { state, all, voters, needed } = quorum;
  const { role, forkedAt } = one.view;
  if (role !== "primary" || one.id === state.confirmedPrimary) return false;
  const rest = all.filter(({ id }) => id !== one.id);
  if (silentStandbys(state, one).length > 0 || rest.some((other) => follows(other, one))) {
    return false;
  }
  if (one.isPassedOver && (one.view.timeline ?? 0) > state.epoch) return true;
  if (forkedAt === undefined || rest.some((other) => isLater(other.view, one.view))) return false;
  const ahead = rest.filter((other) => isReplica(other) && other.view.replayed > forkedAt);
  return countVoters(quorum, ahead) > voters - needed ||
    rest.some(({ view }) => view.role === "primary" && !view.refusesWrites) ||
    [...ahead, ...rest.filter(({ view }) => view.receiving)]
      .some(({ view }) => view.upstream !== FENCED);
}

/** Whether the server has changes of the same timeline, or of a newer one. */
function isLater(view: ServerView, { timeline = 0, forkedAt }: ServerView): boolean {
  return (view.timeline ?? 0) > timeline ||
    (view.timeline === timeline && view.forkedAt === forkedAt);
}

/** Refuses every change beside a stray primary: another promotion would make a second timeline of the same number. */
export function refuseBesideStray(quorum: Quorum): FailoverStep | undefined {
  const { all } = quorum;
  const stray = all.find((one) => isStray(quorum, one));
  if (!stray) return undefined;
  return refuse(
    `${stray.id} reports itself as a primary, and no replica follows it: if it is a ` +
      `copy or a restored backup, stop it. If it is to be the primary, point the replicas at it, or call failover(from, to)`,
  );
}
