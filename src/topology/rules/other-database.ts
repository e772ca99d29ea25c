/**
 * Bars an endpoint that leads to another database of the right cluster. A pure part of `topology.ts`.
 *
 * Each endpoint is compared with the *reference*: the endpoint that is the primary, or was last. So
 * the database may change at the primary's own address, but not by a promotion. A new client has
 * not seen earlier promotions, and starts with the endpoint that is declared as the primary.
 *
 * @module
 */

import type { RoleReport } from "../../model/role-report.ts";
import type { Member, Topology } from "../../model/topology.ts";
import {
  findMember,
  isInReadOnlyMode,
  isSameServer,
  reportOf,
  updateMember,
  withMembers,
} from "./members.ts";
import { decidersOf, isForeign } from "./system-identifier.ts";

type Identity = Pick<Member, "database"> & { readonly system?: string | undefined };

/**
 * Whether these are two databases of one cluster. The id and the name must both differ, because
 * reports are of different times: a renamed database keeps its id, and one that is created again
 * keeps its name.
 */
export function areTwoDatabases(one: Identity, other: Identity): boolean {
  if (!one.database || !other.database || one.system !== other.system) return false;
  return one.database.id !== other.database.id && one.database.name !== other.database.name;
}

/** Records the database that an endpoint has reported. `reported` is its member with that report. */
export function withDatabase(topology: Topology, reported: Member): Topology {
  const { id } = reported.endpoint;
  const { database } = reportOf(reported);
  if (!database) return topology;
  if (isFirstReference(topology, reported)) {
    const noted = updateMember(topology, id, (m) => ({ ...m, database }));
    return { ...noted, databaseReference: id };
  }
  const isOther = isOfOtherDatabase(topology, { ...reported, database });
  return updateMember(topology, id, (m) => marked({ ...m, database }, isOther));
}

/** Whether this is the first report of the declared primary, unless that was added beside a running one. */
function isFirstReference({ members, lastPrimary }: Topology, member: Member): boolean {
  if (member.database || !mayBeReference(member)) return false;
  const { id } = member.endpoint;
  const placeOf = (one: string): number => members.findIndex((m) => m.endpoint.id === one);
  return decidersOf(members).every((m) => m.endpoint.id === id) &&
    (!lastPrimary || placeOf(id) < placeOf(lastPrimary.id));
}

function mayBeReference({ role, draining, endpoint }: Member): boolean {
  return role !== "foreign" && !draining && endpoint.access !== "readOnly";
}

/**
 * Makes the primary the reference, and compares all endpoints with it. One that loses its mark is
 * still `foreign`, until its report is applied again.
 */
export function compareDatabases(topology: Topology): Topology {
  const primary = topology.members.find((m) =>
    m.role === "primary" && m.database && mayBeReference(m) && !isOfOtherDatabase(topology, m)
  );
  const databaseReference = primary?.endpoint.id ?? topology.databaseReference;
  const next = databaseReference === topology.databaseReference
    ? topology
    : { ...topology, databaseReference };
  return withMembers(
    next,
    (m) => marked(m, isOfOtherDatabase(next, m) || (m.isOtherDatabase === true && !!m.absence)),
  );
}

/** Takes over another client's finding, unless this client can compare the databases itself. */
export function withStoredMark(topology: Topology, id: string): Topology {
  return updateMember(topology, id, (m) => {
    const candidate = marked(m, true);
    return isOfOtherDatabase(topology, candidate) ? candidate : m;
  });
}

function marked(member: Member, isOther: boolean): Member {
  if (!isOther) return member.isOtherDatabase ? { ...member, isOtherDatabase: undefined } : member;
  if (member.isOtherDatabase && member.role === "foreign") return member;
  return { ...member, role: "foreign", isOtherDatabase: true, rightSince: undefined };
}

function referenceOf(topology: Topology): Member | undefined {
  return findMember(topology, topology.databaseReference ?? "");
}

/** Whether the member has to be barred for its database. Without a comparison it keeps its mark. */
export function isOfOtherDatabase(topology: Topology, member: Member): boolean {
  if (member.endpoint.id === topology.databaseReference) return false;
  const isMarked = member.isOtherDatabase === true;
  if (!member.database || member.draining) return isMarked;
  if (isForeign(topology, member)) return false;
  const reference = referenceOf(topology);
  if (!reference || reference.draining) return isMarked && !succeedsRemoved(topology, member);
  if (reference.system !== member.system) return isMarked;
  return areTwoDatabases(reference, member) && !mayReplace(topology, member, reference);
}

/** Whether an operator has moved the client to the member's database by removing endpoints. */
function succeedsRemoved(topology: Topology, member: Member): boolean {
  const { members, databaseReference, lastPrimary } = topology;
  if (!members.some(mayBeReference)) return true;
  const report = reportOf(member);
  return databaseReference !== undefined && report.role === "primary" &&
    (isSameServer(report, lastPrimary?.report) || !wasStandby(member));
}

/** Whether a primary may get the role although it has another database than the reference. */
function mayReplace(topology: Topology, member: Member, reference: Member): boolean {
  const [report, referenceReport] = [reportOf(member), reportOf(reference)];
  if (report.role !== "primary" || member.endpoint.access === "readOnly") return false;
  if (isSameServer(report, referenceReport)) return isCommanded(topology, member);
  if (wasStandby(member)) return false;
  // Without system identifiers it may be another cluster, to which other rules apply.
  if (member.system === undefined) return true;
  // A server on its first timeline was never promoted: the list has a replica in the first place.
  if (referenceReport.role === "replica") return report.generation === 1;
  return isCutoverToCopy(referenceReport, report);
}

function isCutoverToCopy(from: RoleReport, to: RoleReport): boolean {
  return isInReadOnlyMode(from) && !isInReadOnlyMode(to);
}

function isCommanded({ assignment, decision }: Topology, { endpoint: { id } }: Member): boolean {
  if (assignment) return assignment.to === id;
  return decision?.id === id && decision.reason === "commanded";
}

function wasStandby(member: Member): boolean {
  return member.claim?.wasReplica === true || reportOf(member).hasStreamed === true;
}

/** Whether the member is another database on the reference's own server, to which an operator may move the calls. */
export function isBesideReference(topology: Topology, member: Member): boolean {
  return member.isOtherDatabase === true &&
    isSameServer(reportOf(member), referenceOf(topology)?.said?.report);
}

/** What is wrong with an endpoint of another database, as a clause; `undefined`: it is none. */
export function whyOtherDatabase(topology: Topology, member: Member): string | undefined {
  if (!member.isOtherDatabase) return undefined;
  const reference = referenceOf(topology);
  if (!member.database || !reference?.database) {
    return "its address leads to another database of the cluster than the primary's address";
  }
  return `its address leads to the database "${member.database.name}", ` +
    `and that of "${reference.endpoint.id}" to "${reference.database.name}"`;
}
