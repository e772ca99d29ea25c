/**
 * Checks that each replica receives and replays the primary's WAL, and checks its replication lag.
 *
 * @module
 */

import type { InspectedServer } from "../facts.ts";
import { type DoctorFinding, finding } from "../finding.ts";
import { count, duration, quoted, size } from "../format.ts";
import { addressOf, type ClusterMembers, hostAndPortOf, nameOf } from "./members.ts";

/** A replica with at least this lag gets a finding. Normal lag is about 1 ms; at 1 s, users notice stale reads. */
export const MAX_LAG_MS = 1_000;

/** Reports only the first failing check of each replica. The checks are ordered from cause to symptom. */
export function checkReplicas(members: ClusterMembers): readonly DoctorFinding[] {
  const checks = [oldTimeline, notReceiving, paused, delayed, lagging, stalled];
  const own = members.replicas.flatMap((replica) => {
    const named = { ...replica, server: nameOf(replica), about: [addressOf(replica)] };
    for (const check of checks) {
      const found = check(named, members);
      if (found !== undefined) return [found];
    }
    return [];
  });
  return [...own, ...unlistedReplicas(members), ...statisticsGrant(members)];
}

type ReplicaCheck = (
  replica: InspectedServer & { readonly server: string; readonly about: readonly string[] },
  members: ClusterMembers,
) => DoctorFinding | undefined;

const oldTimeline: ReplicaCheck = ({ server, about, role }, { primary }) => {
  const [old, newest] = [role.timeline, primary?.role.generation];
  if (primary === undefined || old === undefined || newest === undefined) return undefined;
  if (old >= newest) return undefined;
  return finding("old-timeline", about, { server, old, new: newest, ...hostAndPortOf(primary) });
};

/** Reports a replica that receives no WAL, except at cloud providers, whose replicas may need no WAL receiver. */
const notReceiving: ReplicaCheck = ({ server, about, role, settings }) =>
  role.receiving === false && settings.platform?.kind !== "hosted"
    ? finding("no-changes", about, { server })
    : undefined;

const paused: ReplicaCheck = ({ server, about, isPaused }) =>
  isPaused ? finding("paused", about, { server }) : undefined;

const delayed: ReplicaCheck = ({ server, about, behind, settings: { applyDelay: delay } }) => {
  if (delay === "0" || delay === null) return undefined;
  const entry = behind === undefined ? "late-on-purpose" : "late-on-purpose/balanced";
  return finding(entry, about, { server, delay });
};

const lagging: ReplicaCheck = ({ server, about, vitals: { lagMs = 0 } }) =>
  lagMs < MAX_LAG_MS ? undefined : finding("late", about, { server, lag: duration(lagMs) });

const stalled: ReplicaCheck = ({ server, about, missingBytes }) =>
  missingBytes === undefined ? undefined : finding("late/stalled", about, {
    server,
    size: size(missingBytes),
    time: duration(MAX_LAG_MS),
  });

/** Reports replicas that stream from the primary but were not among the URLs. Cascading replicas are not found. */
function unlistedReplicas(
  { primary, replicas, unknown, platform }: ClusterMembers,
): readonly DoctorFinding[] {
  if (primary === undefined || platform?.kind === "hosted") return [];
  const following = replicas.filter(({ role }) => role.receiving !== false);
  const all = primary.settings.senders.filter(({ isReplica }) => isReplica);
  const more = all.length - following.length - unknown;
  if (more <= 0) return [];
  // With a cluster manager such as Patroni, a proxied address may always lead to the current primary. The client then
  // needs no replica URLs to find a new primary, so the finding is only a note.
  const mayFollow = platform !== undefined && primary.isForwarded;
  const entry = mayFollow ? "unnamed-replicas/forwarded" : "unnamed-replicas";
  const values = { server: nameOf(primary), count: count(more, "replica") };
  return [finding(entry, [addressOf(primary)], values)];
}

/**
 * Suggests granting `pg_read_all_stats`, which lets holdfast measure lag from the WAL receiver's statistics. Suggests
 * nothing without streaming replication (Aurora, a single server), where there is no WAL receiver.
 */
function statisticsGrant({ primary, replicas }: ClusterMembers): readonly DoctorFinding[] {
  const server = replicas.find(({ role }) => role.receiving === true) ??
    (primary?.settings.senders.some(({ isReplica }) => isReplica) ? primary : undefined);
  if (server === undefined || server.settings.readsAllStats) return [];
  const about = [addressOf(primary ?? server)];
  return [finding("statistics-grant", about, { user: quoted(server.settings.user) })];
}
