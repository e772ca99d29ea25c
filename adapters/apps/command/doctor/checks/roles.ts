/**
 * Checks that the servers belong to one cluster, with exactly one writable primary.
 *
 * @module
 */

import { type DoctorFinding, finding } from "../finding.ts";
import { list } from "../format.ts";
import { addressOf, type ClusterMembers, hostAndPortOf, nameOf } from "./members.ts";
import { precedence } from "./precedence.ts";

export function checkRoles(members: ClusterMembers): readonly DoctorFinding[] {
  return [
    noPrimary,
    twoPrimaries,
    foreign,
    differentDatabases,
    readOnly,
    severalAddresses,
    readsAndWrites,
  ]
    .flatMap((check) => check(members));
}

function noPrimary({ primary, replicas, unknown }: ClusterMembers): readonly DoctorFinding[] {
  if (primary !== undefined || replicas.length === 0 || unknown > 0) return [];
  const servers = [...new Set(replicas.map(addressOf))];
  return [finding("no-primary", servers, { servers: list(servers) })];
}

function twoPrimaries({ primary, stale, replicas }: ClusterMembers): readonly DoctorFinding[] {
  if (primary === undefined) return [];
  return stale.map((member) => {
    const values = { server: nameOf(primary), ...hostAndPortOf(primary), stale: nameOf(member) };
    const name = precedence(primary, member, replicas) === 0
      ? "two-primaries/undecided"
      : "two-primaries";
    return finding(name, [primary, member].map(addressOf), values);
  });
}

function foreign({ primary, replicas, foreign }: ClusterMembers): readonly DoctorFinding[] {
  const other = primary ?? replicas[0];
  if (other === undefined) return [];
  return foreign.map((member) => {
    const values = { server: nameOf(member), other: nameOf(other) };
    return finding("other-database", [addressOf(member)], values);
  });
}

/** Reports URLs that lead to the same cluster but name different databases. */
function differentDatabases(
  { primary, replicas, sameAs }: ClusterMembers,
): readonly DoctorFinding[] {
  const [first, ...others] = [...(primary === undefined ? [] : [primary]), ...replicas]
    .flatMap((server) => [server, ...sameAs.get(server) ?? []]);
  if (first === undefined) return [];
  const { settings: { database: otherName } } = first;
  return others.filter(({ settings }) => settings.database !== otherName).map((member) => {
    const values = {
      server: addressOf(member),
      name: member.settings.database,
      other: addressOf(first),
      otherName,
    };
    return finding("other-name", [addressOf(member)], values);
  });
}

function readOnly({ primary }: ClusterMembers): readonly DoctorFinding[] {
  if (primary?.role.refusesWrites !== true) return [];
  return [finding("read-only", [addressOf(primary)], { server: nameOf(primary) })];
}

function severalAddresses({ sameAs }: ClusterMembers): readonly DoctorFinding[] {
  return [...sameAs].flatMap(([first, all]) => {
    // A load balancer's address is not a duplicate of a server behind it.
    const others = all.filter(({ behind }) => behind === undefined);
    const [other] = others;
    // URLs with different database names already get the finding `other-name`.
    const isOneDatabase = others.every((member) =>
      member.settings.database === first.settings.database
    );
    if (other === undefined || !isOneDatabase) return [];
    const servers = [first, ...others].map(nameOf);
    if (others.length === 1 && first.pooler === undefined && other.pooler !== undefined) {
      const values = { pooled: nameOf(other), direct: nameOf(first) };
      return [finding("by-two-ways", servers, values)];
    }
    return [finding("same-server", servers, { servers: list(servers) })];
  });
}

function readsAndWrites({ primary, replicas }: ClusterMembers): readonly DoctorFinding[] {
  if (primary === undefined || primary.behind !== undefined || replicas.length === 0) return [];
  const names = [...new Set(replicas.map(addressOf))];
  const values = { primary: nameOf(primary), replicas: list(names) };
  return [finding("reads-and-writes", [nameOf(primary), ...names], values)];
}
