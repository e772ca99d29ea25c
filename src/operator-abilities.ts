/**
 * What an operator's commands can do through this client. Only `holdfast/hono` uses it.
 *
 * @module
 */

import { boundOf } from "./async/wait.ts";
import type { ClientState, EndpointState } from "./client/client-state.ts";
import { inCallerScope } from "./client/open-scope.ts";
import { endpointOf } from "./dispatch/find-endpoint.ts";
import { canRunClusterPlan } from "./failover/switchover.ts";
import { receivedBy } from "./health/stopped-receiving.ts";
import type { Holdfast } from "./holdfast.ts";
import { openConnection } from "./pool/open-connection.ts";
import { strongShareOf } from "./sharing/broadcast-command.ts";
import { HEADER_BYTES } from "./topology/rules/primary-contest.ts";

/**
 * What holdfast can do to the servers. `cluster`: fence, promote and repoint them. `promotion`: only promote the replica.
 * `routing`: nothing. `choice`: the target runs as a primary, and needs no promotion.
 */
export type FailoverMethod = "cluster" | "promotion" | "routing" | "choice";

/** The method of `db.failover(from, to)`. */
export async function failoverMethod(
  db: Holdfast,
  from: string,
  to: string,
): Promise<FailoverMethod> {
  const client = clientOf(db);
  const target = endpointOf(client, to);
  if (target.member.said?.report.role === "primary") return "choice";
  if (canRunClusterPlan(client, endpointOf(client, from), target)) return "cluster";
  const isPromoted = target.member.endpoint.promotable && await canPromote(client, target);
  return isPromoted ? "promotion" : "routing";
}

/** Only a connection tells whether its connector can promote. If none opens, the failover itself says why. */
async function canPromote(client: ClientState, { connector }: EndpointState): Promise<boolean> {
  const { recovery, pool } = client.settings;
  if (recovery.promote) return true;
  return await inCallerScope(client, async () => {
    const connection = await openConnection(connector, boundOf(client, pool.connectTimeoutMs));
    connection.destroy();
    return connection.promote !== undefined;
  }).catch(() => true);
}

/** The replica that had received the most WAL at its last check, if that is more than `id` had. */
export function replicaAheadOf(db: Holdfast, id: string): string | undefined {
  const client = clientOf(db);
  const own = receivedBy(endpointOf(client, id).member);
  const [first] = client.topology.members
    .filter((one) => one.role === "replica" && !one.absence && receivedBy(one) > own + HEADER_BYTES)
    .toSorted((one, other) => receivedBy(other) - receivedBy(one));
  return own > 0 ? first?.endpoint.id : undefined;
}

/** Whether `db.command()` reaches other processes. */
export function broadcastsCommands(db: Holdfast): boolean {
  return strongShareOf(clientOf(db)) !== undefined;
}

/** Whether an added or removed endpoint stays so. In Workers the next request may reach another isolate. */
export function keepsEndpoints(db: Holdfast): boolean {
  return clientOf(db).runtime.persistentIO;
}

function clientOf(db: Holdfast): ClientState {
  return db["~current"]()["~parts"].client;
}
