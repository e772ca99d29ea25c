/**
 * Checks the application's connection pools against the servers' connection limits.
 *
 * @module
 */

import type { Application, InspectedServer } from "../facts.ts";
import { type DoctorFinding, finding } from "../finding.ts";
import { count, list } from "../format.ts";
import { addressOf, type ClusterMembers, nameOf } from "./members.ts";

/**
 * A server is reported as nearly full when this fraction of its connections is in use. Backups, migrations and psql
 * sessions need the remainder.
 */
const NEARLY_FULL_RATIO = 0.9;

export function checkConnections(
  { primary, stale, replicas }: ClusterMembers,
  application: Application,
): readonly DoctorFinding[] {
  const all = [...primary === undefined ? [] : [primary], ...stale, ...replicas];
  // Servers behind a pooler are not checked: the pooler has its own limits, which ordinary clients cannot read.
  const direct = all.filter(({ pooler }) => pooler === undefined);
  const pooled = [...new Set(all.filter(({ pooler }) => pooler !== undefined).map(addressOf))];
  const found = direct.flatMap(nearlyFull);
  if (pooled.length > 0) found.push(finding("behind-pooler", pooled, { servers: list(pooled) }));
  // Servers usually have the same settings, so only the server with the lowest limit is reported.
  const [mostLimited] = direct.toSorted((a, b) => limitOf(a) - limitOf(b));
  return mostLimited === undefined ? found : [...found, ...checkCapacity(mostLimited, application)];
}

/** The lowest of the connection limits of the server, the role and the database. */
function limitOf({ vitals, settings: { roleLimit, databaseLimit } }: InspectedServer): number {
  const limits = [vitals.connectionsMax ?? Infinity, roleLimit, databaseLimit];
  return Math.min(...limits.filter((limit) => limit >= 0));
}

function nearlyFull(server: InspectedServer): readonly DoctorFinding[] {
  const { connectionsUsed: used, connectionsMax: most } = server.vitals;
  if (used === undefined || most === undefined || used < NEARLY_FULL_RATIO * most) return [];
  return [finding("nearly-full", [addressOf(server)], { server: nameOf(server), used, most })];
}

function checkCapacity(
  mostLimited: InspectedServer,
  { processes, pool }: Application,
): readonly DoctorFinding[] {
  const [server, about] = [nameOf(mostLimited), [addressOf(mostLimited)]];
  const most = limitOf(mostLimited);
  if (most === Infinity) return [];
  if (processes === undefined) {
    const enough = count(Math.floor(most / pool), "process", "processes");
    return [finding("room", about, { server, most, pool, processes: enough })];
  }
  const wanted = processes * pool;
  if (wanted <= most) return [];
  const fits = Math.floor(most / processes);
  if (fits < 1) return [finding("too-many-processes", about, { server, processes, most })];
  return [
    finding("too-many-connections", about, { server, processes, pool, wanted, most, fits }),
  ];
}
