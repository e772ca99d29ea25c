/**
 * Which of two running primaries takes the writes. The newer server is the promoted one.
 *
 * 1. An operator or holdfast's own failover decides. So does read-only mode that was set for a cutover.
 * 2. A server that was promoted while the primary was down or silent stays the primary: the old one is barred (`decision.ts`).
 * 3. A promoted server beside which the primary was seen to go on is a copy, and is barred.
 * 4. Where nobody saw it, the servers' reports decide, or leave it open.
 *
 * @module
 */

import type { Member } from "../../model/topology.ts";
import { hasLost, isInReadOnlyMode, reportOf, transactionsOf } from "./members.ts";
import {
  BRIEF_MS,
  CONFIRMED_MS,
  type Contest,
  followersLead,
  hasEvidence,
  IDLE_BYTES,
  mayCutOver,
  missingTransactions,
  type PrimaryPolicy,
  RECENT_MS,
} from "./primary-contest.ts";
import { isForeign } from "./system-identifier.ts";

/** Both answer. `older` has the older timeline, or else is listed first; of two clusters it is the one in use. */
export interface Rivals extends Contest {
  readonly older: Member;
  readonly policy?: PrimaryPolicy;
}

/** The WAL of a promotion: its own record, a checkpoint of 120 bytes, and lists of running transactions of 56 each. */
const PROMOTION_BYTES = 512;
/** That of a thawed server: a checkpoint too, and the ten small writes that a pool had under way (our choice). */
const AFTER_FREEZE_BYTES = 3_072;

/** The server that takes the writes; `undefined`: the facts do not decide. */
export function choosePrimary(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  if (isForeign(older, newer)) return isCutover(rivals, older, newer) ? newer : older;
  const isSameTimeline = older.generation === newer.generation;
  if (!hasEvidence(newer)) return isSameTimeline && older.role === "primary" ? older : newer;
  const chosen = chosenByOperator(rivals);
  if (chosen !== undefined) return chosen;
  if (isSameTimeline && isCutover(rivals, newer, older)) return older;
  if (isCutover(rivals, older, newer)) return newer;
  if (hasLost(older) && !hasLost(newer)) return newer;
  if (newer.bar?.reason === "replaced") return older;
  if (isSameTimeline && wasSeenThroughout(newer, older)) return newer;
  return chosenByObservation(rivals);
}

/** Weighs what this client saw of the promotion against what the servers report now. */
function chosenByObservation(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  const reported = chosenByReports(rivals);
  const olderWasSeen = wasSeenThroughout(older, newer);
  const isCopy = hasLost(newer) ? !hasLost(older) : olderWasSeen && !isFenced(older, newer);
  // It had more transactions as a replica, so it is a restored backup.
  const isRestoredBackup = newer.claim?.hadMore === true && newer.role !== "primary";
  if (isCopy || isRestoredBackup) {
    return reported === newer ? chosenIfReportsFavourCopy(rivals) : older;
  }
  if (olderWasSeen) return reported ?? (isRestored(newer) ? older : newer);
  // Without start times no later report could decide.
  return reported ?? (reportOf(older).startedAt === undefined ? older : undefined);
}

/** The reports speak for a copy. Without a store, new clients go by them, so this one must not write elsewhere. */
function chosenIfReportsFavourCopy(rivals: Rivals): Member | undefined {
  const { older, newer, policy, decision } = rivals;
  const hasReplicas = followersLead(rivals) > 0;
  // A failover by another process shows only in the replicas, and a primary whose commits wait for them does not go on.
  const hasStalled = newer.claim?.wasReplica === true && missingTransactions(rivals) === 0;
  if (hasReplicas && (policy?.failover === "automatic" || hasStalled)) return newer;
  const hasRestarted = (older.trend?.restartedAt ?? -Infinity) > (newer.claim?.since ?? 0);
  return decision?.number === undefined && (hasReplicas || hasRestarted) ? undefined : older;
}

/** Whether the older one answered this client from before the promotion until after it. */
function wasSeenThroughout(older: Member, newer: Member): boolean {
  const { since = 0, replicaAt = -Infinity } = newer.claim ?? {};
  const { steadySince = Infinity, restartedAt = -Infinity } = older.trend ?? {};
  const { busySince = Infinity, busyUntil = 0 } = older.load;
  const seenAt = busySince <= replicaAt + CONFIRMED_MS ? Math.max(busyUntil, replicaAt) : replicaAt;
  const coversPromotion = since - seenAt <= CONFIRMED_MS ||
    (isRestored(newer) && reportOf(newer).startedAt !== undefined);
  return coversPromotion && Math.max(steadySince - RECENT_MS, restartedAt) <= replicaAt;
}

/**
 * Housekeeping uses transaction ids and WAL too, and no server tells how many of the older one's are the application's. So
 * the older one wins only against a server that has taken no write.
 */
function chosenByReports(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  if (followersLead(rivals) > 0) return newer;
  if (older.generation === newer.generation) return chosenOnSameTimeline(rivals);
  const { hasWritten, isSubscriber } = reportOf(newer);
  // A standby has the subscriptions of its primary. A server with a subscription that the primary
  // lacks was set up to receive the primary's rows by logical replication.
  if (isSubscriber === true && reportOf(older).isSubscriber === false) return older;
  if (isRestored(newer) && transactionsLead(older, newer) > 0) {
    return hasWritten === true ? undefined : older;
  }
  return followersLead(rivals) < 0 ? chosenIfOlderIsFollowed(rivals) : chosenIfFollowersTie(rivals);
}

