/**
 * The platform decides who is the primary: a server that is the only living primary is followed,
 * whatever its history. A pure part of `topology.ts`; `choose-primary.ts` chooses between living
 * rivals.
 *
 * What is known of the server decides how long the former primary may still come back:
 *
 * - A replica that was promoted while the primary was gone is followed at once, and so is another
 *   cluster at the primary's own address, and a server that the former primary now replicates from.
 * - An older timeline at the primary's own address is followed once the address has settled.
 * - Any other one (an old primary, a restored backup, another cluster) has to wait, and is not
 *   followed as long as a replica receives changes from the primary. Another cluster is a stand-in
 *   then: for a while the former primary can take the role back.
 *
 * @module
 */

import { generationOf, type Member, type Topology } from "../../model/topology.ts";
import { choosePrimary } from "./choose-primary.ts";
import { adoptHistory } from "./history.ts";
import {
  hasLost,
  isInReadOnlyMode,
  isSameServer,
  reportOf,
  transactionsOf,
  writersOf,
} from "./members.ts";
import { isReachedByOthers } from "./primary-claims.ts";
import {
  BRIEF_MS,
  CONFIRMED_MS,
  contestOf,
  mayCutOver,
  type PrimaryPolicy,
  RECENT_MS,
} from "./primary-contest.ts";
import { mayTakeWrites } from "./system-identifier.ts";

/** An address that moves may lead to the old server and the new one in turn (our choice). */
const SETTLE_MS = 2_000;
/**
 * While the platform can still promote a replica that has more: Patroni does after its `ttl` and
 * `loop_wait`, 30 and 10 s.
 */
const PROMOTION_MS = 40_000;
/** An automatic failover has succeeded by then, or needs an operator (our choice). */
const AUTOMATIC_MS = 60_000;
/** After this time a stand-in has too many writes to give them up (our choice). */
const STAND_IN_MS = 600_000;

/** Follows the only living primary if its time has come, or ends the time of a stand-in. */
export function followSolePrimary(
  topology: Topology,
  policy: PrimaryPolicy,
  now: number,
): Topology {
  const writers = writersOf(topology);
  const claimants = writers.filter(isUnusedPrimary);
  if (claimants.length === 0) return topology;
  const leader = writers.find(({ role, absence }) => role === "primary" && absence === undefined);
  if (leader !== undefined) {
    const next = claimants.find((m) =>
      m.role === "foreign" && !isInReadOnlyMode(reportOf(m)) &&
      (isFormerClusterBack(topology, m, leader, now) ||
        (mayCutOver(policy) && replacesFenced(topology, m, leader, now)))
    );
    return next === undefined ? topology : adoptHistory(topology, next);
  }
  const [best] = claimants.filter((m) => mayTakeWrites(topology, m)).toSorted((one, other) =>
    rankOf(topology, other) - rankOf(topology, one) || transactionsOf(other) - transactionsOf(one)
  );
  if (best === undefined || isReachedByOthers(topology, now)) return topology;
  const isDue = hasWaited(topology, best, requiredWaitMs(topology, best, policy));
  return isDue && !isPrimaryStreaming(topology, best, now)
    ? adoptHistory(topology, best)
    : topology;
}

/** Whether the endpoint's latest answer was that of a primary, and it does not have that role. */
function isUnusedPrimary({ role, said: lastReport, absence, confirmedAt }: Member): boolean {
  if (role === "primary" || absence !== undefined || lastReport?.report.role !== "primary") {
    return false;
  }
  // Without generations `topology.ts` follows a repeated claim by itself.
  return lastReport.at === confirmedAt &&
    (lastReport.report.generation !== undefined || role === "foreign");
}

const OTHER_SYSTEM = 0;
const SAME_SYSTEM = 1;
const OWN_ADDRESS = 2;
const PROMOTED = 3;
const FOLLOWED = 4;

/** How clearly the platform has chosen this server. */
function rankOf({ lastPrimary, decision, members }: Topology, member: Member): number {
  const isForeign = member.role === "foreign";
  if (!isForeign && isPromoted(member, lastPrimary?.writableAt)) return PROMOTED;
  if (decision?.id === member.endpoint.id) return OWN_ADDRESS;
  // After an upgrade or a restore another server may lead, and the former primary be its replica.
  const former = members.find(({ endpoint }) => endpoint.id === decision?.id);
  if (isForeign) return former?.system === member.system ? OWN_ADDRESS : OTHER_SYSTEM;
  const { receiving, replayedTimeline, timeline = replayedTimeline } = former?.said?.report ?? {};
  const { generation, followers = 0 } = reportOf(member);
  const isFollowed = receiving === true && followers > 0 && (timeline ?? generation) === generation;
  return isFollowed ? FOLLOWED : SAME_SYSTEM;
}

/** Whether it was seen as a replica, and became a primary after that time with all it had. */
function isPromoted({ claim, bar }: Member, after = -Infinity): boolean {
  return claim?.wasReplica === true && !bar && !claim.hadMore && claim.since > after;
}

/** How long it must have been the only living primary. */
function requiredWaitMs(topology: Topology, member: Member, policy: PrimaryPolicy): number {
  const { lastPrimary, decision } = topology;
  if (isSameServer(lastPrimary?.report, reportOf(member)) && !member.bar) {
    return member.trend?.isBalanced === true ? BRIEF_MS : SETTLE_MS;
  }
  if (rankOf(topology, member) === FOLLOWED && (member.generation ?? 0) < topology.epoch) return 0;
  // A restart of the process ends a refusal, whatever its store has recorded.
  if (policy.onHistoryChange === "refuse" && (lastPrimary || !decision)) return Infinity;
  // Only replicas have said which database is meant.
  if (decision === undefined && member.role === "foreign") return 0;
  const isAlone = rankOf(topology, member) === OWN_ADDRESS && replicasOf(topology).length === 0;
  return policy.failover === "automatic" && !isAlone
    ? AUTOMATIC_MS
    : waitForPlatformMs(topology, member);
}

