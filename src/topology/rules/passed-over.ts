/**
 * Servers that run as primaries, but lack writes of the primary: an old primary, a promoted copy, another cluster. The
 * absence of the primary is usually a restart, so no time without it gives them the role. They get it only
 *
 * - by an operator's command,
 * - when the replicas follow them,
 * - by a cutover (`choose-primary.ts`), or
 * - when the primary's endpoint is removed.
 *
 * A pure part of `topology.ts`.
 *
 * @module
 */

import {
  generationOf,
  type LastPrimary,
  type Member,
  type Topology,
} from "../../model/topology.ts";
import { findMember, reportOf, transactionsOf, withMembers } from "./members.ts";
import { HEADER_BYTES, RECENT_MS } from "./primary-contest.ts";

/** For so long a primary's report shows that it has taken no write: three health checks by default. */
const IDLE_REPORT_MS = 30_000;

/** The primary by the last decision, unless that is the member itself, or its endpoint is removed. */
function primaryBeside(topology: Topology, member: Member): Member | undefined {
  const primary = findMember(topology, topology.decision?.id ?? "");
  return primary?.endpoint.id === member.endpoint.id || primary?.draining ? undefined : primary;
}

/** Its last report in that role. Before a distant store has answered, a client may have met another primary. */
function lastReportOf({ lastPrimary }: Topology, primary: Member): LastPrimary | undefined {
  return lastPrimary?.id === primary.endpoint.id ? lastPrimary : undefined;
}

/** Whether the server must not get the role by itself, because it lacks writes of the primary. */
export function lacksWrites(topology: Topology, member: Member): boolean {
  const primary = primaryBeside(topology, member);
  if (!primary) return false;
  // A connector that does not report replication cannot show whom the former primary follows now.
  const { role, receiving } = primary.said?.report ?? {};
  if (role === "replica" && receiving === undefined) return false;
  switch (member.bar?.reason) {
    case "copy":
      return hasMissedWrites(topology, member) || !isKnownToBeComplete(topology, member, primary);
    case "abandoned":
      return !isUnwritten(topology.decision, primary);
    case "replaced":
    case "foreign":
      return true;
    case undefined:
      return isOldPrimary(topology, member, primary);
  }
}

/** Whether this client has seen the primary take a write since the copy was promoted. */
export function hasMissedWrites(topology: Topology, copy: Member): boolean {
  const { bar, claim } = copy;
  const primary = primaryBeside(topology, copy);
  if (bar?.reason !== "copy" || !primary) return false;
  if ((primary.load.committedAt ?? -Infinity) >= Math.min(bar.at, claim?.since ?? Infinity)) {
    return true;
  }
  const last = lastReportOf(topology, primary)?.report;
  if (!last || !claim || (last.position ?? NaN) - (claim.forkedAt ?? NaN) <= HEADER_BYTES) {
    return false;
  }
  // A copy's own writes use transaction ids too, and would hide as many of the primary's.
  return last.transactions !== claim.transactions || reportOf(copy).hasWritten === true;
}

/** Whether this client has had the primary's report shortly before it went away, and no other client saw a write. */
function isKnownToBeComplete(topology: Topology, copy: Member, primary: Member): boolean {
  const { vacantSince, seenByOthers } = topology;
  const lastPrimary = lastReportOf(topology, primary);
  if (!lastPrimary || !copy.claim || seenByOthers?.lackingWrites?.includes(copy.endpoint.id)) {
    return false;
  }
  const lostAt = vacantSince ?? primary.absence?.since ?? primary.said?.at ?? Infinity;
  return lastPrimary.at >= Math.max(lostAt - IDLE_REPORT_MS, copy.claim.since - RECENT_MS);
}

/**
 * Whether a server without a bar is of a timeline that the primary has left. If both ran, and nothing decided between
 * them, the operator may have stopped the wrong one: then only this client's own writes speak against it.
 */
function isOldPrimary(topology: Topology, { role, claim }: Member, primary: Member): boolean {
  if (role === "foreign" || !claim || claim.generation >= generationOf(topology)) return false;
  const ranBeside = (lastReportOf(topology, primary)?.at ?? -Infinity) >= claim.since - RECENT_MS;
  return !ranBeside || primary.load.committedAt !== undefined;
}

/** Whether the primary is known to have taken no write since it got the role. */
export function isUnwritten(decision: Topology["decision"], primary: Member): boolean {
  return decision?.id === primary.endpoint.id &&
    decision.baseline?.transactions === transactionsOf(primary) &&
    (primary.load.committedAt ?? -Infinity) < decision.at;
}

/** Whether most of the replicas that answer have left the primary for this server. */
export function isFollowedByReplicas(topology: Topology, member: Member): boolean {
  const replicas = topology.members.filter(({ said: lastReport, absence }) =>
    lastReport?.report.role === "replica" && !absence
  );
  const moved = replicas.filter((replica) => hasMovedTo(replica, member));
  return Math.min(moved.length, reportOf(member).followers ?? 0) > replicas.length / 2;
}

function hasMovedTo(replica: Member, source: Member): boolean {
  const { generation } = reportOf(source);
  const { receiving, timeline = generation } = reportOf(replica);
  if (receiving !== true || replica.system !== source.system) return false;
  // Another cluster's own replicas have always followed it.
  if (source.role === "foreign") return !replica.bar;
  // A replica that nobody has repointed reconnects to a former primary. There only the successor counts (`sole-primary.ts`).
  return source.bar?.reason === "copy" && timeline === generation;
}

/** Whether an operator has chosen the server since the last decision. */
export function isChosen({ assignment, decision }: Topology, member: Member): boolean {
  return assignment?.to === member.endpoint.id && assignment.at > (decision?.at ?? Infinity);
}

/**
 * Whether a command can give the server the role as it is. An address that is declared as a replica and leads to another
 * cluster is a mistake, or a logical subscriber.
 */
export function canBeChosen(member: Member): boolean {
  const { role, endpoint, absence, draining, isOtherDatabase } = member;
  if (reportOf(member).role !== "primary" || absence || draining || isOtherDatabase) return false;
  return endpoint.access === "readWrite" &&
    (role !== "foreign" || endpoint.role !== "replica" || endpoint.isListed === true);
}

/** Bars the servers of another cluster beside which the primary has answered. */
export function withForeignBars(topology: Topology, now: number): Topology {
  return withMembers(topology, (m) => {
    if (m.role !== "foreign" || m.isOtherDatabase || m.bar?.reason === "foreign") return m;
    const primary = primaryBeside(topology, m);
    if (primary?.role !== "primary") return m;
    const answeredAt = Math.max(primary.said?.at ?? -Infinity, primary.load.busyUntil ?? -Infinity);
    return answeredAt >= (m.trend?.steadySince ?? Infinity) - RECENT_MS
      ? { ...m, bar: { reason: "foreign", system: m.system, generation: 0, at: now } }
      : m;
  });
}
