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
  type LastRoleReport,
  type Member,
  type Topology,
} from "../../model/topology.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { isSameServer, reportOf } from "./members.ts";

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

/** What the reports show about the presumption that a replica follows the primary. */
type Verdict = "proven" | "refuted";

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
  const updated = withReplicaReport(member, report, now);
  const mayPresume = report.timeline === undefined && report.receivedPosition !== undefined &&
    (!member.said || isPresumed(member, epoch));
  if (!generations) {
    const presumption = mayPresume ? { epoch: undefined, since: now } : undefined;
    return { ...updated, role: "replica", presumption };
  }
  if ((report.replayedTimeline ?? -1) >= epoch) return asProven(updated, epoch);
  const role = roleUntilProven(member, report);
  if (role === "replica" && !isBehind(updated, epoch)) return { ...updated, role };
  if (mayPresume) {
    const verdict = judgePresumed(topology, member, report, now);
    if (verdict === "proven") return asProven(updated, epoch);
    if (verdict !== "refuted") return { ...updated, role, presumption: verdict };
  } else if (role === "outdated") return judgeOutdated(topology, member, report, now);
  return { ...updated, role: "outdated" };
}

/** The member with the new report in it, before its role is decided. */
function withReplicaReport(member: Member, report: RoleReport, now: number): Member {
  const isAtSamePosition = report.receivedPosition === reportOf(member).receivedPosition;
  return {
    ...member,
    timeline: newestOf(member, report),
    rightSince: undefined,
    presumption: undefined,
    stillSince: isAtSamePosition ? member.stillSince ?? now : now,
    confirmedAt: now,
    said: { report, at: now },
    claim: undefined,
    absence: undefined,
  };
}

/**
 * Records the proof that a replica follows the primary by raising the member's timeline to the
 * primary's, because later reports may still show the control file's old timeline.
 */
function asProven(member: Member, epoch: number): Member {
  const { timeline } = member;
  return { ...member, role: "replica", timeline: timeline ? Math.max(timeline, epoch) : timeline };
}

/**
 * An outdated member keeps that role until it proves that it follows the primary. The exception is
 * a member that only other clients have found outdated, and whose reports do not say whether it
 * receives WAL: it could never give that proof.
 */
function roleUntilProven(member: Member, report: RoleReport): "replica" | "outdated" {
  const isKnown = (member.said ?? member.generation ?? report.receiving) !== undefined;
  return member.role === "outdated" && isKnown ? "outdated" : "replica";
}

/** Applies an outdated replica's report, and takes the replica back once it follows the primary. */
function judgeOutdated(
  topology: Topology,
  member: Member,
  report: RoleReport,
  now: number,
): Member {
  const { epoch } = topology;
  const updated = withReplicaReport(member, report, now);
  if (report.receiving !== true) return updated;
  if (report.timeline !== undefined) {
    if (report.timeline < epoch) return updated;
    // A server that was never seen as a primary has no writes of its own, so it need not wait.
    if (member.generation === undefined) return asProven(updated, epoch);
  }
  // The comparison needs two positions of the replica, and this report has the first.
  if (isUnproven(updated) && !isUnproven(member)) return { ...updated, rightSince: now };
  const follows = report.timeline === undefined
    ? followsByPosition(topology, member, report, now)
    : true;
  if (follows === undefined) return { ...updated, rightSince: member.rightSince };
  if (!follows) return updated;
  const followingSince = member.rightSince ?? now;
  return now - followingSince >= SURE_AFTER_MS
    ? asProven(updated, epoch)
    : { ...updated, rightSince: followingSince };
}

/**
 * Tests the presumption that a replica follows the primary. If the reports neither prove nor refute
 * it, returns the presumption to keep until the next report.
 */
function judgePresumed(
  topology: Topology,
  member: Member,
  report: RoleReport,
  now: number,
): Verdict | AssumedLineage {
  const { epoch } = topology;
  const earlier = member.presumption?.epoch === epoch ? member.presumption : undefined;
  const since = earlier?.since ?? now;
  const primary = livingPrimary(topology);
  if (!topology.lastPrimary) return { epoch: undefined, since };
  if (primary?.said?.report.position === undefined) return { epoch, since };
  if (needsProof(topology, primary)) return "refuted";
  if (isCutOff(member, report, primary)) {
    // Missing replication counts against the replica only if the primary answered between the
    // replica's two reports. Otherwise the primary may be down.
    return hasReportedSince(primary, member) ? "refuted" : { epoch, since };
  }
  return judgePositions(member, { report, at: now }, primary, { ...earlier, epoch, since });
}

/** Nothing is presumed if a second primary may have replicas, or if this client saw the promotion. */
function needsProof(topology: Topology, primary: Member): boolean {
  return primary.claim?.wasReplica === true ||
    sourcesOf(topology).some((one) => reportOf(one).followers !== 0 && isOtherServer(one, primary));
}

