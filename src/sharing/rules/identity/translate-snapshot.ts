/**
 * Translates a snapshot from the store's keys to the ids that were last reported, and from those to a client's own.
 *
 * @module
 */

import type { ServerName, Snapshot } from "../../../model/shared-state.ts";
import type { Cluster } from "../state.ts";
import { unusedId } from "./register.ts";
import { databasesOf, matchServers } from "./server-name.ts";

/** The id that a snapshot shows for a key. Of two servers with one id, the earlier one is shown as `id~2`. */
export function shownIds({ servers = [], endpoints }: Cluster): (key: string) => string {
  const ids = new Map<string, string>();
  const shown = (key: string, id = key): string => ids.get(key) ?? unusedId(id, [...ids.values()]);
  for (const { key, id } of servers) ids.set(key, shown(key, id));
  for (const { id } of endpoints) ids.set(id, shown(id));
  return (key) => shown(key);
}

function renamed(snapshot: Snapshot, idOf: (id: string) => string): Snapshot {
  const { endpoints, assignment } = snapshot;
  return {
    ...snapshot,
    endpoints: endpoints.map((one) => ({ ...one, id: idOf(one.id) })),
    ...(assignment &&
      { assignment: { ...assignment, from: idOf(assignment.from), to: idOf(assignment.to) } }),
  };
}

/** The snapshot of this state as it leaves the store. */
export function withShownIds(cluster: Cluster, snapshot: Snapshot): Snapshot {
  if (!cluster.servers) return snapshot;
  const idOf = shownIds(cluster);
  const servers = cluster.servers.map(({ key, ...row }) => ({ ...row, id: idOf(key) }));
  return { ...renamed(snapshot, idOf), servers };
}

/** What the snapshot says about a client's servers, under the client's ids. It may have been made for another client. */
export function withOwnIds(snapshot: Snapshot, names: readonly ServerName[] | undefined): Snapshot {
  const { servers, assignment, ...rest } = snapshot;
  if (!servers || !names) return snapshot;
  const databases = databasesOf(names, servers);
  const matches = matchServers(
    names,
    servers.filter(({ database }) => databases.includes(database)),
  );
  const ids = new Map([...matches].map(([id, shown]) => [shown.id, id]));
  for (const { id } of names) {
    if (!matches.has(id) && !servers.some((one) => one.id === id)) ids.set(id, id);
  }
  const isOwn = assignment !== undefined && ids.has(assignment.to);
  return renamed(
    {
      ...rest,
      endpoints: rest.endpoints.filter(({ id }) => ids.has(id)),
      ...(isOwn ? { assignment } : {}),
    },
    (id) => ids.get(id) ?? unusedId(id, names.map((one) => one.id)),
  );
}
