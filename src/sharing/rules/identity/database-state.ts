/**
 * One database's part of a state that several databases share.
 *
 * @module
 */

import { withoutForgotten } from "../cluster-decision.ts";
import { given } from "../read-json.ts";
import {
  type Cluster,
  MAX_ASSIGNMENTS,
  MAX_ENDPOINTS,
  MAX_REPORTERS,
  type Presence,
} from "../state.ts";
import { assignmentsOf, serversInUse } from "./register.ts";

/** The database of the state under this key; 0: no process has named its server. */
export function databaseOf({ servers }: Cluster, key: string): number {
  return servers?.find((one) => one.key === key)?.database ?? 0;
}

function isReporterOf({ database }: Presence, databases: readonly number[]): boolean {
  return database === undefined || databases.includes(database);
}

/** The state of these databases alone. The size of the fleet stays, because it limits the load on the store. */
export function partOf(cluster: Cluster, databases: readonly number[]): Cluster {
  const { servers: _, assignment: __, otherAssignments: ___, fleet, endpoints, ...rest } = cluster;
  const isOwn = (key: string): boolean => databases.includes(databaseOf(cluster, key));
  return {
    ...rest,
    fleet: { ...fleet, reporters: fleet.reporters.filter((one) => isReporterOf(one, databases)) },
    endpoints: endpoints.filter(({ id }) => isOwn(id)),
    ...given("assignment", assignmentsOf(cluster).find(({ to }) => isOwn(to))),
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
  const others = withoutForgotten(cluster, now).endpoints.filter((one) =>
    !before.endpoints.includes(one)
  );
  const byKey = new Map([...others, ...after.endpoints].map((one) => [one.id, one]));
  const kept = cluster.endpoints.flatMap(({ id }) => byKey.get(id) ?? []);
  const whole: Cluster = {
    ...cluster,
    ...after,
    fleet: { ...after.fleet, reporters: mergedReporters(cluster, after, databases) },
    endpoints: [...new Set([...kept, ...after.endpoints])].slice(0, MAX_ENDPOINTS),
    ...mergedAssignments(cluster, after, databases),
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

function mergedReporters(
  { fleet }: Cluster,
  part: Cluster,
  databases: readonly number[],
): readonly Presence[] {
  const database = Math.max(0, ...databases);
  const own = part.fleet.reporters.map((one): Presence =>
    database === 0 || fleet.reporters.includes(one) ? one : { ...one, database }
  );
  return [...own, ...fleet.reporters.filter((one) => !isReporterOf(one, databases))].slice(
    0,
    MAX_REPORTERS,
  )
    .toSorted((one, other) => other.at - one.at);
}

/** The first database has the field that earlier releases read. */
function mergedAssignments(
  cluster: Cluster,
  part: Cluster,
  databases: readonly number[],
): Pick<Cluster, "assignment" | "otherAssignments"> {
  const others = assignmentsOf(cluster).filter(({ to }) =>
    !databases.includes(databaseOf(cluster, to))
  );
  const [assignment, ...otherAssignments] = [...assignmentsOf(part), ...others].slice(
    0,
    MAX_ASSIGNMENTS,
  )
    .toSorted((one, other) => databaseOf(cluster, one.to) - databaseOf(cluster, other.to));
  return assignment === undefined ? {} : { assignment, otherAssignments };
}
