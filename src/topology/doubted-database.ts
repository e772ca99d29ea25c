/**
 * Tells from a replica's answer alone that its database may be the wrong one. Only the reports of
 * both servers decide that (`rules/other-database.ts`), and a new client may have neither.
 *
 * @module
 */

import { isUnasked } from "./first-round.ts";
import { isWriter } from "./replication-positions.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";

/** The endpoints that have to report, now that a replica has given this name for its database. Normally none. */
export function neededForComparison<E extends TopologyEndpoint>(
  client: Pick<TopologyClient, "replicationPositions"> & {
    readonly endpoints: ReadonlyMap<string, E>;
  },
  replica: E,
  name: string | undefined,
): readonly E[] {
  if (name === undefined) return [];
  const all = [...client.endpoints.values()];
  const primary = all.find(({ member }) => isWriter(member)) ??
    all.find(({ member }) => member.role === "unknown");
  if (!primary || primary === replica) return [];
  const reported = primary.member.database?.name ??
    client.replicationPositions.history.primary?.databaseName;
  // If the replica's URL has a pooler's alias, the primary's probably has one too.
  const presumed = nameInUrl(replica) === name ? nameInUrl(primary) : undefined;
  return (reported ?? presumed ?? name) === name ? [] : [primary, replica].filter(isUnasked);
}

/** Whether another endpoint's report has left a doubt that this one's would settle. */
export function settlesDoubt(client: TopologyClient, endpoint: TopologyEndpoint): boolean {
  return [...client.endpoints.values()].some((one) =>
    neededForComparison(client, one, one.member.database?.name).includes(endpoint)
  );
}

/** The database that the endpoint asks for. A pooler may take it as an alias. */
export function nameInUrl({ connector: { serverAddress } }: TopologyEndpoint): string | undefined {
  return serverAddress?.database || serverAddress?.user;
}
