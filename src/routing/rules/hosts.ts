/**
 * Which hosts of an endpoint with several may serve a read, and in which order.
 *
 * @module
 */

import type { Member } from "../../model/topology.ts";

type Tiers = readonly (readonly Member[])[];

/** The place of a host that comes after all tiers, and of one that gets no reads. */
const LAST = -1;
const NEVER = -2;

/**
 * Applies to the tiers of a read preference what an endpoint with several hosts stands for.
 *
 * A client's only endpoint, of which nothing more is declared, stands for the whole cluster: its hosts keep their tiers. Any
 * other stands for one server, as in libpq: the primary, or the first of its standbys that can be used.
 */
export function amongHosts(tiers: Tiers, members: readonly Member[]): Tiers {
  if (members.every((m) => !m.endpoint.host)) return tiers;
  const at = (tier: readonly Member[], place: number): readonly Member[] =>
    tier.filter((m) => placeOf(m, tier, members) === place);
  return [
    ...tiers.flatMap((tier) => tier.map((_, place) => at(tier, place))),
    ...tiers.flatMap((tier) => at(tier, LAST).map((m) => [m])),
  ];
}

/** How many hosts of the member's tier come before it. */
function placeOf(member: Member, tier: readonly Member[], members: readonly Member[]): number {
  const { host, role: declared } = member.endpoint;
  if (!host) return 0;
  const isSibling = (m: Member): boolean => m.endpoint.host?.of === host.of;
  const hosts = members.filter(isSibling);
  if (host.wanted === "standby") {
    if (member.said?.report.role === "primary") return LAST;
  } else if (member.role !== "primary") {
    // The primary may be among the hosts that have not answered yet.
    const isEarly = hosts.some((m) => m.role === "unknown" && !m.absence);
    if (host.wanted === "primary" || (declared === "primary" && isEarly)) return NEVER;
    if (declared === undefined && hosts.length === members.length) return 0;
    if (hosts.some((m) => m.role === "primary")) return LAST;
  }
  return tier.filter(isSibling).indexOf(member);
}
