/**
 * The lineage of a replica: which timeline its data has. A pure part of `topology.ts`.
 *
 * An old primary may have written rows that no other server has, and as a replica it serves them
 * (measured). The timeline shows it: such a server cannot follow onto a newer one.
 *
 * PostgreSQL tells the timeline of a replica's stream only to roles with `pg_read_all_stats`. Others
 * get the control file's, which is minutes old, and WAL positions. So a replica also counts as
 * following while it keeps pace with the primary: asked in turn, each of the two is at or beyond the
 * position that the other has just reported. A server that has diverged stands still, and one that
 * follows another primary has that one's positions.
 *
 * A process that saw the failover waits for that proof. One that starts later presumes that a
 * replica follows, until the proof or evidence against it comes: for minutes after each failover
 * the control files of healthy replicas show the old timeline too.
 *
 * @module
 */

import {
  type AssumedLineage,
  generationOf,
  type Member,
  type Topology,
} from "../../model/topology.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { isSameServer } from "./members.ts";

/**
 * The stream of a diverged replica starts and stops. One that still receives after this time is
 * right.
 */
const SURE_AFTER_MS = 1_000;

/**
 * How long a change may take from the primary to a replica's disk before that speaks against the
 * replica (our choice: it takes 10 ms at most under load).
 */
export const IN_TRANSIT_MS = 100;

/** A replica whose last commit is newer than this is not stuck, only slow (our choice). */
const STUCK_AFTER_MS = 1_000;

/** So much is not in transit to a replica that has had no commit for so long (our choice). */
const FAR_BYTES = 2 ** 20;
const FAR_MS = 10_000;

/** The role of an endpoint that reports that it is a replica. */
export function asReplica(
  topology: Topology,
  member: Member,
  report: RoleReport,
  now: number,
): Member {
  const { epoch, generations } = topology;
  const isStill = report.receivedPosition === member.said?.report.receivedPosition;
  const updated: Member = {
    ...member,
    timeline: newestOf(member, report),
    rightSince: undefined,
    presumption: undefined,
    stillSince: isStill ? member.stillSince ?? now : now,
    confirmedAt: now,
    said: { report, at: now },
    claim: undefined,
    absence: undefined,
  };
  const mayPresume = report.timeline === undefined && report.receivedPosition !== undefined &&
    (member.said === undefined || isPresumed(member, epoch));
  if (generations !== true) {
    const presumption = mayPresume ? { epoch: undefined, since: now } : undefined;
    return { ...updated, role: "replica", presumption };
  }
  // The timeline is kept, because later reports may tell less.
  const timeline = updated.timeline && Math.max(updated.timeline, epoch);
  const proven: Member = { ...updated, role: "replica", timeline };
  if ((report.replayedTimeline ?? -1) >= epoch) return proven;
  if (member.role !== "outdated") {
    if (!isBehind(updated, epoch)) return { ...updated, role: "replica" };
    const verdict = mayPresume && judgePresumed(topology, member, report, now);
    if (verdict === true) return proven;
    return verdict === false
      ? { ...updated, role: "outdated" }
      : { ...updated, role: "replica", presumption: verdict };
  }
  if (report.receiving !== true) return updated;
  if (report.timeline !== undefined) {
    if (report.timeline < epoch) return updated;
    // A replica that never was a primary has written nothing of its own.
    if (member.generation === undefined) return proven;
  }
  // The first position has nothing to be compared with.
  if (isUnproven(updated) && !isUnproven(member)) return { ...updated, rightSince: now };
  const follows = report.timeline !== undefined || followsByPosition(topology, member, report, now);
  if (follows === undefined) return { ...updated, rightSince: member.rightSince };
  if (!follows) return updated;
  const followingSince = member.rightSince ?? now;
  return now - followingSince >= SURE_AFTER_MS
    ? proven
    : { ...updated, rightSince: followingSince };
}

/** Whether a replica that has served so far follows the primary; a presumption: nothing shows it yet. */
function judgePresumed(
  topology: Topology,
  member: Member,
  report: RoleReport,
  now: number,
): boolean | AssumedLineage {
  const { epoch } = topology;
  const earlier = member.presumption?.epoch === epoch ? member.presumption : undefined;
  const since = earlier?.since ?? now;
  const primary = livingPrimary(topology);
  if (primary?.said?.report.position === undefined) return { epoch, since };
  const hasRival = sourcesOf(topology).some((one) =>
    one.said?.report.followers !== 0 && isOtherServer(one, primary)
  );
  if (hasRival || primary.claim?.wasReplica === true) return false;

  const { position, forkedAt = -1, followers, reportedAt = NaN } = primary.said.report;
  const { receivedPosition = 0, replicatedAt = -Infinity, receiving } = report;
  const last = member.said?.report ?? report;
  const before = last.receivedPosition ?? 0;
  // A primary that has not answered since the replica's last report may be dead.
  const isBetween = primary.said.at >= (member.said?.at ?? -Infinity);
  const isCutOff = receiving === last.receiving && (receiving === false || followers === 0);
  if (isCutOff) return isBetween ? false : { epoch, since };
  if (receivedPosition === position || keepsPace(member, report, primary, now) === true) {
    return true;
  }
  if (isBetween && before > position && now - since >= IN_TRANSIT_MS) return false;
  if (receivedPosition > position) return { epoch, since };

  const behindSince = receivedPosition > before ? now : earlier?.behindSince ?? now;
  const quietMs = reportedAt - replicatedAt;
  // A commit that this primary made after its report lies beyond the position in that report.
  const isElsewhere = receivedPosition <= forkedAt || quietMs < 0;
  const isStuck = (position - receivedPosition > FAR_BYTES && quietMs > FAR_MS) ||
    (now - behindSince >= IN_TRANSIT_MS && !(quietMs < STUCK_AFTER_MS));
  return isElsewhere || isStuck ? false : { epoch, since, behindSince };
}