/**
 * Whether the replica does not stream from the primary: it receives no WAL, or the primary has no
 * standby. A replica whose WAL receiver has just started or stopped gets another report.
 */
function isCutOff(replica: Member, report: RoleReport, primary: Member): boolean {
  const { receiving } = report;
  const previous = replica.said?.report ?? report;
  return receiving === previous.receiving &&
    (receiving === false || reportOf(primary).followers === 0);
}

/** Whether the primary has reported since the replica's previous report. */
function hasReportedSince(primary: Member, replica: Member): boolean {
  return (primary.said?.at ?? -Infinity) >= (replica.said?.at ?? -Infinity);
}

/** Tests a presumption by the replica's last two WAL positions and the primary's position. */
function judgePositions(
  replica: Member,
  { report, at: now }: LastRoleReport,
  primary: Member,
  presumption: AssumedLineage,
): Verdict | AssumedLineage {
  const { epoch, since } = presumption;
  const { position = 0 } = reportOf(primary);
  const { receivedPosition = 0 } = report;
  const previousPosition = (replica.said?.report ?? report).receivedPosition ?? 0;
  if (receivedPosition === position || keepsPace(replica, report, primary, now) === true) {
    return "proven";
  }
  const wasAhead = hasReportedSince(primary, replica) && previousPosition > position;
  if (wasAhead && now - since >= IN_TRANSIT_MS) return "refuted";
  if (receivedPosition > position) return { epoch, since };
  const behindSince = receivedPosition > previousPosition ? now : presumption.behindSince ?? now;
  return isMerelyLagging(report, reportOf(primary), now - behindSince)
    ? { epoch, since, behindSince }
    : "refuted";
}

/** Whether lag explains that a replica is behind, and has received nothing for `stalledMs`. */
function isMerelyLagging(
  { receivedPosition = 0, replicatedAt = -Infinity }: RoleReport,
  { position = 0, forkedAt = -1, reportedAt = NaN }: RoleReport,
  stalledMs: number,
): boolean {
  const lastCommitAgeMs = reportedAt - replicatedAt;
  // Two signs of another timeline: the replica has no WAL from after the promotion, or it has a
  // commit that is newer than the primary's report. Such a commit of this primary would lie beyond
  // the reported position, and the replica is behind that position.
  if (receivedPosition <= forkedAt || lastCommitAgeMs < 0) return false;
  if (position - receivedPosition > FAR_BYTES && lastCommitAgeMs > FAR_MS) return false;
  return stalledMs < IN_TRANSIT_MS || lastCommitAgeMs < STUCK_AFTER_MS;
}

function isPresumed({ presumption, said: lastReport }: Member, epoch: number): boolean {
  return lastReport?.report.role === "replica" && presumption !== undefined &&
    (presumption.epoch ?? epoch) === epoch;
}

/** Whether a replica is only presumed to follow the primary, and further reports must prove it. */
export function isInDoubt(topology: Topology, member: Member): boolean {
  return member.role !== "foreign" && !member.claim && member.presumption !== undefined &&
    (member.timeline ?? Infinity) < generationOf(topology);
}

/** The primary of the current timeline, unless it did not answer its last probe. */
export function livingPrimary({ members, epoch }: Topology): Member | undefined {
  return members.find(({ role, generation, absence }) =>
    role === "primary" && generation === epoch && !absence
  );
}

function isOtherServer(one: Member, primary: Member): boolean {
  return one !== primary && !isSameServer(reportOf(one), reportOf(primary));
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
    reportOf(one).position !== undefined && !one.absence && one.role !== "foreign"
  );
}

/** Whether an outdated replica receives WAL, and reports its position but not its timeline. */
function isUnproven({ role, said: lastReport }: Member): boolean {
  const { receiving, timeline, receivedPosition } = lastReport?.report ?? {};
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
  const sources = comparedWith(topology, member).filter((one) => reportOf(one).followers !== 0);
  const primary = sources.find(({ role, generation }) =>
    role === "primary" && generation === topology.epoch
  );
  // Evidence from before this server became the primary is about the former primary.
  if (!primary || (member.rightSince ?? now) < (primary.claim?.since ?? -Infinity)) {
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
  if (!last || !source || source.at < last.at) return undefined;
  if (before > position) return false;
  if (receivedPosition >= position) return true;
  return now - source.at < IN_TRANSIT_MS ? undefined : false;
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
  { role, timeline: receivedTimeline, generation, replayedTimeline, receivedPosition }: RoleReport,
): number | undefined {
  // The control file's timeline may be out of date. Without another timeline it is used only if the
  // report has a WAL position, by which a healthy replica can prove that it follows the primary.
  const replayed = receivedPosition === undefined ? undefined : replayedTimeline;
  const newest = role === "primary" ? generation : receivedTimeline ?? replayed;
  if (newest === undefined) return timeline;
  return Math.max(timeline ?? 0, newest, replayedTimeline ?? 0);
}
