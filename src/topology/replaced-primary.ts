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
import type { TopologyClient, TopologyEndpoint } from "./state.ts";

/**
 * Records the primaries that a change of the topology has replaced. `isAssigned`: an operator or a
 * failover made the change.
 */
export function noteReplacedPrimaries(
  client: TopologyClient,
  before: Topology,
  isAssigned: boolean,
): void {
  const { members } = client.topology;
  const present = members.map(reportAsPrimary).find((report) => report !== undefined);
  for (const member of members) {
    const endpoint = client.endpoints.get(member.endpoint.id);
    const previous = findMember(before, member.endpoint.id);
    if (!endpoint || !previous) continue;
    const last = endpoint.lastAsPrimary;
    const report = reportAsPrimary(member);
    if (hasLostRole(previous, member) || isOtherHistory(last?.report, report ?? present)) {
      recordReplacement(client, endpoint, { previous, member, present }, isAssigned);
    } else if (report && !last && report.server === endpoint.replacement?.oldServer) {
      // The old primary is the primary again.
      endpoint.replacement = undefined;
    }
    if (report) {
      endpoint.lastAsPrimary = { report, at: member.absence?.at ?? member.said?.at ?? -Infinity };
    }
  }
}

/** One member before and after a change of the topology. */
interface MemberChange {
  readonly previous: Member;
  readonly member: Member;
  /** The report of the server that is the primary after the change. */
  readonly present: RoleReport | undefined;
}

/** Records that the endpoint's open connections may lead to a primary that has been replaced. */
function recordReplacement(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  { previous, member, present }: MemberChange,
  isAssigned: boolean,
): void {
  const learnedAt = client.runtime.clock.now();
  const last = endpoint.lastAsPrimary;
  const losesRole = hasLostRole(previous, member);
  // A `readOnly` or `writeOnly` address of the old primary may lead to the new primary already.
  const isWhole = losesRole && member.endpoint.access === "readWrite";
  const isPlanned = losesRole && isSwitchover(previous, isAssigned);
  endpoint.lastAsPrimary = undefined;
  endpoint.replacement = {
    learnedAt,
    oldServer: last?.report.server,
    newServer: (losesRole ? present : member.said?.report)?.server,
    boundBy: isWhole ? learnedAt : last?.at ?? -Infinity,
    isWhole,
    isPlanned,
    hadStopped: isPlanned || (previous.absence !== undefined && !isReached(endpoint)),
  };
  if (previous.role === "primary" && !losesRole) endpoint.pool.clear("role changed");
}

function hasLostRole(previous: Member, member: Member): boolean {
  return isBarred(member.role) && !isBarred(previous.role);
}

function reportAsPrimary({ role, said: lastReport }: Member): RoleReport | undefined {
  return role === "primary" && lastReport?.report.role === "primary"
    ? lastReport.report
    : undefined;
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
function isSwitchover({ absence, role, said: lastReport }: Member, isAssigned: boolean): boolean {
  return !absence &&
    (isAssigned || role === "replica" || lastReport?.report.refusesWrites === true);
}
