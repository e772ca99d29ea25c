/**
 * The commit point of a failover. As soon as enough servers follow a candidate (itself counted), the candidate may have been
 * promoted, even by a coordinator that has died since. From then on every coordinator has to complete this failover.
 *
 * @module
 */

import { mostAdvanced } from "./candidate.ts";
import { FENCED } from "../../model/server-view.ts";
import {
  type AnsweringServer,
  countVoters,
  follows,
  hasOldTimeline,
  isPrepared,
  newestTimeline,
  type Quorum,
  silentStandbys,
} from "./quorum.ts";
import type { ObservedServer } from "./state.ts";

/** The candidate that enough replicas follow; `undefined`: the commit point is not reached. */
export function committedCandidate(quorum: Quorum): AnsweringServer | undefined {
  return quorum.replicas.find((one) => isCandidate(quorum, one) && isDecided(quorum, one));
}

/**
 * A server that may be the new primary already, or soon, because enough servers may follow it. Promoting another replica now
 * could make two primaries of one timeline. Such a server either does not answer, or it answers, others have more changes,
 * and the quorum is unknown or its standbys do not answer. The old primary is no such server if no other server has a newer
 * timeline, or if all others answer.
 */
export function possibleCandidate(quorum: Quorum): ObservedServer | undefined {
  const { state, replicas, voterNames, voters, needed } = quorum;
  if (state.synchronous === 0) return undefined;
  const missing = voters - countVoters(quorum, replicas);
  const isPast = newestTimeline(quorum) <= state.epoch || isAlone(quorum);
  const most = mostAdvanced(replicas);
  return state.servers.find((one) => {
    if (one.id === state.from && isPast) return false;
    const server = replicas.find(({ id }) => id === one.id);
    const pointed = countVoters(quorum, replicas.filter((other) => follows(other, one)));
    if (!server) {
      return pointed > 0 && (!voterNames || pointed + missing >= needed);
    }
    if (!isCandidate(quorum, server) || most.includes(server)) return false;
    if (!voterNames && pointed > 0) return true;
    const silent = silentStandbys(state, server).filter((name) =>
      voterNames?.has(name) ?? true
    ).length;
    return silent > 0 && isPrepared(server) &&
      countVoters(quorum, [server]) + pointed + silent >= needed;
  });
}

/**
 * Whether all other servers answer, as replicas of one timeline that follow `from` or are fenced. A process that started
 * after the primary's death does not know the timeline of `from`, which may be a candidate that died a moment after its
 * promotion. Another promotion would then get the same timeline number (seeds 5096322, 5108333, 6079340). No commit is lost
 * by that, as no server has changes of that timeline; but only a person can tell two timelines of one number apart, so only
 * a person may begin this failover.
 */
function isAlone({ state, replicas, from }: Quorum): boolean {
  const leader = state.servers.find(({ id }) => id === state.from);
  return state.to !== undefined && state.epoch === 0 && !from &&
    leader !== undefined &&
    replicas.length === state.servers.length - 1 &&
    replicas.every(({ view }) => view.timeline === replicas[0]?.view.timeline) &&
    replicas.every((one) => follows(one, leader) || one.view.upstream === FENCED);
}

/**
 * A candidate is fenced: replicas that follow an unfenced replica are ordinary cascading replication. A candidate also has
 * the newest timeline: with an older one it is a former primary, and its followers do not know the new primary yet.
 */
function isCandidate(quorum: Quorum, one: AnsweringServer): boolean {
  return one.isPromotable && one.view.upstream === FENCED && !hasOldTimeline(quorum, one);
}

function isDecided(quorum: Quorum, leader: AnsweringServer): boolean {
  const { replicas, needed } = quorum;
  const pointed = replicas.filter((one) => one.id !== leader.id && follows(one, leader));
  return pointed.length > 0 && countVoters(quorum, [leader, ...pointed]) >= needed;
}
