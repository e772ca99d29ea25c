/**
 * A replica that stopped replicating while the primary answered lacks commits, and ever more of them. It gets no read that
 * the primary may serve: during a restart the read waits, as it would if that replica were down. Any other stop only lowers
 * a replica's rank, because all replicas stop when the primary dies or is cut off.
 *
 * @module
 */

import { noteWanted } from "../health/record-attempt.ts";
import { isLeftBehind } from "../health/rules/replication-lag.ts";
import type { Member } from "../model/topology.ts";
import { endpointsOf } from "../topology/find-endpoints.ts";
import { type Need, route, type Tier } from "./rules/route.ts";
import type { RoutingClient } from "./state.ts";

/** The tiers of a read without those replicas. */
export function withoutStopped(
  client: RoutingClient,
  need: Need & { readonly now: number },
  tiers: readonly Tier[],
): readonly Tier[] {
  const { members, lastPrimary } = client.topology;
  const isKept = (one: Member): boolean => !isLeftBehind(one, need.now);
  if (members.every(isKept)) return tiers;
  // A former primary counts: its successor is being waited for.
  const primaries = members.filter((one) =>
    isKept(one) && (one.role !== "replica" || one.endpoint.id === lastPrimary?.id)
  );
  if (route(primaries.map((one) => ({ ...one, role: "primary" })), need).length === 0) return tiers;
  // Only a health check brings the reads back, and at a database that sleeps it follows a read that wants the replica.
  for (const one of endpointsOf(client, tiers.flat())) {
    if (!isKept(one.member) && need.preference.mode !== "primaryPreferred") {
      noteWanted(one, need.now);
    }
  }
  return tiers.map((tier) => tier.filter(isKept)).filter((tier) => tier.length > 0);
}
