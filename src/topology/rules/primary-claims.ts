/**
 * Decides which of the servers that report the primary's role (the *claimants*) gets that role, and
 * what becomes of the others. A pure part of `topology.ts`.
 *
 * @module
 */

import { isBarred } from "../../model/role-event.ts";
import { generationOf, type Member, type Topology } from "../../model/topology.ts";
import { choosePrimary } from "./choose-primary.ts";
import {
  type Contest,
  contestOf,
  followersLead,
  hasEvidence,
  lacksAny,
  unanswered,
} from "./primary-contest.ts";
import { isBehind } from "./lineage.ts";
import {
  areRivals,
  asPlainReplica,
  findMember,
  hasLost,
  isSame,
  isSameServer,
  replaceMember,
  reportOf,
  runningPrimaries,
  withMembers,
} from "./members.ts";
import { isFollowedByReplicas, lacksWrites } from "./passed-over.ts";
import { mayTakeWrites } from "./system-identifier.ts";

/** Makes an endpoint the primary, and its generation the epoch. */
export function startEpoch(topology: Topology, primary: Member): Topology {
  const epoch = primary.generation ?? topology.epoch;
  // Further addresses of the same primary keep their role, also with the first generation that is
  // ever reported.
  const isFailover = topology.generations === true && epoch !== topology.epoch;
  return makePrimary(
    { ...topology, generations: true, epoch },
    primary,
    (m) => isFailover || areRivals(m, primary),
  );
}

/** Bounds the loop of `decideClaims`: each decision settles one claim, and may reopen another. */
const MAX_DECISIONS_PER_MEMBER = 3;

/** Decides which claimant is the primary, as far as that is known. */
export function decideClaims(topology: Topology, now: number): Topology {
  let settled = topology;
  for (let left = MAX_DECISIONS_PER_MEMBER * topology.members.length; left > 0; left--) {
    const next = decideFirst(settled, now);
    if (next === settled) break;
    settled = next;
  }
  return settled;
}

/** Applies the first decision that changes something. Without one, returns the same topology. */
function decideFirst(topology: Topology, now: number): Topology {
  for (const member of topology.members) {
    const leader = presentPrimary(topology, member);
    const isOlder = isOlderClaim(topology, member, leader);
    // While a claim waited, another server of that generation or a newer one may have got the role.
    const isSuperseded = isOlder ||
      (leader?.role === "primary" && isCurrent(topology, member.claim?.generation) &&
        !isSameServer(reportOf(member), reportOf(leader)));
    if ((member.role === "replica" || member.role === "unknown") && isSuperseded) {
      return replaceMember(topology, { ...member, role: "outdated" });
    }
    if (isOlder) continue;
    if (!isClaimant(topology, member, leader) || !mayTakeWrites(topology, member)) continue;
    const contest = contestOf(topology, member, leader);
    if (unanswered(contest).length > 0) continue;
    if (isAccepted(topology, contest, now)) {
      return startEpoch(topology, { ...member, role: "primary" });
    }
    if (member.role !== "outdated") return replaceMember(topology, { ...member, role: "outdated" });
  }
  return topology;
}

/**
 * Whether a new claimant becomes the primary now. If it is refused and the primary stays silent,
 * `sole-primary.ts` decides whether it gets the role after all.
 */
function isAccepted(topology: Topology, contest: Contest, now: number): boolean {
  const { newer, older } = contest;
  if (newer.generation === older?.generation) return false;
  if (older?.claim && !older.absence) {
    return !hasEvidence(newer) || choosePrimary({ ...contest, older }) === newer;
  }
  if (lacksWrites(topology, newer) && !isFollowedByReplicas(topology, newer)) return false;
  if (!hasEvidence(newer)) return true;
  if (isReachedByOthers(topology, now)) return false;
  const lead = followersLead(contest);
  // Without the primary's report nothing shows what a barred server lacks.
  if (hasLost(newer) && (older ? !older.said : lead <= 0)) return false;
  // The other clients of a store need time to report a write that a barred server lacks.
  return lead === 0 ? newer.bar?.number === undefined && !lacksAny(contest) : lead > 0;
}

