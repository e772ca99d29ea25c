/**
 * Which database a server belongs to (PostgreSQL: the system identifier). A pure part of `topology.ts`.
 *
 * @module
 */

import type { Role } from "../../model/endpoint.ts";
import type { Member, Topology } from "../../model/topology.ts";

/** Whether an endpoint is known to belong to another database than the rest. */
export function isForeign(
  { system }: { readonly system?: string | undefined },
  member: Pick<Member, "system">,
): boolean {
  return system !== undefined && member.system !== undefined && member.system !== system;
}

/**
 * Records which database an endpoint belongs to, and marks those of another one than the rest as
 * `foreign`.
 */
export function withSystem(
  topology: Topology,
  id: string,
  told: string | undefined,
  role: Role,
): Topology {
  if (told === undefined) return topology;
  const noted = topology.members.map((m) => {
    return m.endpoint.id === id && m.system !== told ? { ...m, system: told } : m;
  });
  const system = topology.system ?? established(noted, id, told, role);
  const members = noted.map((m): Member => {
    const isBarred = isForeign({ system }, m) && m.role !== "foreign";
    return isBarred ? { ...m, role: "foreign", rightSince: undefined } : m;
  });
  const isSame = system === topology.system &&
    members.every((m, i) => m === topology.members[i]);
  if (isSame) return topology;
  return { ...topology, members, ...(system === undefined ? {} : { system }) };
}

/**
 * The system identifier that counts as the cluster's. It is the first primary's, if that was
 * declared as the primary or none was: a wrong address for a replica may well lead to another
 * cluster's primary. Else it is one that two endpoints report, and no other two.
 */
function established(
  members: readonly Member[],
  id: string,
  told: string,
  role: Role,
): string | undefined {
  const declared = members.filter(({ endpoint }) => endpoint.role === "primary");
  const isDeclared = declared.length === 0 || declared.some(({ endpoint }) => endpoint.id === id);
  if (role === "primary" && isDeclared) return told;
  const votes = (system: string | undefined): number =>
    members.filter((m) => m.system === system).length;
  const isMost = members.every((m) =>
    m.system === told || m.system === undefined || votes(m.system) < votes(told)
  );
  return votes(told) >= 2 && isMost ? told : undefined;
}

/**
 * Forgets the database when its last server is removed: the endpoints that are left may be another
 * one.
 */
export function withoutDatabase(topology: Topology): Topology {
  const { system, members } = topology;
  const isGone = system !== undefined && members.length > 0 &&
    members.every((m) => isForeign(topology, m));
  return isGone ? { epoch: 0, members } : topology;
}