function waitForPlatformMs(topology: Topology, member: Member): number {
  const { generation = 0, followers = 0, refusesWrites } = reportOf(member);
  const rank = rankOf(topology, member);
  const epoch = generationOf(topology);
  if (refusesWrites === true) return BRIEF_MS;
  if (rank >= PROMOTED) return 0;
  if (rank === OWN_ADDRESS) return member.role !== "foreign" && generation < epoch ? SETTLE_MS : 0;
  const hasBetterReplica = followers === 0 &&
    replicasOf(topology).some((m) =>
      rank === OTHER_SYSTEM || transactionsOf(m) > transactionsOf(member)
    );
  if (rank !== SAME_SYSTEM || !mayHaveBeenPromoted(topology, member)) {
    return hasBetterReplica ? PROMOTION_MS : BRIEF_MS;
  }
  const isAnyUnheard = topology.members.some((m) =>
    m.said === undefined && m.absence === undefined
  );
  return hasBetterReplica || isAnyUnheard ? BRIEF_MS / 2 : 0;
}

/** Whether the server's report fits a promotion, which a process that has just started did not see. */
function mayHaveBeenPromoted(topology: Topology, member: Member): boolean {
  const { claim } = member;
  return (reportOf(member).generation ?? 0) > generationOf(topology) && claim?.hadMore === false &&
    claim.since > (topology.lastPrimary?.writableAt ?? -Infinity) && !hasLost(member);
}

/** Since when this client's probes show it as the only running primary, without that role; `Infinity`: they do not. */
export function aloneSince({ vacantSince = Infinity, members }: Topology, member: Member): number {
  const lostAt = members.flatMap((m) => m.role === "primary" ? m.absence?.since ?? [] : []);
  const steadySince = isUnusedPrimary(member) ? member.trend?.steadySince : undefined;
  return Math.max(vacantSince, steadySince ?? Infinity, ...lostAt);
}

/** Whether probes show that it was alone for so long. Time in which nobody asked proves nothing. */
function hasWaited(topology: Topology, member: Member, waitMs: number): boolean {
  const { id, since = Infinity } = topology.seenByOthers?.alone ?? {};
  const from = Math.min(aloneSince(topology, member), id === member.endpoint.id ? since : Infinity);
  const dueAt = waitMs === 0 ? member.trend?.steadySince ?? Infinity : from + waitMs;
  return (member.said?.at ?? 0) >= dueAt &&
    writersOf(topology).every((m) =>
      m.role !== "primary" || (m.absence?.at ?? 0) >= dueAt - RECENT_MS
    );
}

/** Whether a replica shows that the primary lives, and only this process does not reach it. */
function isPrimaryStreaming(topology: Topology, member: Member, now: number): boolean {
  const { lastPrimary, decision, vacantSince = now } = topology;
  const rank = rankOf(topology, member);
  const candidateReport = reportOf(member);
  if (rank === OWN_ADDRESS || isSameServer(lastPrimary?.report, candidateReport)) return false;
  const isSameCluster = rank !== OTHER_SYSTEM;
  if (decision === undefined && !isSameCluster) return false;
  const receivers = replicasOf(topology).filter((m) => reportOf(m).receiving === true);
  return receivers.some((replica) => {
    const { timeline } = reportOf(replica);
    const mayFollowCandidate = isSameCluster && (candidateReport.followers ?? 0) > 0 &&
      (timeline === undefined || timeline === candidateReport.generation);
    if (mayFollowCandidate) return false;
    // The replicas of a frozen primary report that they receive for a minute, but get nothing.
    const grewAfter = replica.trend?.grewAfter ?? -Infinity;
    if (rank === PROMOTED) return grewAfter > Math.max(vacantSince, now - SETTLE_MS);
    return decision !== undefined || transactionsOf(replica) > transactionsOf(member);
  });
}

/** Whether the cluster that was left takes writes again. A new client would choose it, so all agree. */
function isFormerClusterBack(
  topology: Topology,
  member: Member,
  leader: Member,
  now: number,
): boolean {
  const { decision, members } = topology;
  if (member.said?.at !== now || leader.said === undefined) return false;
  if (decision?.id !== leader.endpoint.id || decision.former?.system !== member.system) {
    return false;
  }
  if (decision.reason === "cutover") {
    return member.endpoint.role === "primary" || members.indexOf(member) < members.indexOf(leader);
  }
  return decision.reason === "alone" && now - decision.at <= STAND_IN_MS &&
    (reportOf(member).followers ?? 0) >= (reportOf(leader).followers ?? 0);
}

/** Whether the primary is in read-only mode, and this other cluster takes the writes in its place. */
function replacesFenced(topology: Topology, member: Member, leader: Member, now: number): boolean {
  const isCurrent = now - (leader.said?.at ?? 0) <= RECENT_MS &&
    now - (member.said?.at ?? 0) <= CONFIRMED_MS &&
    topology.members.every((m) =>
      (m.said ?? m.absence) !== undefined || m.endpoint.access === "readOnly"
    );
  const isListed = member.endpoint.isListed === true && reportOf(member).isSubscriber === false;
  const rivals = { ...contestOf(topology, member, leader), older: leader };
  return isCurrent && (isListed || mayTakeWrites(topology, member)) &&
    choosePrimary(rivals) === member;
}

/** The replicas of the present database that answer. */
function replicasOf({ members }: Topology): readonly Member[] {
  return members.filter(({ role, said: lastReport, absence }) =>
    role !== "foreign" && absence === undefined && lastReport?.report.role === "replica"
  );
}
