/**
 * Decides whether a replica replicates from the current primary. A replica that does not gets the
 * role `outdated`, and no reads.
 *
 * Each promotion starts a new timeline (PostgreSQL manual, "Timelines"); `epoch` is the timeline of
 * the current primary. A former primary may have committed rows that no other server received.
 * Restarted as a replica, it still returns those rows (measured), and it cannot switch to the new
 * timeline. So a replica's timeline is the best evidence.
 *
 * But `pg_stat_wal_receiver` shows the timeline only to database roles with `pg_read_all_stats`.
 * Other roles see the timeline in the control file (`replayedTimeline`), which can be minutes old.
 * For them, WAL positions are compared. The replica, the primary and the replica again are probed,
 * and the primary's position must lie between the replica's two. A diverged replica fails this test
 * because its position does not advance, and a replica of another primary because it has that
 * server's positions.
 *
 * A client that saw the failover uses a replica only after such a proof. A client that starts later
 * presumes that the replica follows the primary, until there is evidence for or against that.
 * Otherwise new clients would refuse healthy replicas for minutes after each failover, while their
 * control files show the old timeline.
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
 * How long an outdated replica must follow the primary before it gets reads again. One report is
 * not enough, because the WAL receiver of a diverged replica starts and stops repeatedly.
 */
const SURE_AFTER_MS = 1_000;

/**
 * The time that WAL is allowed for its way from the primary to a replica's disk (our choice: it
 * takes at most 10 ms under load).
 */
export const IN_TRANSIT_MS = 100;

/**
 * A replica whose last replayed commit is more recent than this counts as slow, not as stuck (our
 * choice).
 */
const STUCK_AFTER_MS = 1_000;

/**
 * One report shows that a replica is stuck if the replica lags by more than `FAR_BYTES` of WAL, and
 * its last replayed commit is older than `FAR_MS` (our choice).
 */
const FAR_BYTES = 2 ** 20;
const FAR_MS = 10_000;

/**
 * Applies the report of a server that is a replica. The returned member has the role `replica` or
 * `outdated`.
 */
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
  // A proof is recorded by raising the member's timeline to the primary's, because later reports
  // may still show the control file's old timeline.
  const timeline = updated.timeline && Math.max(updated.timeline, epoch);
  const proven: Member = { ...updated, role: "replica", timeline };
  if ((report.replayedTimeline ?? -1) >= epoch) return proven;
  // One that only others have found outdated stays so, if it can show whom it follows.
  const isKnown = (member.said ?? member.generation ?? report.receiving) !== undefined;
  const role = member.role === "outdated" && isKnown ? member.role : "replica";
  if (role === "replica" && !isBehind(updated, epoch)) return { ...updated, role };
  if (role === "replica" || mayPresume) {
    const verdict = mayPresume && judgePresumed(topology, member, report, now);
    if (verdict === true) return proven;
    return verdict ? { ...updated, role, presumption: verdict } : { ...updated, role: "outdated" };
  }
  if (report.receiving !== true) return updated;
  if (report.timeline !== undefined) {
    if (report.timeline < epoch) return updated;
    // A server that was never seen as a primary has no writes of its own, so it need not wait.
    if (member.generation === undefined) return proven;
  }
  // The comparison needs two positions of the replica, and this report has the first.
  if (isUnproven(updated) && !isUnproven(member)) return { ...updated, rightSince: now };
  const follows = report.timeline !== undefined || followsByPosition(topology, member, report, now);
  if (follows === undefined) return { ...updated, rightSince: member.rightSince };
  if (!follows) return updated;
  const followingSince = member.rightSince ?? now;
  return now - followingSince >= SURE_AFTER_MS
    ? proven
    : { ...updated, rightSince: followingSince };
}

