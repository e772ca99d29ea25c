/**
 * The order in which a call takes servers: by rank (`health/server-description.ts`), then by tier, and in a tier those
 * last whose health is in doubt. Load balancing chooses among equals.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import { describeServer, RANK, type ServerDescription } from "../health/server-description.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { RoutingClient, RoutingOperation } from "./state.ts";
import type { Tier } from "./rules/route.ts";
import type { Member } from "../model/topology.ts";
import { afterSlowStart } from "../health/slow-start.ts";
import { noteWanted } from "../health/record-attempt.ts";
import { isMonitored } from "../health/probes/is-monitored.ts";

/** The rank of a server for one call. */
type Ranking = (
  server: ServerDescription,
  endpoint: HealthEndpoint,
  operation: RoutingOperation,
) => number;

/** Ejection and suspicion count only for reads: a write has no other server. */
export function rankFor(
  { rank }: ServerDescription,
  { id }: HealthEndpoint,
  { tried, work }: RoutingOperation,
): number {
  if (rank > RANK.tried) return rank;
  if (tried.includes(id)) return RANK.tried;
  return work === "read" ? rank : RANK.usable;
}

/** The best endpoint of the tiers; `undefined`: all are unavailable. */
export function pickBest(
  client: RoutingClient,
  tiers: readonly Tier[],
  operation: RoutingOperation,
  ranking: Ranking = rankFor,
): HealthEndpoint | undefined {
  const { endpoints, draw } = client;
  const { now, preselected } = operation;
  let best: Member[] = [];
  let bestPlace = Infinity;
  for (const [index, tier] of tiers.entries()) {
    for (const member of tier) {
      const endpoint = endpoints.get(member.endpoint.id);
      if (!endpoint) continue;
      const server = describeServer(client, endpoint, now);
      const rank = ranking(server, endpoint, operation);
      if (rank === RANK.unavailable) continue;
      if (server.phase !== "closed" && servesAsTrial(client, endpoint, operation)) return endpoint;
      const isInDoubt = server.rank >= RANK.suspect || server.reasons.includes("recovering");
      const place = 2 * (rank * tiers.length + index) + Number(isInDoubt);
      // No earlier tier has a usable server.
      const isAvoided = rank !== RANK.usable && bestPlace >= 2 * index;
      if (isAvoided && awaitsCheck(server)) noteWanted(endpoint, now);
      if (place < bestPlace) best = [member];
      else if (place === bestPlace) best.push(member);
      bestPlace = Math.min(place, bestPlace);
    }
  }
  if (best.length === 0) return undefined;
  const candidates = best.length > 1 ? afterSlowStart(client, best, now) : best;
  if (preselected && candidates.includes(preselected.member)) return preselected;
  draw.now = now;
  const member = client.settings.balance.pick(candidates, draw);
  draw.turn++;
  if (candidates.includes(member)) return endpoints.get(member.endpoint.id);
  throw new UsageError("The balance function has to return one of the candidates it is given");
}

/** Whether only a health check can bring its reads back, and that may depend on a read that wants it. */
function awaitsCheck({ reasons, isSuspect, sleep }: ServerDescription): boolean {
  return reasons.includes("not replicating") || (isSuspect && sleep !== undefined);
}

/**
 * Where no health checks run between requests, a read is the half-open trial that brings an endpoint back. Balancing would
 * hardly ever choose it: its failures make it look slow. If the trial fails, the read goes to another endpoint.
 */
function servesAsTrial(
  client: RoutingClient,
  endpoint: HealthEndpoint,
  { safety, attempts }: RoutingOperation,
): boolean {
  return safety === "read" && attempts === 0 && !isMonitored(client, endpoint);
}
