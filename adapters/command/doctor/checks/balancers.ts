/**
 * Addresses that lead to several servers, and so have no single role.
 *
 * @module
 */

import { type Seen, type Server, serversIn } from "../facts.ts";
import { type Finding, finding } from "../finding.ts";
import { count, list } from "../words.ts";
import { addressOf, type Members } from "./members.ts";

/** Aurora's reader and custom endpoints change their one IP address every few seconds, so a look finds one server. */
const AURORA_READERS = /\.cluster-(?:ro|custom)-[^.]+\.[^.]+\.rds\.amazonaws\.com$/;

export function balancersOf(seen: readonly Seen[], members: Members): readonly Finding[] {
  const balancers = seen.flatMap((one) => {
    const servers = whereTo(serversIn(one));
    const { name: server } = one.place;
    return servers === undefined ? [] : [finding("balancer", [server], { server, servers })];
  });
  return [...balancers, ...writesBalanced(members), ...forwarded(members)];
}

/** `undefined`: the address is no load balancer. */
function whereTo(servers: readonly Server[]): string | undefined {
  if (servers.some(({ place }) => AURORA_READERS.test(place.host))) return "the cluster's readers";
  const replicas = servers.filter(({ role }) => role.role === "replica").length;
  // Several primaries are a finding of their own, and that address is meant for writes.
  if (servers.length < 2 || replicas === 0) return undefined;
  const primary = replicas < servers.length ? ["the primary"] : [];
  return list([...primary, count(replicas, "replica")]);
}

function writesBalanced({ primary, replicas, sameAs, unknown }: Members): readonly Finding[] {
  if (primary?.behind === undefined || unknown > 0) return [];
  const server = addressOf(primary);
  const all = replicas.flatMap((replica) => [replica, ...sameAs.get(replica) ?? []]);
  if (!all.some(({ place }) => place === primary.place)) return [];
  return [finding("writes-balanced", [server], { server })];
}

/** A load balancer with one replica left, as in a cluster of two, cannot be told from a forwarded port. */
function forwarded({ replicas, platform }: Members): readonly Finding[] {
  if (platform?.kind === "hosted") return [];
  const servers = replicas.filter(({ behind, isForwarded }) => behind === undefined && isForwarded)
    .map(addressOf);
  return servers.length === 0 ? [] : [finding("forwarded", servers, { servers: list(servers) })];
}
