/**
 * Where a managed service fails over behind each address, no endpoint can be an old primary. A
 * search for the primary would only cost requests and wake suspended databases. So the first
 * endpoint without a role is presumed to be the primary, and a call that depends on the role checks
 * it (`call/selection/check-role.ts`). The same holds for the first read of a lone endpoint in a Worker.
 *
 * @module
 */

import { isUnasked } from "./first-round.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";
import { updateTopology } from "./update-topology.ts";

/**
 * Whether a service monitors the servers behind the endpoint, and chooses among them. holdfast's
 * HTTP API counts only if it is the only endpoint, because one of two such APIs may replace the
 * other.
 */
export function isManaged({ endpoints }: TopologyClient, { connector }: TopologyEndpoint): boolean {
  return connector.hasFixedRole === true || (connector.name === "remote" && endpoints.size === 1);
}

/** Whether the endpoint's address selects a replica. */
export function selectsReplica({ connector }: Pick<TopologyEndpoint, "connector">): boolean {
  return connector.hasFixedRole === true && connector.serverAddress?.target === "replica";
}

/** Whether the shared state suggests that any endpoint has outdated rows. */
export function hasDoubtedRole({ endpoints }: TopologyClient): boolean {
  return [...endpoints.values()].some(({ mayBeOutdated }) => mayBeOutdated);
}

/**
 * Presumes a primary, if none was ever known and the shared state doubts no role. Each endpoint is presumed at most once.
 *
 * @param isFirstRead whether it is for a read that no health check and no store would follow. A lone endpoint serves that in
 *   either role, so its report can wait for the client's next call.
 */
export function presumePrimary(client: TopologyClient, isFirstRead = false): void {
  const { epoch, members } = client.topology;
  if (epoch > 0 || members.some(({ role }) => role === "primary") || hasDoubtedRole(client)) return;
  const all = [...client.endpoints.values()];
  // A login through Hyperdrive reports no role, and a single binding has no rival.
  const runsSteps = all.length === 1 ? all[0]?.connector.runsSteps : undefined;
  const isLone = runsSteps === false || runsSteps === true && isFirstRead;
  if (!isLone && !all.every((one) => isManaged(client, one))) return;
  for (const endpoint of all) {
    const { id, member: { role, draining }, presumption } = endpoint;
    if (role !== "unknown" || draining) continue;
    if (selectsReplica(endpoint)) {
      updateTopology(client, { type: "hinted", id, role: "replica" });
      continue;
    }
    // An endpoint that was already presumed or probed gets its role from its own answer.
    if (presumption !== undefined || endpoint.roleCheck.stageAt > -Infinity) return;
    const asksWithCall = endpoint.connector.places === true && runsSteps !== true;
    endpoint.presumption = asksWithCall ? "askWithCall" : "askFirst";
    return updateTopology(client, { type: "hinted", id, role: "primary" });
  }
}

/** Whether the endpoint counts as the primary, although nobody has declared or reported that. */
export function isPresumed({ presumption, member }: TopologyEndpoint): boolean {
  return presumption !== undefined && member.role === "primary" && member.confirmedAt === undefined;
}

/** A call's own request has not shown that the endpoint is the primary, so later calls have it probed first. */
export function notePresumptionUnconfirmed(endpoint: TopologyEndpoint): void {
  endpoint.presumption = "askFirst";
}

/** Gives up a presumption that could not be checked, or that leaves a call without an endpoint. Returns whether there was one. */
export function withdrawPresumption(client: TopologyClient): boolean {
  const id = [...client.endpoints.values()].find(isPresumed)?.id;
  if (id !== undefined) updateTopology(client, { type: "hinted", id, role: "unknown" });
  return id !== undefined;
}

/**
 * An endpoint that is listed before the claimant, and has to be probed before the claim counts. A
 * later URL may lead to another branch of the database, which is a primary too.
 */
export function earlierCandidate<E extends TopologyEndpoint>(
  { endpoints }: { readonly endpoints: ReadonlyMap<string, E> },
  claimant: E,
): E | undefined {
  if (claimant.connector.hasFixedRole !== true || claimant.member.role === "primary") {
    return undefined;
  }
  const first = [...endpoints.values()].find((one) =>
    one === claimant || one.member.role !== "replica"
  );
  return first !== undefined && first !== claimant && isUnasked(first) ? first : undefined;
}
