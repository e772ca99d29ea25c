/**
 * Two endpoints that lead to one server, by another address or with another user's credentials.
 * Both report correctly that they are the primary. The first one keeps the role. When it is
 * removed, the other one gets it, and running statements continue.
 *
 * @module
 */

import type { RoleReport } from "../model/role-report.ts";
import { isBetterAddress } from "./rules/further-address.ts";
import { areRivals, isSameServer } from "./rules/members.ts";
import { areTwoDatabases } from "./rules/other-database.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";

/**
 * Whether to withhold the endpoint's report for now, because it comes, or may come, from the same
 * server as the present primary.
 */
export function mustWithhold(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  report: RoleReport,
): boolean {
  const before = endpoint.withheldClaim;
  endpoint.withheldClaim = undefined;
  const leader = otherPrimary(client, endpoint, report);
  if (!leader) return false;
  const since = before?.report.server === report.server && before
    ? before.since
    : client.runtime.clock.now();
  const { said: lastReport, absence } = leader.member;
  // Different server ids do not prove two servers: a restart since the primary's last report also
  // changes the id. So the primary has to report again, unless it has stopped answering.
  const awaitsPrimary = !absence && (lastReport?.at ?? -Infinity) < since;
  // A second endpoint of the same server is kept in reserve. If it has a role already or is the
  // better address, or if the primary does not answer, `rules/further-address.ts` decides instead.
  const isSpare = endpoint.member.role === "unknown" && !absence &&
    !isBetterAddress(endpoint.member, leader.member);
  const isWithheld = isSameServer(lastReport?.report, report) ? isSpare : awaitsPrimary;
  if (isWithheld) endpoint.withheldClaim = { report, since };
  return isWithheld;
}

/** The primary that has to report again to show whether it and this endpoint are one server. */
export function undecidedPrimary(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
): TopologyEndpoint | undefined {
  const withheld = endpoint.withheldClaim;
  if (!withheld) return undefined;
  const leader = otherPrimary(client, endpoint, withheld.report);
  return isSameServer(leader?.member.said?.report, withheld.report) ? undefined : leader;
}

/** The withheld reports for which the reason may no longer hold. */
export function withheldIn(
  client: TopologyClient,
): readonly (readonly [TopologyEndpoint, RoleReport])[] {
  return [...client.endpoints.values()].flatMap((endpoint) => {
    const withheld = endpoint.withheldClaim;
    if (!withheld) return [];
    const leader = otherPrimary(client, endpoint, withheld.report);
    const isSettled = !isSameServer(leader?.member.said?.report, withheld.report);
    return isSettled ? [[endpoint, withheld.report] as const] : [];
  });
}

/** The primary of the same database and generation, if that is another endpoint. */
function otherPrimary(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  report: RoleReport,
): TopologyEndpoint | undefined {
  const { role, server, system, generation } = report;
  if (role !== "primary" || server === undefined || generation === undefined) return undefined;
  return [...client.endpoints.values()].find(({ member }) => {
    const { said: lastReport, draining } = member;
    return member.role === "primary" && !draining && areRivals(member, endpoint.member) &&
      lastReport?.report.server !== undefined && lastReport.report.system === system &&
      lastReport.report.generation === generation && !areTwoDatabases(member, report);
  });
}
