/**
 * Which database a server belongs to (PostgreSQL: the system identifier). A pure part of `topology.ts`.
 *
 * @module
 */

import type { Role } from "../../model/endpoint.ts";
import type { Member, Topology } from "../../model/topology.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { reportOf } from "./members.ts";

/** Whether an endpoint is known to belong to another database than the rest. */
export function isForeign(
  { system }: { readonly system?: string | undefined },
  member: { readonly system?: string | undefined },
): boolean {
  return system !== undefined && member.system !== undefined && member.system !== system;
}

/**
 * Records which database an endpoint belongs to, and marks those of another one than the rest as
 * `foreign`.
 */
export function withSystem(topology: Topology, id: string, report: RoleReport): Topology {
  const { system: reportedSystem, role } = report;
  if (reportedSystem === undefined) return topology;
  const noted = topology.members.map((m): Member => {
    if (m.endpoint.id !== id || m.system === reportedSystem) return m;
    return { ...m, ...(m.system === undefined ? {} : NO_PAST), system: reportedSystem };
  });
  const system = topology.system ?? establishedSystem(noted, id, reportedSystem, role);
  const members = noted.map((m): Member => {
    const isBarred = isForeign({ system }, m) && m.role !== "foreign";
    return isBarred ? { ...m, role: "foreign", rightSince: undefined } : m;
  });
  const isSame = system === topology.system &&
    members.every((m, i) => m === topology.members[i]);
  if (isSame) return topology;
  // If the primary so far belongs to another cluster, its timeline is no longer the epoch.
  const isMistaken = isForeign({ system }, topology.decision ?? {});
  return {
    ...topology,
    ...(isMistaken ? { epoch: 0, generations: false, decision: undefined } : {}),
    ...(system === undefined ? {} : { system }),
    members,
  };
}

/** Timelines and transactions of one database say nothing about another. */
const NO_PAST = {
  generation: undefined,
  timeline: undefined,
  said: undefined,
  claim: undefined,
  trend: undefined,
} as const;

/**
 * The system identifier that counts as the cluster's. It is that of the first primary that is among
 * `decidersOf`, or that was seen as a replica before. Without such a primary, it is one that at
 * least two endpoints report, and more endpoints than report any other.
 */
function establishedSystem(
  members: readonly Member[],
  id: string,
  reportedSystem: string,
  role: Role,
): string | undefined {
  const isTrusted = decidersOf(members).some(({ endpoint }) => endpoint.id === id) ||
    members.some((m) => m.endpoint.id === id && m.said?.report.role === "replica");
  if (role === "primary" && isTrusted) return reportedSystem;
  const votes = (system: string | undefined): number =>
    members.filter((m) => m.system === system).length;
  const hasMostVotes = members.every((m) =>
    m.system === reportedSystem || m.system === undefined || votes(m.system) < votes(reportedSystem)
  );
  return votes(reportedSystem) >= 2 && hasMostVotes ? reportedSystem : undefined;
}

/**
 * The endpoints whose system identifier counts as the cluster's: those declared as the primary,
 * else those without a declared role, else all. A replica's address may lead to a logical
 * subscriber, or by mistake to another cluster.
 */
export function decidersOf(members: readonly Member[]): readonly Member[] {
  const declaredAs = (role: Role | undefined): readonly Member[] =>
    members.filter(({ endpoint }) => endpoint.role === role);
  return [declaredAs("primary"), declaredAs(undefined)].find(({ length }) => length > 0) ?? members;
}

/**
 * How long a primary on an endpoint declared as a replica waits for the other endpoints to report
 * their system identifier (our choice). An endpoint that refuses logins never reports it.
 */
const DECIDERS_MS = 3_000;

/**
 * Whether a server that reports that it is a primary may get writes. On an endpoint declared as a
 * replica it must belong to the database of the others: a logical subscriber is a primary too.
 */
export function mayTakeWrites({ members, decision }: Topology, member: Member): boolean {
  const { endpoint, system, said: lastReport, claim, trend, appointed } = member;
  if (member.isOtherDatabase) return false;
  const others = members.filter((m) => m.endpoint.role !== "replica");
  if (endpoint.role !== "replica" || system === undefined || others.length === 0) return true;
  if (appointed === true || decision?.id === endpoint.id) return true;
  const known = [decision, ...others].flatMap((one) => one?.system ?? []);
  if (known.length > 0) return known.includes(system);
  // No other endpoint has answered. A server on its first timeline never was a standby.
  if (lastReport?.report.generation === 1) return false;
  // Another client has seen the server as the primary, or this client has seen it as a replica.
  if (member.role === "primary" || claim?.wasReplica === true) return true;
  return others.every(({ absence }) => absence !== undefined) ||
    (lastReport?.at ?? -Infinity) - (trend?.steadySince ?? -Infinity) >= DECIDERS_MS;
}

/** Why a server that runs as a primary gets no writes, if its database is the reason. */
export function whyPassedOver(topology: Topology, member: Member): string | undefined {
  if (reportOf(member).role !== "primary" || member.absence) return undefined;
  if (isForeign(topology, member)) return "it belongs to another cluster";
  if (member.isOtherDatabase) return "its address leads to another database of the cluster";
  if (member.role === "primary" || mayTakeWrites(topology, member)) return undefined;
  return "another endpoint is listed first or as the primary, and nothing shows that both are of the same cluster";
}

/**
 * The endpoints that may by now have this member's system identifier too. An upgrade changes the
 * identifier on one server after the other, and these endpoints have not answered since this member
 * changed.
 */
export function mayHaveMoved({ members }: Topology, { role, trend }: Member): readonly string[] {
  if (role !== "primary" && role !== "foreign") return [];
  const wanted = role === "primary" ? "foreign" : "primary";
  return members.filter((m) =>
    m.role === wanted && !m.absence &&
    (m.said?.at ?? Infinity) < (trend?.steadySince ?? -Infinity)
  ).map(({ endpoint }) => endpoint.id);
}

/**
 * Adopts another system identifier if the client has never had a primary, and all endpoints that
 * answer are replicas with that identifier.
 */
export function withReplicasOnly(topology: Topology): Topology {
  const answering = topology.members.filter(({ absence }) => !absence);
  const system = answering[0]?.system;
  const isMoved = !topology.lastPrimary && system !== undefined &&
    answering.every((m) =>
      m.role === "foreign" && m.system === system && m.said?.report.role === "replica" && !m.bar &&
      !m.isOtherDatabase
    );
  if (!isMoved) return topology;
  const members = topology.members.map((m): Member => {
    if (m.system === undefined) return m;
    return { ...m, role: m.system === system ? "replica" : "foreign" };
  });
  return { epoch: 0, system, members };
}

/**
 * Forgets the cluster's system identifier and timeline when its last server is removed, so that the
 * remaining endpoints, which belong to another cluster, can be used.
 */
export function withoutDatabase(topology: Topology): Topology {
  const { system, members } = topology;
  const isGone = system !== undefined && members.length > 0 &&
    members.every((m) => isForeign(topology, m));
  return isGone ? { epoch: 0, members } : topology;
}
