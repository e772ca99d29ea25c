/**
 * Finds out whether calls fail although a server runs as a primary, and which server is the safer choice.
 *
 * @module
 */

import type { ReplacedPrimary } from "../model/replaced-primary.ts";
import { reportOf } from "../topology/rules/members.ts";
import { canBeChosen, lacksWrites } from "../topology/rules/passed-over.ts";
import { statusOf } from "./server-status.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { hadStoppedReceiving, receivedBy } from "./stopped-receiving.ts";

/** A server that runs as a primary and lacks writes of the recorded primary, while that one is away. */
export function replacedPrimaryOf(client: HealthClient, now: number): ReplacedPrimary | undefined {
  const { topology } = client;
  const replaced = topology.members.find((m) => canBeChosen(m) && lacksWrites(topology, m));
  const primary = client.endpoints.get(topology.decision?.id ?? "");
  if (!replaced || !primary || !isAway(client, primary, now)) return undefined;
  const hasFollowers = replaced.role !== "foreign" && (reportOf(replaced).followers ?? 0) > 0;
  const [replica] = [...client.endpoints.values()].filter((one) =>
    one !== primary && isCurrentReplica(one, primary) &&
    // The primary is away, so its WAL may come from the other server.
    !(hasFollowers && reportOf(one.member).receiving === true)
  ).toSorted((one, other) => receivedBy(other.member) - receivedBy(one.member));
  return { id: replaced.endpoint.id, by: primary.id, ...(replica && { replica: replica.id }) };
}

/** A new client may know the outage only from the store. A server that refuses a login is running. */
function isAway(client: HealthClient, primary: HealthEndpoint, now: number): boolean {
  const { role, absence } = primary.member;
  const { health, loginError } = statusOf(client, primary, now);
  return (role !== "primary" || absence !== undefined || health === "down") &&
    loginError === undefined;
}

function isCurrentReplica(replica: HealthEndpoint, primary: HealthEndpoint): boolean {
  const { role, said: lastReport, absence, draining, endpoint } = replica.member;
  if (role !== "replica" || lastReport?.report.role !== "replica" || absence) return false;
  return !draining && endpoint.access === "readWrite" && !hadStoppedReceiving(replica, primary);
}