function isPresumed({ presumption, said }: Member, epoch: number): boolean {
  return said?.report.role === "replica" && presumption !== undefined &&
    (presumption.epoch ?? epoch) === epoch;
}

/** Whether a replica serves although nothing has shown yet that it follows the primary. */
export function isInDoubt(topology: Topology, member: Member): boolean {
  return member.role === "replica" && member.presumption !== undefined &&
    (member.timeline ?? Infinity) < generationOf(topology);
}

/** The primary of the epoch, unless its last probe stayed unanswered. */
export function livingPrimary({ members, epoch }: Topology): Member | undefined {
  return members.find(({ role, generation, absence }) =>
    role === "primary" && generation === epoch && absence === undefined
  );
}

function isOtherServer(one: Member, primary: Member): boolean {
  return one !== primary && !isSameServer(one.said?.report, primary.said?.report);
}

/**
 * The endpoints to probe after this one, because only their positions can show whom it follows:
 * all that claim to be the primary.
 */
export function comparedWith(topology: Topology, member: Member): readonly Member[] {
  return isUnproven(member) || isInDoubt(topology, member) ? sourcesOf(topology) : [];
}

function sourcesOf({ members }: Topology): readonly Member[] {
  return members.filter((one) =>
    one.said?.report.position !== undefined && one.absence === undefined && one.role !== "foreign"
  );
}

/** Whether an outdated replica receives changes, and tells their position but not their timeline. */
function isUnproven({ role, said }: Member): boolean {
  const { receiving, timeline, receivedPosition } = said?.report ?? {};
  return role === "outdated" && receiving === true && timeline === undefined &&
    receivedPosition !== undefined;
}

/** Whether a replica keeps pace with the primary, and with no other; `undefined`: this report does not show it. */
function followsByPosition(
  topology: Topology,
  member: Member,
  report: RoleReport,
  now: number,
): boolean | undefined {
  const sources = comparedWith(topology, member).filter((one) => one.said?.report.followers !== 0);
  const primary = sources.find(({ role, generation }) =>
    role === "primary" && generation === topology.epoch
  );
  // What it showed before this one became the primary is about another.
  if (primary === undefined || (member.rightSince ?? now) < (primary.claim?.since ?? 0)) {
    return false;
  }
  const follows = keepsPace(member, report, primary, now);
  const mayFollowOther = sources.some((one) =>
    isOtherServer(one, primary) &&
    keepsPace(member, report, one, now) !== false
  );
  return follows === true && mayFollowOther ? undefined : follows;
}

/**
 * Whether a primary's position lies between the replica's last one and its new one. `undefined`: the
 * primary has not reported in between, or only just.
 */
function keepsPace(
  { said: last }: Member,
  { receivedPosition = 0 }: RoleReport,
  { said: source }: Member,
  now: number,
): boolean | undefined {
  const [before, position] = [last?.report.receivedPosition, source?.report.position];
  if (before === undefined || position === undefined) return false;
  if (last === undefined || source === undefined || source.at < last.at) return undefined;
  if (before > position) return false;
  return receivedPosition >= position || (now - source.at < IN_TRANSIT_MS ? undefined : false);
}

/** Whether a replica's data is known to be of an older timeline. */
export function isBehind(member: Member, epoch: number): boolean {
  return (member.timeline ?? epoch) < epoch && !isPresumed(member, epoch);
}

/**
 * The newest timeline seen on a server: a receiver that was just restarted shows an older one than
 * before.
 */
export function newestOf(
  { timeline }: Member,
  { role, timeline: told, generation, replayedTimeline, receivedPosition }: RoleReport,
): number | undefined {
  // The replayed timeline may not be the newest. Alone it counts only where positions can correct it.
  const replayed = receivedPosition === undefined ? undefined : replayedTimeline;
  const newest = role === "primary" ? generation : told ?? replayed;
  if (newest === undefined) return timeline;
  return Math.max(timeline ?? 0, newest, replayedTimeline ?? 0);
}