/** Whether only this client is cut off from the primary. */
export function isReachedByOthers({ seenByOthers }: Topology, now: number): boolean {
  return now < (seenByOthers?.primaryUntil ?? now);
}

function isOlderClaim(topology: Topology, { claim }: Member, leader: Member | undefined): boolean {
  const newest = Math.max(generationOf(topology), leader?.claim?.generation ?? 0);
  return claim !== undefined && claim.generation < newest;
}

/**
 * Whether the endpoint claims to be a primary that is not known yet, and no operator appointed it.
 */
function isClaimant(
  { generations, epoch }: Topology,
  { role, said: lastReport, claim, appointed, draining, absence }: Member,
  leader: Member | undefined,
): boolean {
  if (role === "foreign" || appointed === true || draining) return false;
  // A primary that was given up is not taken back for what it reported before it died.
  if (role === "outdated" && absence) return false;
  if (lastReport?.report.role !== "primary" || !claim) return false;
  if (!generations || claim.generation > epoch) return true;
  return claim.generation === epoch && !leader && role !== "primary";
}

/** The endpoint that was believed to be the primary before `claimant` reported that it is. */
function presentPrimary(topology: Topology, claimant: Member): Member | undefined {
  const others = topology.members.filter((m) =>
    m.endpoint.id !== claimant.endpoint.id && m.endpoint.access === "readWrite" && !m.draining
  );
  return others.find(({ role }) => role === "primary") ??
    // A handshake alone does not end a primary's claim.
    others.find((m) =>
      reportOf(m).role === "primary" && !isBarred(m.role) && isCurrent(topology, m.generation)
    ) ??
    // Before there is a primary, an older claim is the rival.
    others.find((m) =>
      !topology.generations && m.role !== "foreign" && !m.absence &&
      isOlderClaim(topology, m, claimant)
    );
}

/**
 * The endpoints whose answers decide whether `id` is the primary, and that have not answered since
 * it claimed to be.
 */
export function undecidedBy(topology: Topology, id: string): readonly string[] {
  const member = findMember(topology, id);
  if (!member) return [];
  const leader = presentPrimary(topology, member);
  const contest = contestOf(topology, member, leader);
  const isRival = member.role === "outdated" && runningPrimaries(topology).includes(member);
  const isNew = isClaimant(topology, member, leader);
  return (isNew || isRival ? unanswered(contest) : []).filter((m) => isNew || m === leader)
    .map(({ endpoint }) => endpoint.id);
}

/**
 * Makes a member the primary. Every other primary for which `loses` is true becomes outdated, and
 * so does a replica behind the epoch. Another address of the same server becomes a replica.
 */
export function makePrimary(
  topology: Topology,
  primary: Member,
  loses: (other: Member) => boolean,
): Topology {
  const { id } = primary.endpoint;
  const { epoch, generations } = topology;
  const next = withMembers(topology, (m) => {
    if (m.endpoint.id === id) return isSame(m, primary) ? m : primary;
    // An endpoint that is being removed may finish its statements: its server is still the primary.
    if (m.role === "primary" && isSameServer(reportOf(m), reportOf(primary))) {
      if (m.draining) return m;
      if (areRivals(m, primary)) return asPlainReplica(m);
    }
    const isOutdated = (m.role === "primary" && loses(m)) ||
      (m.role === "replica" && generations === true && isBehind(m, epoch));
    return isOutdated ? { ...m, role: "outdated" } : m;
  });
  const startsEpoch = next !== topology && !generations &&
    hasPrimaryChanged(topology, next.members, id);
  return startsEpoch ? { ...next, epoch: epoch + 1 } : next;
}

/** Whether the primary has changed. A declared primary that confirms its role is no change. */
function hasPrimaryChanged(
  { members: before }: Topology,
  after: readonly Member[],
  id: string,
): boolean {
  return before.some((m, i) => {
    if (m.endpoint.id !== id) return m !== after[i];
    return m.role !== "primary" && m.confirmedAt !== undefined;
  });
}

export function isCurrent(
  { generations, epoch }: Topology,
  generation: number | undefined,
): boolean {
  return generations === true && generation === epoch;
}