/** Both servers have the same timeline number, as two standbys have that were promoted separately. */
function chosenOnSameTimeline(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  if (followersLead(rivals) < 0 || transactionsLead(older, newer) >= 0) return older;
  const hasForkedLater = (reportOf(newer).forkedAt ?? 0) > (reportOf(older).forkedAt ?? 0);
  return hasForkedLater || !hasRunSinceFork(rivals) ? newer : undefined;
}

/**
 * More replicas stream from the older server. That alone does not decide, because replicas that
 * nobody has repointed reconnect to an old primary when it comes back.
 */
function chosenIfOlderIsFollowed(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  const olderLead = transactionsLead(older, newer);
  const olderRanOn = hasRunSinceFork(rivals) || hasOutlivedFork(rivals);
  if (!mayHaveWritten(newer)) return olderLead >= 0 && olderRanOn ? older : undefined;
  const wasFailover = !isRestored(newer) && !olderRanOn;
  const wasCutover = isFenced(older, newer) && isLastinglyReadOnly(older);
  return olderLead < 0 && (wasFailover || wasCutover) ? newer : undefined;
}

/** The replicas favour neither server, or there are none. */
function chosenIfFollowersTie(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  const olderLead = transactionsLead(older, newer);
  const olderNeverStopped = hasRunSinceFork(rivals);
  if (!olderNeverStopped && (olderLead <= 0 || !hasOutlivedFork(rivals))) return newer;
  if (!mayHaveWritten(newer)) {
    return olderLead > 0 && olderNeverStopped && !isFenced(older, newer) ? older : undefined;
  }
  if (isFenced(older, newer) && olderLead < 0) return newer;
  const { position = Infinity } = reportOf(older);
  const { forkedAt = 0, hasWritten } = reportOf(newer);
  // A server that was frozen during the failover keeps its start time. The only sign of the freeze
  // is that the server has written almost no WAL since the fork.
  const olderWasFrozen = olderLead <= 0 && position - forkedAt <= AFTER_FREEZE_BYTES;
  return olderWasFrozen && hasWritten === true ? newer : undefined;
}

/** How many more transaction ids `one` has used than `other`. */
function transactionsLead(one: Member, other: Member): number {
  return transactionsOf(one) - transactionsOf(other);
}

/** Whether the older server has been running without a restart since before the promotion. */
function hasRunSinceFork({ older, newer }: Rivals): boolean {
  return (reportOf(older).startedAt ?? NaN) < earliestFork(newer);
}

/** Whether the older one stopped only after the fork. Crash recovery ends where it stopped, and a shutdown leaves a checkpoint. */
function hasOutlivedFork({ older, newer }: Rivals): boolean {
  const { checkpointPosition = 0, replayedPosition } = reportOf(older);
  const { forkedAt = 0 } = reportOf(newer);
  if (replayedPosition === undefined) return checkpointPosition > forkedAt;
  return replayedPosition - forkedAt > IDLE_BYTES;
}

/** A command holds for the two servers that it names, unless it is older than the fork or the chosen server's start. */
function chosenByOperator({ older, newer, assignment }: Rivals): Member | undefined {
  if (assignment === undefined) return undefined;
  const [from, to] = older.endpoint.id === assignment.to ? [newer, older] : [older, newer];
  const isValid = [newer, to].every((member) => {
    const ageMs = (reportOf(member).reportedAt ?? NaN) - earliestFork(member);
    const since = Number.isNaN(ageMs) ? newer.claim?.since : (member.said?.at ?? 0) - ageMs;
    return assignment.at >= (since ?? 0);
  });
  const isNamed = from.endpoint.id === assignment.from && to.endpoint.id === assignment.to;
  return isNamed && isValid ? to : undefined;
}

/** Whether `from` was put into read-only mode so that `to` takes over. A full disk must not move the writes to a copy. */
function isCutover({ replicas, policy }: Rivals, from: Member, to: Member): boolean {
  if (!isFenced(from, to)) return false;
  const { isSubscriber, followers = 0, forkedAt, hasWritten } = reportOf(to);
  if (isForeign(from, to)) {
    return isLastinglyReadOnly(from) && isSubscriber !== true &&
      (replicas.length === 0 || followers > 0);
  }
  const lead = transactionsLead(from, to);
  if (lead === 0) return true;
  // A promoted replica counts on from its primary's transactions. A copy that is filled in another way does not.
  const isPromoted = forkedAt !== undefined || hasWritten === false ||
    to.claim?.wasReplica === true;
  return isLastinglyReadOnly(from) && !isPromoted &&
    (lead < 0 || (mayCutOver(policy) && replicas.length === 0));
}

/** Whether its read-only mode is more than a moment, or the URL asks for a writable host. */
function isLastinglyReadOnly({ said: lastReport, trend, endpoint }: Member): boolean {
  return (lastReport?.at ?? 0) - (trend?.readOnlySince ?? Infinity) >= BRIEF_MS ||
    endpoint.host?.needsWrites === true;
}

/** Whether it may have taken a write. */
function mayHaveWritten(member: Member): boolean {
  const { hasWritten, position = Infinity, forkedAt = 0 } = reportOf(member);
  return hasWritten ?? position - forkedAt > PROMOTION_BYTES;
}

/** PostgreSQL does not tell when it was promoted: after its start, and after the last commit that it replayed. */
function earliestFork(member: Member): number {
  const { startedAt = NaN, replicatedAt = -Infinity } = reportOf(member);
  return Math.max(startedAt, replicatedAt);
}

function isFenced(one: Member, other: Member): boolean {
  return isInReadOnlyMode(reportOf(one)) && !isInReadOnlyMode(reportOf(other));
}

/** Whether it has left recovery without having followed a primary, as a backup does. */
function isRestored(member: Member): boolean {
  return reportOf(member).forkedAt !== undefined && reportOf(member).hasStreamed !== true;
}
