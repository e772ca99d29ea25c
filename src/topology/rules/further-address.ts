/**
 * A *further address* is an endpoint that reaches a primary without being the endpoint for writes:
 * a `readOnly` endpoint, a load balancer for the replicas, or a second address of the same server.
 * A pure part of `topology.ts`.
 *
 * The next connection to such an address may lead to a replica. So the endpoint keeps the role
 * `replica`, serves the reads that a replica may serve, and is ignored when the primary is chosen.
 *
 * @module
 */

import type { RoleReport } from "../../model/role-report.ts";
import { generationOf, type Member, type Topology } from "../../model/topology.ts";
import { areRivals, asPlainReplica, isSameServer, reportOf } from "./members.ts";

/** Whether an endpoint that reports a primary is only a further address of it. */
export function isFurtherAddress(topology: Topology, member: Member, report: RoleReport): boolean {
  const { id, access, role: declared } = member.endpoint;
  const isBalanced = member.trend?.isBalanced === true;
  const writers = topology.members.filter(({ endpoint, draining }) =>
    endpoint.id !== id && endpoint.access !== "readOnly" && !draining
  );
  if (access === "readOnly") return isBalanced || !readsForPrimary(topology, writers, report);
  if (member.role === "primary") return false;
  const primaryAtOtherAddress = writers.find((m) =>
    m.role === "primary" && areRivals(m, member) && isSameServer(reportOf(m), report)
  );
  if (primaryAtOtherAddress) return !isBetterAddress(member, primaryAtOtherAddress);
  if (!isBalanced || declared === "primary") return false;
  // While a writer's address moves to a new primary, it may lead to a replica and back. It then
  // looks like a load balancer, but must still get the writes.
  return declared === "replica" ||
    (topology.lastPrimary?.id !== id && writers.some((m) => rankOf(m) === LEADS_TO.writer));
}

/** Whether a `readOnly` endpoint is the only way for reads to reach the primary. */
function readsForPrimary(
  topology: Topology,
  writers: readonly Member[],
  { generation = 0 }: RoleReport,
): boolean {
  if (writers.length === 0) return true;
  if (topology.generations && generation > topology.epoch) return false;
  return writers.some(({ endpoint }) => endpoint.access === "writeOnly") &&
    !writers.some(({ endpoint, role }) => endpoint.access === "readWrite" && role === "primary");
}

/**
 * Whether, of two addresses of the primary, `newcomer` is the better one for writes. An `outdated`
 * address wins a tie: it has just moved from the old primary to the new one, so it will follow the
 * next failover too.
 */
export function isBetterAddress(newcomer: Member, present: Member): boolean {
  const lead = rankOf(newcomer) - rankOf(present);
  return lead > 0 || (lead === 0 && newcomer.role === "outdated");
}

/** The kinds of address, from the least to the most suitable for writes. */
const LEADS_TO = { balancer: 0, replica: 1, writer: 2 } as const;

function rankOf({ endpoint: { role }, trend }: Member): number {
  if (trend?.isBalanced === true && role !== "primary") return LEADS_TO.balancer;
  return role === "replica" ? LEADS_TO.replica : LEADS_TO.writer;
}

/**
 * The member of a further address after its report. It becomes `outdated`, and gets no reads, if it
 * leads to an old primary or a restored backup.
 */
export function asFurtherAddress(topology: Topology, updated: Member, report: RoleReport): Member {
  const { generation } = report;
  const epoch = generationOf(topology);
  const { lastPrimary } = topology;
  const isCopy = lastPrimary !== undefined &&
    lastPrimary.writableAt > (updated.trend?.steadySince ?? Infinity) &&
    isWeakerPrimary(report, lastPrimary.report);
  const isOutdated = generation !== undefined &&
    (generation < epoch || (generation > epoch && isCopy));
  return isOutdated ? { ...updated, role: "outdated", claim: undefined } : asPlainReplica(updated);
}

/** Whether a server has fewer standbys than the other, or as many and fewer transactions. */
function isWeakerPrimary(
  { followers = 0, transactions = 0 }: RoleReport,
  other: RoleReport,
): boolean {
  const followersLead = followers - (other.followers ?? 0);
  return followersLead === 0 ? transactions < (other.transactions ?? 0) : followersLead < 0;
}