/**
 * Tests the presumption that a replica follows the primary. Returns `true` if the reports prove it,
 * `false` if it must be given up, and otherwise the presumption to keep until the next report.
 */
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
  if (topology.lastPrimary === undefined) return { epoch: undefined, since };
  if (primary?.said?.report.position === undefined) return { epoch, since };
  const hasRival = sourcesOf(topology).some((one) =>
    one.said?.report.followers !== 0 && isOtherServer(one, primary)
  );
  // Nothing is presumed if a second primary may have replicas, or if this client saw the promotion.
  if (hasRival || primary.claim?.wasReplica === true) return false;

  const { position, forkedAt = -1, followers, reportedAt = NaN } = primary.said.report;
  const { receivedPosition = 0, replicatedAt = -Infinity, receiving } = report;
  const last = member.said?.report ?? report;
  const before = last.receivedPosition ?? 0;
  // Missing replication counts against the replica only if the primary answered between the
  // replica's two reports. Otherwise the primary may be down.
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
  // Two signs of another timeline: the replica has no WAL from after the promotion, or it has a
  // commit that is newer than the primary's report. Such a commit of this primary would lie beyond
  // the reported position, and the replica is behind that position.
  const isElsewhere = receivedPosition <= forkedAt || quietMs < 0;
  const isStuck = (position - receivedPosition > FAR_BYTES && quietMs > FAR_MS) ||
    (now - behindSince >= IN_TRANSIT_MS && !(quietMs < STUCK_AFTER_MS));
  return isElsewhere || isStuck ? false : { epoch, since, behindSince };
}

function isPresumed({ presumption, said }: Member, epoch: number): boolean {
  return said?.report.role === "replica" && presumption !== undefined &&
    (presumption.epoch ?? epoch) === epoch;
}

/** Whether the next reports have to show whom a replica follows. */
export function isInDoubt(topology: Topology, member: Member): boolean {
  return member.role !== "foreign" && !member.claim && member.presumption !== undefined &&
    (member.timeline ?? Infinity) < generationOf(topology);
}

/** The primary of the current timeline, unless it did not answer its last probe. */
export function livingPrimary({ members, epoch }: Topology): Member | undefined {
  return members.find(({ role, generation, absence }) =>
    role === "primary" && generation === epoch && absence === undefined
  );
}

function isOtherServer(one: Member, primary: Member): boolean {
  return one !== primary && !isSameServer(one.said?.report, primary.said?.report);
}

/**
 * The primaries to probe after a replica, so that their WAL positions can be compared with the
 * replica's. Empty if the replica needs no comparison.
 */
export function comparedWith(topology: Topology, member: Member): readonly Member[] {
  return isUnproven(member) || isInDoubt(topology, member) ? sourcesOf(topology) : [];
}

/** The reachable servers of this cluster that report a primary's WAL position. */
function sourcesOf({ members }: Topology): readonly Member[] {
  return members.filter((one) =>
    one.said?.report.position !== undefined && one.absence === undefined && one.role !== "foreign"
  );
}

/** Whether an outdated replica receives WAL, and reports its position but not its timeline. */
function isUnproven({ role, said }: Member): boolean {
  const { receiving, timeline, receivedPosition } = said?.report ?? {};
  return role === "outdated" && receiving === true && timeline === undefined &&
    receivedPosition !== undefined;
}

/**
 * Whether a replica's WAL positions match those of the current primary, and of no other primary.
 * `undefined`: the reports do not decide it yet.
 */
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
  // Evidence from before this server became the primary is about the former primary.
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
 * Whether a primary's WAL position lies between the replica's previous position and its new one.
 * `undefined`: the primary has not reported in between, or its WAL may still be in transit.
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

/** Whether a replica has an older timeline than the primary, and is not presumed to follow it. */
export function isBehind(member: Member, epoch: number): boolean {
  return (member.timeline ?? epoch) < epoch && !isPresumed(member, epoch);
}

/**
 * The highest timeline that a server has reported. The last report alone is not enough, because a
 * WAL receiver shows an older timeline just after its restart.
 */
export function newestOf(
  { timeline }: Member,
  { role, timeline: told, generation, replayedTimeline, receivedPosition }: RoleReport,
): number | undefined {
  // The control file's timeline may be out of date. Without another timeline it is used only if the
  // report has a WAL position, by which a healthy replica can prove that it follows the primary.
  const replayed = receivedPosition === undefined ? undefined : replayedTimeline;
  const newest = role === "primary" ? generation : told ?? replayed;
  if (newest === undefined) return timeline;
  return Math.max(timeline ?? 0, newest, replayedTimeline ?? 0);
}
