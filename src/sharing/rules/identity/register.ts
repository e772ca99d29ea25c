/**
 * The store's table of servers. A server's state is kept under a key, which is the id that the server was first
 * reported with, and which stays when its id changes. Earlier releases take the keys for ids, so they share each server's
 * state for as long as they keep their list. Servers that appear in one list belong to one database.
 *
 * @module
 */

import type { ServerName } from "../../../model/shared-state.ts";
import {
  type Assigned,
  type Cluster,
  MAX_ID_LENGTH,
  MAX_SERVERS,
  type StoredServer,
} from "../state.ts";
import { digest } from "../../../model/digest.ts";
import { databasesOf, matchServers } from "./server-name.ts";

/** The most lists of endpoints that are remembered. */
export const MAX_LISTS = 8;
/** Where processes with different lists take turns, their ids cause a write only after this time (our choice). */
const RENAME_MS = 600_000;

/** The id itself, or else the first of `id~2`, `id~3` and so on that is not taken. */
export function unusedId(id: string, taken: readonly string[]): string {
  let unused = id;
  for (let n = 2; taken.includes(unused); n++) unused = `${id.slice(0, MAX_ID_LENGTH - 4)}~${n}`;
  return unused;
}

/** The last change of the primary of each database. */
export function assignmentsOf({ assignment, otherAssignments = [] }: Cluster): readonly Assigned[] {
  return assignment ? [assignment, ...otherAssignments] : otherAssignments;
}

/** The keys that the state says something about. */
export function keysInUse(cluster: Cluster): readonly string[] {
  return [
    ...cluster.endpoints.map(({ id }) => id),
    ...assignmentsOf(cluster).flatMap(({ from, to }) => [from, to]),
  ];
}

/** The servers that the state says something about. */
export function serversInUse(cluster: Cluster): readonly StoredServer[] {
  const keys = keysInUse(cluster);
  return (cluster.servers ?? []).filter(({ key }) => keys.includes(key));
}

/** The rows for a client's servers. A new server takes over the state that was stored under its id without a server. */
export function rowsFor(
  { servers = [] }: Cluster,
  names: readonly ServerName[],
): readonly StoredServer[] {
  const databases = databasesOf(names, servers);
  let unused = 1;
  while (servers.some((one) => one.database === unused)) unused++;
  const database = databases.length > 0 ? Math.min(...databases) : unused;
  const matches = matchServers(names, servers.filter((one) => databases.includes(one.database)));
  const keys = servers.map(({ key }) => key);
  return names.map(({ id, server }) => {
    const key = matches.get(id)?.key ?? unusedId(id, keys);
    keys.push(key);
    return { id, server, database, key };
  });
}

/** Puts the rows first in the table: an id means the first server that has it. The same reference: nothing changes. */
export function register(cluster: Cluster, rows: readonly StoredServer[], now: number): Cluster {
  const { servers = [], lists = [], endpoints, version } = cluster;
  const isCurrent = ({ id, database, key }: StoredServer): boolean =>
    servers.find((one) => one.id === id && one.database === database)?.key === key;
  if (rows.every(isCurrent)) return cluster;
  const rowOf = (key: string): StoredServer | undefined => rows.find((one) => one.key === key);
  // A list with servers of two databases shows that they are one.
  const joined = new Map<number, number>();
  for (const { key, database } of servers) {
    const row = rowOf(key);
    if (row) joined.set(database, row.database);
  }
  const others = (servers.length + rows.length > MAX_SERVERS ? serversInUse(cluster) : servers)
    .filter(({ key }) => !rowOf(key))
    .map((one) => ({ ...one, database: joined.get(one.database) ?? one.database }));
  const list = digest(rows.map(({ id, key, database }) => [id, key, database]).join());
  const isRoutine = lists.includes(list) && rows.length + others.length === servers.length &&
    endpoints.some(({ id, heardAt }) => rowOf(id) !== undefined && now - heardAt < RENAME_MS);
  return {
    ...cluster,
    version: isRoutine ? version : version + 1,
    servers: [...rows, ...others].slice(0, MAX_SERVERS),
    lists: lists.includes(list) ? lists : [list, ...lists].slice(0, MAX_LISTS),
  };
}
