/**
 * Translates an event from its sender's ids to the store's keys, and applies it to the sender's database alone.
 *
 * @module
 */

import type { Command, ServerName } from "../../../model/shared-state.ts";
import type { ClusterEvent } from "../event.ts";
import { type Cluster, MAX_ENDPOINTS, type StoredServer } from "../state.ts";
import { changePart, databaseOf, partOf } from "./database-state.ts";
import { assignmentsOf, register, rowsFor, unusedId } from "./register.ts";
import { shownIds } from "./translate-snapshot.ts";

/** Whom an event is about. */
interface Subject {
  readonly rows: readonly StoredServer[];
  readonly databases: readonly number[];
  readonly keyOf: (id: string) => string;
}

/** Runs `step` with the state of each database that the event is about. It sees keys as ids, and a report without servers. */
export function stepByServer<E extends ClusterEvent>(
  before: Cluster,
  event: E,
  now: number,
  step: (part: Cluster, event: E) => Cluster,
): Cluster {
  if ((before.servers ?? namesIn(event)) === undefined) return step(before, event);
  const registered = register(before, senderOf(before, event)?.rows ?? [], now);
  return subjectsOf(registered, event).reduce((cluster, { databases, keyOf }) => {
    const translated = withKeys(cluster, event, keyOf) as E; // the type of the event stays
    return changePart(cluster, databases, now, (part) => step(part, translated));
  }, registered);
}

/** The state that answers an event: that of the sender's database, or all of it for a sender without endpoints. */
export function stateFor(cluster: Cluster, event: ClusterEvent): Cluster {
  const { servers } = cluster;
  const databases = senderOf(cluster, event)?.databases ?? [];
  if (!servers || databases.length === 0) return cluster;
  // A command may name an endpoint that the sender is about to add.
  const unnamed = databases.includes(0) ? [] : partOf(cluster, [0]).endpoints
    .filter(({ circuit, removed }) => circuit.phase === "isolated" || removed);
  const part = partOf(cluster, databases);
  return {
    ...part,
    endpoints: [...part.endpoints, ...unnamed],
    servers: servers.filter(({ database }) => databases.includes(database)),
  };
}

/** The key of the endpoint that the event's sender knows by this id. */
export function keyFor(cluster: Cluster, event: ClusterEvent, id: string): string {
  return senderOf(cluster, event)?.keyOf(id) ?? id;
}

function namesIn(event: ClusterEvent): readonly ServerName[] | undefined {
  if (event.type === "report") return event.report.servers;
  if (event.type === "claim") return event.request.servers;
  return event.type === "command" ? event.command.servers : undefined;
}

function subjectOf({ servers = [] }: Cluster, rows: readonly StoredServer[]): Subject {
  return {
    rows,
    databases: rows.map(({ database }) => database),
    keyOf: (id) =>
      rows.find((one) => one.id === id)?.key ?? unusedId(id, servers.map(({ key }) => key)),
  };
}

function senderOf(cluster: Cluster, event: ClusterEvent): Subject | undefined {
  const names = namesIn(event);
  if (names) return subjectOf(cluster, rowsFor(cluster, names));
  if (event.type === "tick" || event.type === "command") return undefined;
  // The ids of a process that names no servers are keys.
  const keys = event.type === "claim"
    ? [event.request.endpoint]
    : event.report.endpoints.map(({ id }) => id);
  return {
    rows: keys.flatMap((key) => cluster.servers?.find((one) => one.key === key) ?? []).map((
      one,
    ) => ({ ...one, id: one.key })),
    databases: keys.map((key) => databaseOf(cluster, key)),
    keyOf: (id) => id,
  };
}

function subjectsOf(cluster: Cluster, event: ClusterEvent): readonly Subject[] {
  const sender = senderOf(cluster, event);
  if (sender) return [sender];
  const { servers = [] } = cluster;
  const shown = shownIds(cluster);
  const all = [...new Set(servers.map(({ database }) => database))].map((database) => {
    const rows = servers.filter((one) => one.database === database);
    return subjectOf(cluster, [...rows, ...rows.map((one) => ({ ...one, id: shown(one.key) }))]);
  });
  const unnamed = { ...subjectOf(cluster, []), databases: [0] };
  if (event.type !== "command") return [...all, unnamed];
  const meant = all.filter((one) => isCommanded(cluster, event.command, one));
  return meant.length > 0 ? meant : [unnamed];
}

/** A command from outside a client means each database that has the id, and a failback the latest failover. */
function isCommanded(cluster: Cluster, command: Command, { databases, keyOf }: Subject): boolean {
  const key = command.type === "failback"
    ? assignmentsOf(cluster).toSorted((one, other) => other.at - one.at)[0]?.to
    : keyOf(command.type === "failover" ? command.to : command.endpoint);
  return key !== undefined && databases.includes(databaseOf(cluster, key));
}

function withKeys(
  { endpoints: stored }: Cluster,
  event: ClusterEvent,
  keyOf: Subject["keyOf"],
): ClusterEvent {
  if (event.type === "tick") return event;
  if (event.type === "claim") {
    const { request } = event;
    return { ...event, request: { ...request, endpoint: keyOf(request.endpoint) } };
  }
  if (event.type === "report") {
    const { servers: _, ...report } = event.report;
    const room = Math.max(0, MAX_ENDPOINTS - stored.length);
    const keyed = report.endpoints.map((one) => ({ ...one, id: keyOf(one.id) }));
    const excess = keyed.filter(({ id }) => !stored.some((one) => one.id === id)).slice(room);
    const endpoints = keyed.filter((one) => !excess.includes(one));
    return { ...event, report: { ...report, endpoints } };
  }
  const { command } = event;
  if (command.type === "failback") return event;
  return {
    ...event,
    command: command.type === "failover"
      ? { ...command, from: keyOf(command.from), to: keyOf(command.to) }
      : { ...command, endpoint: keyOf(command.endpoint) },
  };
}
