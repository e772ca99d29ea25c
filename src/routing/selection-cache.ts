/**
 * A cache for the tiers of server selection. It is valid until the topology changes.
 *
 * @module
 */

import type { Bookmark } from "../model/replication-position.ts";
import type { Member } from "../model/topology.ts";
import { bookmarked } from "./rules/bookmarked-routes.ts";
import { isLagChecked, lagValidUntil } from "./rules/measurements.ts";
import { type Need, route, type Tier } from "./rules/route.ts";
import {
  hasNoPosition,
  mayHaveReplayed,
  missedRecently,
} from "../topology/replication-positions.ts";
import type { RoutingClient } from "./state.ts";
import { withoutStopped } from "./stopped-replicas.ts";
import { isSwitchingOver, loneReplica } from "./rules/lone-replica.ts";

/** What a call needs of an endpoint, with the bookmark that it has to have replayed. */
export interface RoutingRequest extends Need {
  readonly bookmark: Bookmark | undefined;
  readonly laggingReplicas: readonly string[];
  readonly laggedAt: number | undefined;
  readonly now: number;
  readonly lagsAsOf: number | undefined;
  readonly mayOnlyRead?: boolean;
}

/** The tiers for a need, best first. */
export function tiersFor(client: RoutingClient, need: RoutingRequest): readonly Tier[] {
  const { bookmark, laggingReplicas, laggedAt = Infinity, work } = need;
  let tiers = usualTiers(client, need);
  if (work === "read" && need.preference.mode !== "primary") {
    tiers = byLagAge(client, need, withoutStopped(client, need, tiers));
  }
  if (tiers.length === 0 && takesLoneReplica(client, need)) return [client.topology.members];
  if (!bookmark || bookmark.isDropped || work === "write") return tiers;
  const now = client.runtime.clock.now();
  return bookmarked(tiers, client.topology.members, (member) => {
    const { endpoint: { id }, role, said: lastReport } = member;
    const endpoint = client.endpoints.get(id);
    if (!endpoint || (role === "unknown" && !bookmark.check)) return "lacks";
    // Also if another server at its address has the bookmark: the call may well reach the late one again.
    if (laggingReplicas.includes(id)) {
      const hasCaughtUp = lastReport !== undefined && lastReport.at > laggedAt &&
        (lastReport.report.replayedPosition ?? 0) >= bookmark.position;
      return hasCaughtUp ? "late" : "lacks";
    }
    if (hasNoPosition(endpoint)) {
      return now >= (bookmark.pinnedUntil ?? Infinity) ? "has" : "lacks";
    }
    if (mayHaveReplayed(client, endpoint, bookmark)) return "has";
    return missedRecently(endpoint, bookmark, now) ? "late" : "may";
  });
}

/** Whether a lone replica serves the call in the primary's place. Not if the call or its session asks for the primary. */
export function takesLoneReplica(
  { topology }: RoutingClient,
  { work, preference, bookmark, mayOnlyRead, now }: RoutingRequest,
): boolean {
  if (bookmark || !loneReplica(topology)) return false;
  const isForPrimary = preference.mode === "primary";
  if (isForPrimary && preference.source !== "client") return false;
  if (preference.maxLagMs !== undefined) return false;
  return work === "read" ? isForPrimary : mayOnlyRead === true && !isSwitchingOver(topology, now);
}

/** Whether the read has a `maxLagMs`, and the member has yet to be asked for its lag. */
export function lacksLag(
  { endpoints, settings }: RoutingClient,
  { preference: { maxLagMs }, now, lagsAsOf = now }: RoutingRequest,
  member: Member,
): boolean {
  if (maxLagMs === undefined) return false;
  const endpoint = endpoints.get(member.endpoint.id);
  return endpoint !== undefined &&
    !isLagChecked(endpoint, maxLagMs, settings.probe.intervalMs, lagsAsOf);
}

/**
 * With `maxLagMs`, a replica that cannot tell its lag comes last, and one that has not answered is left out. If that
 * leaves none, the call may connect, and so fails or waits as any other: `whyNoLonger` keeps it from reading there.
 */
function byLagAge(
  client: RoutingClient,
  need: RoutingRequest,
  tiers: readonly Tier[],
): readonly Tier[] {
  const { maxLagMs } = need.preference;
  if (maxLagMs === undefined) return tiers;
  const isValid = ({ endpoint: { id } }: Member): boolean => {
    const endpoint = client.endpoints.get(id);
    return endpoint !== undefined &&
      (need.lagsAsOf ?? need.now) <=
        lagValidUntil(endpoint, maxLagMs, client.settings.probe.intervalMs);
  };
  if (tiers.every((tier) => tier.every(isValid))) return tiers;
  const checked = [
    ...tiers.map((tier) => tier.filter(isValid)),
    ...tiers.map((tier) => tier.filter((m) => !isValid(m) && !lacksLag(client, need, m))),
  ].filter((tier) => tier.length > 0);
  return checked.length > 0 ? checked : tiers;
}

function usualTiers(client: RoutingClient, need: Need): readonly Tier[] {
  const { topology } = client;
  if (client.routes?.topology !== topology) client.routes = { topology };
  const { routes } = client;
  const { members } = topology;
  if (need.work === "write") return routes.writes ??= route(members, need);
  const usual = client.settings.readPreference;
  const isDefault = need.preference === usual ||
    (need.preference.mode === "primary" && usual.mode === "primary");
  // `nearest` and `maxLagMs` depend on measured latencies and lags, which change without the topology.
  const isMeasured = need.preference.mode === "nearest" || need.preference.maxLagMs !== undefined;
  if (!isDefault || isMeasured) return route(members, need);
  return routes.reads ??= route(members, need);
}
