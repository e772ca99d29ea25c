/**
 * Whether the replicas get what the primary writes, and how late.
 *
 * @module
 */

import type { Server } from "../facts.ts";
import { type Finding, finding } from "../finding.ts";
import { count, duration, quoted, size } from "../words.ts";
import { addressOf, hostAndPortOf, type Members, nameOf } from "./members.ts";

/** A replica applies most changes within a millisecond; a second is felt by whoever reads what they wrote. */
export const LATE_MS = 1_000;

/** Of each replica what explains the rest. */
export function replicasOf(members: Members): readonly Finding[] {
  const checks = [oldTimeline, noChanges, paused, lateOnPurpose, late, stalled];
  const own = members.replicas.flatMap((replica) => {
    const named = { ...replica, server: nameOf(replica), about: [addressOf(replica)] };
    for (const check of checks) {
      const found = check(named, members);
      if (found !== undefined) return [found];
    }
    return [];
  });
  return [...own, ...unnamed(members), ...statisticsGrant(members)];
}

type Check = (
  replica: Server & { readonly server: string; readonly about: readonly string[] },
  members: Members,
) => Finding | undefined;

const oldTimeline: Check = ({ server, about, role }, { primary }) => {
  const [old, newest] = [role.timeline, primary?.role.generation];
  if (primary === undefined || old === undefined || newest === undefined) return undefined;
  if (old >= newest) return undefined;
  return finding("old-timeline", about, { server, old, new: newest, ...hostAndPortOf(primary) });
};

/** Some providers replicate in ways of their own, which the server does not know of. */
const noChanges: Check = ({ server, about, role, settings }) =>
  role.receiving === false && settings.platform?.kind !== "hosted"
    ? finding("no-changes", about, { server })
    : undefined;

const paused: Check = ({ server, about, isPaused }) =>
  isPaused ? finding("paused", about, { server }) : undefined;

const lateOnPurpose: Check = ({ server, about, behind, settings: { applyDelay: delay } }) => {
  if (delay === "0" || delay === null) return undefined;
  const entry = behind === undefined ? "late-on-purpose" : "late-on-purpose/balanced";
  return finding(entry, about, { server, delay });
};

const late: Check = ({ server, about, vitals: { lagMs = 0 } }) =>
  lagMs < LATE_MS ? undefined : finding("late", about, { server, lag: duration(lagMs) });

const stalled: Check = ({ server, about, missingBytes }) =>
  missingBytes === undefined
    ? undefined
    : finding("late/stalled", about, { server, size: size(missingBytes), time: duration(LATE_MS) });

/** A replica that follows another one counts there. */
function unnamed({ primary, replicas, unknown, platform }: Members): readonly Finding[] {
  if (primary === undefined || platform?.kind === "hosted") return [];
  const following = replicas.filter(({ role }) => role.receiving !== false);
  const all = primary.settings.senders.filter(({ isReplica }) => isReplica);
  const more = all.length - following.length - unknown;
  if (more <= 0) return [];
  // The platform's load balancer follows the primary; one server's own address does not.
  const mayFollow = platform !== undefined && primary.isForwarded;
  const entry = mayFollow ? "unnamed-replicas/forwarded" : "unnamed-replicas";
  const values = { server: nameOf(primary), count: count(more, "replica") };
  return [finding(entry, [addressOf(primary)], values)];
}

/** The grant shows what a WAL receiver knows, so it is of no use where there is none (Aurora, a lone server). */
function statisticsGrant({ primary, replicas }: Members): readonly Finding[] {
  const one = replicas.find(({ role }) => role.receiving === true) ??
    (primary?.settings.senders.some(({ isReplica }) => isReplica) ? primary : undefined);
  if (one === undefined || one.settings.readsAllStats) return [];
  const about = [addressOf(primary ?? one)];
  return [finding("statistics-grant", about, { user: quoted(one.settings.user) })];
}
