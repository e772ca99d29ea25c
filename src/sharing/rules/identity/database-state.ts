/**
 * One database's part of a state that several databases share.
 *
 * @module
 */

import { isForgotten } from "../cluster-decision.ts";
import { type Cluster, MAX_ASSIGNMENTS, MAX_ENDPOINTS, MAX_REPORTERS } from "../state.ts";
import { assignmentsOf, serversInUse } from "./register.ts";

/** The database of the state under this key; 0: no process has named its server. */
export function databaseOf({ servers }: Cluster, key: string): number {
  return servers?.find((one) => one.key === key)?.database ?? 0;
}

/** The state of these databases alone. The size of the fleet stays, because it limits the load on the store. */
export function partOf(cluster: Cluster, databases: readonly number[]): Cluster {
  const { servers: _, assignment: __, otherAssignments: ___, ...rest } = cluster;
  const reporters = cluster.fleet.reporters.filter((one) =>
    one.database === undefined || databases.includes(one.database)
  );
  const assignment = assignmentsOf(cluster).find(({ to }) =>
    databases.includes(databaseOf(cluster, to))
  );
  return {
    ...rest,
    fleet: { ...cluster.fleet, reporters },
    endpoints: cluster.endpoints.filter(({ id }) => databases.includes(databaseOf(cluster, id))),
    ...(assignment && { assignment }),
  };
}

/** Changes the state of these databases. Of the others it only drops the endpoints that are forgotten. */
export function changePart(
  cluster: Cluster,
  databases: readonly number[],
  now: number,
  change: (part: Cluster) => Cluster,
): Cluster {
  const before = partOf(cluster, databases);
  const after = change(before);
  if (after === before) return cluster;
  const kept = cluster.endpoints.flatMap((one) =>
    after.endpoints.find(({ id }) => id === one.id) ??
      (before.endpoints.includes(one) || isForgotten(one, now) ? [] : one)
  );
  const database = Math.max(0, ...databases);
  const reporters = [
    ...after.fleet.reporters.map((one) =>
      database === 0 || before.fleet.reporters.includes(one) ? one : { ...one, database }
    ),
    ...cluster.fleet.reporters.filter((one) => !before.fleet.reporters.includes(one)),
  ].slice(0, MAX_REPORTERS).toSorted((one, other) => other.at - one.at);
  // The first database has the field that earlier releases read.
  const [assignment, ...otherAssignments] = [
    ...assignmentsOf(after),
    ...assignmentsOf(cluster).filter(({ to }) => !databases.includes(databaseOf(cluster, to))),
  ].slice(0, MAX_ASSIGNMENTS).toSorted((one, other) =>
    databaseOf(cluster, one.to) - databaseOf(cluster, other.to)
  );
  const whole: Cluster = {
    ...cluster,
    ...after,
    fleet: { ...after.fleet, reporters },
    endpoints: [...new Set([...kept, ...after.endpoints])].slice(0, MAX_ENDPOINTS),
    ...(assignment && { assignment, otherAssignments }),
  };
  if (kept.length === cluster.endpoints.length) return whole;
  const inUse = serversInUse(whole);
  // An endpoint with several hosts has a row, but no state until it is commanded.
  const servers = (cluster.servers ?? []).filter((row) =>
    inUse.some((one) =>
      one === row || (one.database === row.database && one.id.startsWith(`${row.id} [`))
    )
  );
  return { ...whole, servers, version: Math.max(after.version, cluster.version + 1) };
}
