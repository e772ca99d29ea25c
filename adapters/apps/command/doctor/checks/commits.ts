/**
 * Checks synchronous replication: finds commits that wait for no replica, or for more replicas than are streaming.
 *
 * @module
 */

import type { InspectedServer } from "../facts.ts";
import { type DoctorFinding, finding } from "../finding.ts";
import { list, quoted } from "../format.ts";
import { addressOf, type ClusterMembers, nameOf } from "./members.ts";

/** With these values of `synchronous_commit`, no commit waits for a replica, despite `synchronous_standby_names`. */
const LOCAL: ReadonlySet<string> = new Set(["off", "local"]);
/** The values of `pg_settings.source` that override the server's configuration, so `ALTER SYSTEM` would not help. */
const OVERRIDING_SOURCES: ReadonlySet<string> = new Set([
  "global",
  "database",
  "user",
  "database user",
  "client",
  "session",
]);

export function checkCommits(
  { primary, replicas, platform }: ClusterMembers,
): readonly DoctorFinding[] {
  if (primary === undefined) return [];
  const { senders, quorum, synchronousCommit } = primary.settings;
  const names = senders.filter(({ isReplica }) => isReplica).map(({ name }) => name);
  const isHosted = platform?.kind === "hosted";
  // `hasReplicas` includes disconnected replicas, since they can still be promoted. At a cloud provider it includes
  // only replicas with a WAL sender: the others may share the primary's storage, and need no synchronous replication.
  const hasReplicas = names.length > 0 || (replicas.length > 0 && !isHosted);
  const isListed = quorum.count > 0;
  const isLocal = LOCAL.has(synchronousCommit.value);
  return [
    ...hasReplicas && !isListed ? [noSynchronousStandbys(primary, names)] : [],
    ...hasReplicas && isLocal ? [localCommits(primary)] : [],
    ...isListed && !isLocal && !isHosted ? tooFewStandbys(primary) : [],
    ...platform === undefined ? sameName(primary, names) : [],
  ];
}

function noSynchronousStandbys(primary: InspectedServer, names: readonly string[]): DoctorFinding {
  const [server, about] = [nameOf(primary), [addressOf(primary)]];
  return names.length < 2
    ? finding("asynchronous/one-replica", about, { server })
    : finding("asynchronous", about, { server, names: standbyNamesValue(1, names) });
}

function localCommits(primary: InspectedServer): DoctorFinding {
  const { synchronousCommit: { value, source }, user, database } = primary.settings;
  const values = { server: nameOf(primary), value, user: quoted(user), database: quoted(database) };
  const entry = OVERRIDING_SOURCES.has(source)
    ? "asynchronous/role-setting"
    : "asynchronous/server-setting";
  return finding(entry, [addressOf(primary)], values);
}

function tooFewStandbys(primary: InspectedServer): readonly DoctorFinding[] {
  const { count: needed, names } = primary.settings.quorum;
  const streaming = primary.settings.senders.filter(({ streams }) => streams);
  const counted = streaming.filter(({ name }) => names.includes("*") || names.includes(name));
  if (counted.length >= needed) return [];
  const left = streaming.filter(({ isReplica }) => isReplica).map(({ name }) => name);
  return [finding("commits-wait", [addressOf(primary)], {
    server: nameOf(primary),
    needed,
    names: list(names),
    there: counted.length === 0 ? "none" : counted.length,
    streaming: standbyNamesValue(Math.min(needed, left.length), left),
  })];
}

function sameName(primary: InspectedServer, names: readonly string[]): readonly DoctorFinding[] {
  const name = names.find((candidate, i) => names.indexOf(candidate) !== i);
  if (name === undefined) return [];
  return [finding("same-name", [addressOf(primary)], { server: nameOf(primary), name })];
}

/** A value for `synchronous_standby_names`, with the names quoted, and escaped for use in an SQL string literal. */
function standbyNamesValue(count: number, names: readonly string[]): string {
  const all = [...new Set(names)].toSorted().map(quoted).join(", ");
  return count === 0 ? "" : `ANY ${count} (${all})`.replaceAll("'", "''");
}
