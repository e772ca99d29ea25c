/**
 * Changes one endpoint of the shared state.
 *
 * @module
 */

import { noReporters } from "./fleet.ts";
import { isId } from "./read-json.ts";
import { type Cluster, MAX_ENDPOINTS, type SharedEndpoint } from "./state.ts";

/** An unknown endpoint is added first, if there is room. Returns the same reference if nothing changes. */
export function changeEndpoint(
  cluster: Cluster,
  id: string,
  now: number,
  change: (endpoint: SharedEndpoint) => SharedEndpoint,
): Cluster {
  const before = cluster.endpoints.find((one) => one.id === id);
  if (!before && (cluster.endpoints.length >= MAX_ENDPOINTS || !isId(id))) {
    return cluster;
  }
  const after = change(
    before ??
      {
        id,
        circuit: { phase: "closed", round: 0 },
        accusers: [],
        users: noReporters,
        heardAt: now,
      },
  );
  if (after === before) return cluster;
  const endpoints = before
    ? cluster.endpoints.map((one) => one === before ? after : one)
    : [...cluster.endpoints, after];
  return { ...cluster, endpoints };
}
