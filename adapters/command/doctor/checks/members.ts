/**
 * Which server is the primary, and which are its replicas, by their own reports (docs/failover.md).
 *
 * @module
 */

import { type Platform, type Seen, type Server, serversIn } from "../facts.ts";

/** The servers of one database, each once. */
export interface Members {
  /** The primary that a holdfast would use. */
  readonly primary: Server | undefined;
  /** Those that say so as well, and lack what it has. */
  readonly stale: readonly Server[];
  readonly replicas: readonly Server[];
  /** Those of another database. */
  readonly foreign: readonly Server[];
  /** How many could not be asked: any of them may be what is missing here. */
  readonly unknown: number;
  /** By several addresses: the first is the one that leads to the server itself, if any does. */
  readonly sameAs: ReadonlyMap<Server, readonly Server[]>;
  readonly platform: Platform | undefined;
}

export function membersOf(seen: readonly Seen[]): Members {
  const all = seen.flatMap(serversIn);
  const groups = new Map<string, Server[]>();
  for (const [i, server] of all.entries()) {
    const { system = "", server: run = `?${i}` } = server.role;
    const key = `${system} ${run}`;
    groups.set(key, [...groups.get(key) ?? [], server]);
  }
  const sameAs = new Map(
    [...groups.values()].flatMap((group) => {
      const [first, ...others] = group.toSorted((a, b) => detours(a) - detours(b));
      return first === undefined ? [] : [[first, others] as const];
    }),
  );
  const servers = [...sameAs.keys()];
  const primaries = servers.filter(({ role }) => role.role === "primary").toSorted(byClaim);
  const system = (primaries[0] ?? servers[0])?.role.system;
  const isOurs = ({ role }: Server): boolean =>
    system === undefined || role.system === undefined || role.system === system;
  const [primary, ...stale] = primaries.filter(isOurs);
  return {
    primary,
    stale,
    replicas: servers.filter((one) => one.role.role === "replica" && isOurs(one)),
    foreign: servers.filter((one) => !isOurs(one)),
    unknown: seen.filter((one) => "trouble" in one).length,
    sameAs,
    platform: (primary ?? servers[0])?.settings.platform,
  };
}

/** The address that it was reached by. */
export function addressOf({ place }: Server): string {
  return place.name;
}

/** What a sentence calls it. */
export function nameOf({ place, behind }: Server): string {
  return behind === undefined ? place.name : `${behind} behind ${place.name}`;
}

/** Where another server finds this one: not at a load balancer. */
export function hostAndPortOf({ place, behind, settings }: Server): { host: string; port: number } {
  const { host, port } = behind === undefined ? place : settings.ownAddress ?? place;
  return { host, port };
}

function detours({ pooler, behind }: Server): number {
  return (pooler === undefined ? 0 : 1) + (behind === undefined ? 0 : 2);
}

/** The one that more replicas follow, then the newer timeline. */
function byClaim({ role: a }: Server, { role: b }: Server): number {
  return (b.followers ?? 0) - (a.followers ?? 0) || (b.generation ?? 0) - (a.generation ?? 0);
}
