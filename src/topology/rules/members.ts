/**
 * Finds and replaces single members of a topology.
 *
 * @module
 */

import type { RoleReport } from "../../model/role-report.ts";
import type { Member, Topology } from "../../model/topology.ts";

/** Whether only one of two endpoints can be the primary. */
export function areRivals(one: Member, other: Member): boolean {
  return one.endpoint.id !== other.endpoint.id &&
    one.endpoint.access === "readWrite" && other.endpoint.access === "readWrite";
}

/** Whether two reports come from one running server, reached by two addresses or as two users. */
export function isSameServer(one: RoleReport | undefined, other: RoleReport | undefined): boolean {
  return one?.server !== undefined && one.server === other?.server && one.system === other.system;
}

/** Whether a primary is in read-only mode for this client: by a setting of the server, the database or the role. */
export function isInReadOnlyMode(report: RoleReport | undefined): boolean {
  return report?.refusesWrites === true || report?.isReadOnly === true;
}

/** The endpoints that can be the primary: `readOnly` ones only if there are no others. */
export function writersOf({ members }: Topology): readonly Member[] {
  const staying = members.filter(({ draining }) => !draining);
  const writers = staying.filter(({ endpoint }) => endpoint.access !== "readOnly");
  return writers.length > 0 ? writers : staying;
}

/**
 * The primary, and the other servers of its cluster that answer as primaries. Empty while the
 * primary itself does not answer.
 */
export function runningPrimaries({ members }: Topology): readonly Member[] {
  const all = members.filter(({ role, claim, absence, draining, endpoint }) =>
    (role === "primary" || role === "outdated") && claim !== undefined && !absence &&
    !draining && endpoint.access === "readWrite"
  );
  const primary = all.find(({ role }) => role === "primary");
  // Of several addresses of one server, only one counts.
  return primary === undefined
    ? []
    : all.filter((m) =>
      ([primary, ...all].find((one) => isSameServer(reportOf(one), reportOf(m))) ?? m) === m
    );
}

/** Whether the server is barred because another server was chosen over it as the primary. */
export function hasLost({ bar }: Member): boolean {
  return bar?.reason === "replaced" || bar?.reason === "copy";
}

/** The bar, unless the report shows that the server has been rebuilt, or promoted again. */
export function validBar(bar: Member["bar"], report: RoleReport): Member["bar"] {
  if (!bar || (bar.system ?? report.system) !== report.system) return undefined;
  const { generation = Infinity, forkedAt = bar.forkedAt } = report;
  const isSame = generation <= bar.generation && forkedAt === (bar.forkedAt ?? forkedAt);
  return isSame || bar.reason === "foreign" ? bar : undefined;
}

/**
 * The endpoint's last report (`Member.said`). Before the first one, this is a replica's report
 * without any facts, so its `role` does not prove that the server is a replica.
 */
export function reportOf({ said: lastReport }: Member): RoleReport {
  return lastReport?.report ?? { role: "replica" };
}

export function transactionsOf({ said: lastReport }: Member): number {
  return lastReport?.report.transactions ?? 0;
}

/** The member as a replica that never was a primary: its address leads to other servers too. */
export function asPlainReplica(member: Member): Member {
  return { ...member, role: "replica", generation: undefined, claim: undefined };
}

export function findMember(topology: Topology, id: string): Member | undefined {
  return topology.members.find((m) => m.endpoint.id === id);
}

export function updateMember(
  topology: Topology,
  id: string,
  change: (member: Member) => Member,
): Topology {
  return withMembers(topology, (m) => {
    if (m.endpoint.id !== id) return m;
    const next = change(m);
    return isSame(m, next) ? m : next;
  });
}

/** Puts the member in the place of the one with its id. */
export function replaceMember(topology: Topology, next: Member): Topology {
  return updateMember(topology, next.endpoint.id, () => next);
}

/** Maps all members. Returns the same topology if each of them stays the same. */
export function withMembers(topology: Topology, change: (member: Member) => Member): Topology {
  const members = topology.members.map(change);
  return members.every((m, i) => m === topology.members[i]) ? topology : { ...topology, members };
}

export function isSame(one: Member, other: Member): boolean {
  return PLAIN_FIELDS.every((key) => one[key] === other[key]) &&
    NESTED_FIELDS.every((key) => isAlike(one[key], other[key]));
}

const PLAIN_FIELDS = [
  "role",
  "generation",
  "confirmedAt",
  "draining",
  "system",
  "isOtherDatabase",
  "timeline",
  "rightSince",
  "appointed",
] as const;
const NESTED_FIELDS = ["said", "claim", "absence", "trend", "database"] as const;

/** Whether two records have the same content. */
export function isAlike(one: object | undefined, other: object | undefined): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}

/** The first member that has the role of the primary. */
export function primaryOf({ members }: Topology): Member | undefined {
  return members.find(({ role }) => role === "primary");
}
