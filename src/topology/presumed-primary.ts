/**
 * Where a service fails over behind each address, no endpoint can be an old primary, and a search would only cost requests
 * and wake computes. The first endpoint without a role is presumed to be the primary. A call that depends on this checks
 * it (`call/selection/check-role.ts`).
 *
 * @module
 */

import { isUnasked } from "./first-round.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";
import { updateTopology } from "./update-topology.ts";

/** Whether a service monitors the servers behind the endpoint, and chooses among them. Of two HTTP APIs, one may replace the other. */
export function isManaged({ endpoints }: TopologyClient, { connector }: TopologyEndpoint): boolean {
  return connector.hasFixedRole === true || (connector.name === "remote" && endpoints.size === 1);
}

/** Whether the endpoint's address selects a replica. */
export function selectsReplica({ connector }: Pick<TopologyEndpoint, "connector">): boolean {
  return connector.hasFixedRole === true && connector.serverAddress?.target === "replica";
}

/** Whether the shared state has put the rows of any endpoint in doubt. */
export function hasDoubtedRole({ endpoints }: TopologyClient): boolean {
  return [...endpoints.values()].some(({ mayBeOutdated }) => mayBeOutdated === true);
}

/** Presumes a primary, if none was ever known and the shared state doubts no role. Each endpoint is presumed at most once. */
export function presumePrimary(client: TopologyClient): void {
  const { epoch, members } = client.topology;
  if (epoch > 0 || members.some(({ role }) => role === "primary") || hasDoubtedRole(client)) return;
  const all = [...client.endpoints.values()];
  // Hyperdrive's login tells no role, and a lone binding has no rival.
  const isLoneHyperdrive = all.length === 1 && all[0]?.connector.runsSteps === false;
  if (!isLoneHyperdrive && !all.every((one) => isManaged(client, one))) return;
  for (const endpoint of all) {
    const { id, member: { role, draining }, presumption } = endpoint;
    if (role !== "unknown" || draining) continue;
    if (selectsReplica(endpoint)) {
      updateTopology(client, { type: "hinted", id, role: "replica" });
      continue;
    }
    // Once it has been asked, its answer decides.
    if (presumption !== undefined || endpoint.roleCheck.stageAt > -Infinity) return;
    endpoint.presumption = endpoint.connector.places === true ? "askWithCall" : "askFirst";
    return updateTopology(client, { type: "hinted", id, role: "primary" });
  }
}

/** Whether the endpoint counts as the primary, although nobody has declared or reported that. */
export function isPresumed({ presumption, member }: TopologyEndpoint): boolean {
  return presumption !== undefined && member.role === "primary" && member.confirmedAt === undefined;
}

/** The endpoint to ask before this one's claim to be the primary counts: a later URL may lead to another branch. */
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
