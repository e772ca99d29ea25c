/**
 * Updates the topology: applies what was learned about a role, and emits the changes.
 *
 * @module
 */

import type { RoleEventRecord } from "../model/role-event.ts";
import { generationOf } from "../model/topology.ts";
import { followTopology } from "./replication-positions.ts";
import { stepTopology, type TopologyEvent } from "./rules/topology.ts";
import type { TopologyClient } from "./state.ts";

export function updateTopology(
  client: TopologyClient,
  event: TopologyEvent,
  at: number = client.runtime.clock.now(),
): void {
  const before = client.topology;
  client.topology = stepTopology(before, event, at);
  if (client.topology === before) return;
  followTopology(client, generationOf(before));
  const changes: RoleEventRecord[] = [];
  for (const member of client.topology.members) {
    const endpoint = client.endpoints.get(member.endpoint.id);
    if (endpoint === undefined || endpoint.member === member) continue;
    const from = endpoint.member.role;
    endpoint.member = member;
    if (from === member.role) continue;
    // Its lag from before the promotion must not keep reads away from it.
    if (member.role !== "replica") member.load.lagMs = undefined;
    // Sessions opened under the old role must not serve the new one (AWS and Npgsql do the same).
    if (from !== "unknown") endpoint.pool.clear("role changed");
    changes.push({ type: "role", endpoint: endpoint.id, from, to: member.role });
  }
  // Events come last: between two changes, a listener would see a cluster without a primary and
  // report that to other processes.
  for (const change of changes) client.bus.emit(change);
}
