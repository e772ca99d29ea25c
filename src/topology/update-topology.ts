/**
 * Updates the topology: applies what was learned about a role, and emits the changes.
 *
 * @module
 */

import type { RoleEventRecord } from "../model/role-event.ts";
import { noteReplacedPrimaries } from "./replaced-primary.ts";
import { historyChange } from "./rules/history.ts";
import {
  generationOf,
  type LastPrimary,
  type Member,
  shownRole,
  type Topology,
} from "../model/topology.ts";
import { followTopology } from "./replication-positions.ts";
import { stepTopology, type TopologyEvent } from "./rules/topology.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";

export function updateTopology(
  client: TopologyClient,
  event: TopologyEvent,
  at: number = client.runtime.clock.now(),
): void {
  const before = client.topology;
  client.topology = stepTopology(before, event, at, client.settings.recovery);
  // Adding the first member changes no role.
  if (client.topology === before || before.members.length === 0) return;
  const lastPrimary = before.lastPrimary ?? recordedPrimary(before);
  const mayHaveLost = lastPrimary !== undefined || before.members.length > 1;
  const history = mayHaveLost
    ? historyChange({ ...before, lastPrimary }, client.topology, at)
    : undefined;
  if (history) {
    client.topology = { ...client.topology, historyChange: { at, because: history.because } };
  }
  followTopology(client, generationOf(before));
  const changes: RoleEventRecord[] = [];
  for (const member of client.topology.members) {
    const endpoint = client.endpoints.get(member.endpoint.id);
    if (!endpoint) continue;
    const shown = {
      from: shownRole(before, endpoint.member),
      to: shownRole(client.topology, member),
    };
    if (shown.from !== shown.to) changes.push({ type: "role", endpoint: endpoint.id, ...shown });
    setMember(endpoint, member);
  }
  noteReplacedPrimaries(client, before, isCommanded(event));
  // Events come last: between two changes, a listener would see a cluster without a primary and
  // report that to other processes.
  for (const change of changes) client.bus.emit(change);
  if (history) client.bus.emit(history);
  client.hooks.afterTopologyChange?.();
}

/** Gives the endpoint its new member, and drops the connections and the lag that no longer apply. */
function setMember(endpoint: TopologyEndpoint, member: Member): void {
  const from = endpoint.member.role;
  const isMoved = from === member.role && hasMoved(endpoint.member, member);
  endpoint.member = member;
  // Open connections still lead to the server that had the address before.
  if (isMoved) endpoint.pool.clear("role changed");
  if (from === member.role) return;
  // A promoted server's lag as a replica must not keep reads away from it.
  if (member.role !== "replica") member.load.lagMs = undefined;
  // Sessions opened under the old role must not serve the new one (AWS and Npgsql do the same).
  if (from !== "unknown") endpoint.pool.clear("role changed");
}

/** The last primary according to the store, for a client that has had no primary's report. */
function recordedPrimary({ decision }: Topology): LastPrimary | undefined {
  if (decision?.system === undefined) return undefined;
  const { id, system, generation, at } = decision;
  return { id, report: { role: "primary", system, generation }, at, writableAt: at };
}

/** Whether an operator or a failover made the change, here or in another process. */
function isCommanded(event: TopologyEvent): boolean {
  if (event.type !== "recorded") return event.type === "assigned";
  const reason = event.topology.decision?.reason;
  return reason === "commanded" || reason === "cutover";
}

/** Whether the address leads to another database, or to the primary of another generation. */
function hasMoved(before: Member, { role, system, database, generation }: Member): boolean {
  if (before.database && before.database.id !== database?.id) return true;
  if (before.system !== undefined && before.system !== system) return true;
  return role === "primary" && before.generation !== undefined && before.generation !== generation;
}
