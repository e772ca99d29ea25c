/**
 * Notes when a primary is replaced, so that calls which still run on it are not taken for successes: the new primary may
 * lack what the old one commits. Either its endpoint loses the role, or the endpoint's address (a balancer, a DNS name)
 * leads to another server while open connections stay with the old one.
 *
 * @module
 */

import { findMember } from "./rules/members.ts";
import { isBarred } from "../model/role-event.ts";
import type { RoleReport } from "../model/role-report.ts";
import type { Member, Topology } from "../model/topology.ts";
import { isReached } from "../pool/reached.ts";
import type { TopologyClient } from "./state.ts";

/** Applies a change of the topology. `isAssigned`: an operator or a failover made it. */
export function noteReplacedPrimaries(
  client: TopologyClient,
  before: Topology,
  isAssigned: boolean,
): void {
  const { members } = client.topology;
  const present = members.map(reportAsPrimary).find((report) => report !== undefined);
  for (const member of members) {
    const endpoint = client.endpoints.get(member.endpoint.id);
    const was = findMember(before, member.endpoint.id);
    if (endpoint === undefined || was === undefined) continue;
    const last = endpoint.lastAsPrimary;
    const report = reportAsPrimary(member);
    const losesRole = isBarred(member.role) && !isBarred(was.role);
    if (losesRole || isOtherHistory(last?.report, report ?? present)) {
      const learnedAt = client.runtime.clock.now();
      // A further address of the primary may lead to the new one already.
      const isWhole = losesRole && member.endpoint.access === "readWrite";
      const isPlanned = losesRole && isSwitchover(was, isAssigned);
      endpoint.lastAsPrimary = undefined;
      endpoint.replacement = {
        learnedAt,
        oldServer: last?.report.server,
        newServer: (losesRole ? present : member.said?.report)?.server,
        boundBy: isWhole ? learnedAt : last?.at ?? -Infinity,
        isWhole,
        isPlanned,
        hadStopped: isPlanned || (was.absence !== undefined && !isReached(endpoint)),
      };
      if (was.role === "primary" && !losesRole) endpoint.pool.clear("role changed");
    } else if (report && last === undefined && report.server === endpoint.replacement?.oldServer) {
      // The old primary is the primary again.
      endpoint.replacement = undefined;
    }
    if (report !== undefined) {
      endpoint.lastAsPrimary = { report, at: member.absence?.at ?? member.said?.at ?? 0 };
    }
  }
}

function reportAsPrimary({ role, said }: Member): RoleReport | undefined {
  return role === "primary" && said?.report.role === "primary" ? said.report : undefined;
}

/**
 * Whether one primary may lack the commits of the other. Another `server` alone does not show that: a restart keeps all
 * commits, and the nodes of a distributed database share them.
 */
function isOtherHistory(one: RoleReport | undefined, other: RoleReport | undefined): boolean {
  return (["generation", "system"] as const).some((key) =>
    one?.[key] !== undefined && other?.[key] !== undefined && one[key] !== other[key]
  );
}

/** Whether the server gave up its role while it answered. */
function isSwitchover({ absence, role, said }: Member, isAssigned: boolean): boolean {
  return absence === undefined &&
    (isAssigned || role === "replica" || said?.report.refusesWrites === true);
}
