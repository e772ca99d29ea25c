/**
 * The lineage of a replica: which timeline its data has. A pure part of `topology.ts`.
 *
 * An old primary may have written rows that no other server has, and as a replica it serves them
 * (measured). The timeline shows it: such a server cannot follow onto a newer one.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import type { RoleReport } from "../../ports.ts";

/**
 * The stream of a diverged replica starts and stops. One that still receives after this time is
 * right.
 */
const FORMER_PRIMARY_SURE_MS = 1_000;

/** The role of an endpoint that reports that it is a replica. */
export function asReplica(
  { epoch, generations }: Topology,
  member: Member,
  said: RoleReport,
  now: number,
): Member {
  const heard: Member = {
    ...member,
    timeline: newestOf(member, said),
    rightSince: undefined,
    confirmedAt: now,
    said: { report: said, at: now },
    claim: undefined,
    absence: undefined,
  };
  if (generations !== true) return { ...heard, role: "replica" };
  if (member.role !== "outdated") {
    return { ...heard, role: isBehind(heard, epoch) ? "outdated" : "replica" };
  }
  // A replica that may not report its timeline stays out: it is not known what it serves.
  if ((said.replayedTimeline ?? -1) >= epoch) return { ...heard, role: "replica" };
  if (said.receiving !== true || (said.timeline ?? -1) < epoch) return heard;
  // A replica that never was a primary has written nothing of its own.
  if (member.generation === undefined) return { ...heard, role: "replica" };
  const rightSince = member.rightSince ?? now;
  return now - rightSince >= FORMER_PRIMARY_SURE_MS
    ? { ...heard, role: "replica" }
    : { ...heard, rightSince };
}

/** Whether a replica's data is known to be of an older timeline. */
export function isBehind({ timeline }: Pick<Member, "timeline">, epoch: number): boolean {
  return timeline !== undefined && timeline < epoch;
}

/**
 * The newest timeline seen on a server: a receiver that was just restarted shows an older one than
 * before.
 */
export function newestOf(
  { timeline }: Member,
  { role, timeline: told, generation, replayedTimeline }: RoleReport,
): number | undefined {
  const newest = role === "primary" ? generation : told;
  // The replayed timeline may not be the newest: alone it proves nothing.
  if (newest === undefined) return timeline;
  return Math.max(timeline ?? 0, newest, replayedTimeline ?? 0);
}
