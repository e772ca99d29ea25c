/**
 * Checks for load balancers: addresses that lead to several servers, and therefore have no fixed role.
 *
 * @module
 */

import { type InspectedServer, type Inspection, serversIn } from "../facts.ts";
import { type DoctorFinding, finding } from "../finding.ts";
import { count, list } from "../format.ts";
import { addressOf, type ClusterMembers } from "./members.ts";

/**
 * Matches the host names of Aurora's reader and custom endpoints, which balance load through DNS. Connecting would
 * reveal only one server, because the name resolves to a single IP address that changes every few seconds.
 */
const AURORA_READERS = /\.cluster-(?:ro|custom)-[^.]+\.[^.]+\.rds\.amazonaws\.com$/;

export function checkBalancers(
  inspections: readonly Inspection[],
  members: ClusterMembers,
): readonly DoctorFinding[] {
  const balancers = inspections.flatMap((inspection) => {
    const servers = describeBackends(serversIn(inspection));
    const { name: server } = inspection.urlHost;
    return servers === undefined ? [] : [finding("balancer", [server], { server, servers })];
  });
  return [...balancers, ...writesBalanced(members), ...forwarded(members)];
}

/** Describes the servers behind a load balancer ("the primary and 2 replicas"); `undefined` for other addresses. */
function describeBackends(servers: readonly InspectedServer[]): string | undefined {
  if (servers.some(({ urlHost }) => AURORA_READERS.test(urlHost.host))) {
    return "the cluster's readers";
  }
  const replicas = servers.filter(({ role }) => role.role === "replica").length;
  // An address with only primaries is meant for writes, and gets the finding `two-primaries` instead.
  if (servers.length < 2 || replicas === 0) return undefined;
  const primary = replicas < servers.length ? ["the primary"] : [];
  return list([...primary, count(replicas, "replica")]);
}

function writesBalanced(
  { primary, replicas, sameAs, unknown }: ClusterMembers,
): readonly DoctorFinding[] {
  if (primary?.behind === undefined || unknown > 0) return [];
  const server = addressOf(primary);
  const all = replicas.flatMap((replica) => [replica, ...sameAs.get(replica) ?? []]);
  if (!all.some(({ urlHost }) => urlHost === primary.urlHost)) return [];
  return [finding("writes-balanced", [server], { server })];
}

/**
 * Reports replicas that were reached through a proxy or a forwarded port. The address may be a load balancer that
 * currently has only one replica.
 */
function forwarded({ replicas, platform }: ClusterMembers): readonly DoctorFinding[] {
  if (platform?.kind === "hosted") return [];
  const servers = replicas.filter(({ behind, isForwarded }) => behind === undefined && isForwarded)
    .map(addressOf);
  return servers.length === 0 ? [] : [finding("forwarded", servers, { servers: list(servers) })];
}
