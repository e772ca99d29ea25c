/**
 * The timeline of a replica that may not report it. Without `pg_read_all_stats` a role only learns the one of the control
 * file, which stays the former primary's until the replica's next restartpoint, minutes after a failover.
 *
 * Such a replica counts as following the primary once it was seen at the very byte at which the primary was seen, with
 * a commit that was made in the primary's time. One that is stuck on an abandoned timeline has no such commit. One that
 * follows a second primary may have, so nothing is concluded while a second one is known to answer.
 *
 * @module
 */

import type { TopologyClient } from "./state.ts";

/** Raises the timeline of each replica that is found to follow the primary. */
export function learnTimelines(
  { replicationPositions, endpoints, topology }: TopologyClient,
): void {
  const { primary } = replicationPositions.history;
  if (!primary) return;
  const { system, timeline, position, timelineSince = Infinity } = primary;
  const hasRival = topology.members.some((member) =>
    member.role === "outdated" && member.said?.report.role === "primary" &&
    !member.absence
  );
  if (hasRival) return;
  for (const { positions } of endpoints.values()) {
    for (const place of positions.values()) {
      const follows = place.timeline < timeline && place.system === system &&
        place.position === position && (place.lastCommitAt ?? -Infinity) >= timelineSince;
      if (follows) positions.set(place.server, { ...place, timeline });
    }
  }
}
