/**
 * Decides which of two running primaries takes the writes. The *newer* server is the promoted one,
 * and the *fork* is the point at which its timeline left that of the *older* server. A higher
 * timeline alone does not decide, because a restored backup has one too.
 *
 * 1. The choice of an operator or of holdfast's own failover holds. Putting one server into
 *    read-only mode for a cutover counts as such a choice.
 * 2. A server that was promoted while the primary was down or silent stays the primary, and the old
 *    primary is barred (`decision.ts`).
 * 3. If this client saw the primary keep running during the promotion, the promoted server is only
 *    a *copy*, and is barred.
 * 4. If no client saw the promotion, the servers' reports decide. They may leave the choice open.
 *
 * @module
 */

import type { Member } from "../../model/topology.ts";
import { hasLost, isInReadOnlyMode, reportOf, transactionsOf } from "./members.ts";
import { isUnwritten } from "./passed-over.ts";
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

/**
 * Two servers that both answer as primaries. `older` has the lower timeline, or is listed first if
 * the timelines are equal. If they belong to different clusters, `older` is the one in use.
 */
export interface Rivals extends Contest {
  readonly older: Member;
  readonly policy?: PrimaryPolicy;
}

/**
 * The WAL that a promotion writes by itself: its own record, a checkpoint of 120 bytes, and lists
 * of running transactions of 56 bytes each.
 */
const PROMOTION_BYTES = 512;
/**
 * The WAL that a frozen server writes when it resumes: a checkpoint, and the ten small writes that
 * a pool had under way (our choice).
 */
const AFTER_FREEZE_BYTES = 3_072;

/** The server that takes the writes; `undefined`: the facts do not decide. */
export function choosePrimary(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  if (isForeign(older, newer)) return isCutover(rivals, older, newer) ? newer : older;
  const isSameTimeline = older.generation === newer.generation;
  if (!hasEvidence(newer)) return isSameTimeline && older.role === "primary" ? older : newer;
  const chosen = chosenByOperator(rivals);
  if (chosen) return chosen;
  if (givesRoleBack(rivals, older, newer)) return newer;
  if (givesRoleBack(rivals, newer, older)) return older;
  if (isSameTimeline && isCutover(rivals, newer, older)) return older;
  if (isCutover(rivals, older, newer)) return newer;
  if (hasLost(older) && !hasLost(newer)) return newer;
  if (newer.bar?.reason === "replaced") return older;
  const hasKeptRunning = isSameTimeline && wasSeenThroughout(newer, older);
  return unlessAbandoned(rivals, hasKeptRunning ? newer : chosenByObservation(rivals));
}

/**
 * Whether the store has recorded a replaced primary in the place of its absent successor, and it has taken no write. Only
 * the release e701310a wrote such records, which it marked with a baseline.
 */
function givesRoleBack({ decision }: Rivals, present: Member, returned: Member): boolean {
  return decision?.number !== undefined && returned.bar?.reason === "abandoned" &&
    isUnwritten(decision, present);
}

/** The reports do not give the role back to a returned primary that lacks writes of the server which took over. */
function unlessAbandoned(
  { older, newer, decision }: Rivals,
  chosen: Member | undefined,
): Member | undefined {
  const other = chosen === older ? newer : older;
  if (chosen?.bar?.reason !== "abandoned" || decision?.id !== other.endpoint.id) return chosen;
  if (decision.reason === "commanded") return other;
  return isUnwritten(decision, other) ? chosen : undefined;
}

/** Weighs what this client saw of the promotion against what the servers report now. */
function chosenByObservation(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  const reported = chosenByReports(rivals);
  const olderWasSeen = wasSeenThroughout(older, newer);
  const isCopy = hasLost(newer) ? !hasLost(older) : olderWasSeen && !isFenced(older, newer);
  // A server that had more transactions as a replica than it has now was restored from a backup.
  const isRestoredBackup = newer.claim?.hadMore === true && newer.role !== "primary";
  if (isCopy || isRestoredBackup) {
    return reported === newer ? chosenIfReportsFavourCopy(rivals) : older;
  }
  if (olderWasSeen) return reported ?? (isRestored(newer) ? older : newer);
  // If the older server reports no start time, no later report could end a dispute, so that server
  // keeps the role.
  return reported ?? (reportOf(older).startedAt === undefined ? older : undefined);
}

/**
 * This client knows the newer server as a copy, but the servers' reports favour it. Unless a store
 * has recorded the decision, new clients go by those reports. This client must not write to another
 * server than they do, so it may leave the choice open.
 */
function chosenIfReportsFavourCopy(rivals: Rivals): Member | undefined {
  const { older, newer, policy, decision } = rivals;
  const hasReplicas = followersLead(rivals) > 0;
  // A failover by another process shows only in the replicas, which now follow the newer server. An
  // older server whose commits wait for those replicas still answers, but makes no progress.
  const hasStalled = newer.claim?.wasReplica === true && missingTransactions(rivals) === 0;
  if (hasReplicas && (policy?.failover === "automatic" || hasStalled)) return newer;
  const hasRestarted = (older.trend?.restartedAt ?? -Infinity) > (newer.claim?.since ?? -Infinity);
  return decision?.number === undefined && (hasReplicas || hasRestarted) ? undefined : older;
}

/** Whether the older server answered this client from before the promotion until after it. */
function wasSeenThroughout(older: Member, newer: Member): boolean {
  const { since = 0, replicaAt = -Infinity } = newer.claim ?? {};
  const { steadySince = Infinity, restartedAt = -Infinity } = older.trend ?? {};
  const { busySince = Infinity, busyUntil = -Infinity } = older.load;
  const seenAt = busySince <= replicaAt + CONFIRMED_MS ? Math.max(busyUntil, replicaAt) : replicaAt;
  const coversPromotion = since - seenAt <= CONFIRMED_MS ||
    (isRestored(newer) && reportOf(newer).startedAt !== undefined);
  return coversPromotion && Math.max(steadySince - RECENT_MS, restartedAt) <= replicaAt;
}

/**
 * Chooses by the servers' reports alone. Maintenance uses transaction ids and WAL too, and no
 * server reports how many of them were the application's. So more transactions make the server of
 * the older timeline win only against a server that is not known to have taken a write.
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

/**
 * Whether the older server, which has been restarted, stopped only after the fork. After a crash,
 * the end of its recovery shows where it stopped. After a shutdown, its last checkpoint does.
 */
function hasOutlivedFork({ older, newer }: Rivals): boolean {
  const { checkpointPosition = 0, replayedPosition } = reportOf(older);
  const { forkedAt = 0 } = reportOf(newer);
  if (replayedPosition === undefined) return checkpointPosition > forkedAt;
  return replayedPosition - forkedAt > IDLE_BYTES;
}

/**
 * The server that a failover command chose. A command holds only for the two servers that it names,
 * and not if it was given before the fork or before the chosen server's start.
 */
function chosenByOperator({ older, newer, assignment }: Rivals): Member | undefined {
  if (!assignment) return undefined;
  const [from, to] = older.endpoint.id === assignment.to ? [newer, older] : [older, newer];
  const isValid = [newer, to].every((member) => {
    const ageMs = (reportOf(member).reportedAt ?? NaN) - earliestFork(member);
    const since = Number.isNaN(ageMs) ? newer.claim?.since : (member.said?.at ?? -Infinity) - ageMs;
    return assignment.at >= (since ?? -Infinity);
  });
  const isNamed = from.endpoint.id === assignment.from && to.endpoint.id === assignment.to;
  return isNamed && isValid ? to : undefined;
}

/**
 * Whether `from` was put into read-only mode so that `to` takes over. The mode alone does not show
 * that: a full disk can cause it too, and must not move the writes to a copy.
 */
function isCutover({ replicas, policy }: Rivals, from: Member, to: Member): boolean {
  if (!isFenced(from, to)) return false;
  const { isSubscriber, followers = 0, forkedAt, hasWritten } = reportOf(to);
  if (isForeign(from, to)) {
    return isLastinglyReadOnly(from) && isSubscriber !== true &&
      (replicas.length === 0 || followers > 0);
  }
  const lead = transactionsLead(from, to);
  if (lead === 0) return true;
  // A promoted replica continues its primary's transaction ids, so the two counts should be equal.
  // A copy that was filled in another way has transaction ids of its own.
  const isPromoted = forkedAt !== undefined || hasWritten === false ||
    to.claim?.wasReplica === true;
  return isLastinglyReadOnly(from) && !isPromoted &&
    (lead < 0 || (mayCutOver(policy) && replicas.length === 0));
}

/**
 * Whether the server has been in read-only mode for at least `BRIEF_MS`. If the URL asks for a
 * writable host, any duration counts.
 */
function isLastinglyReadOnly({ said: lastReport, trend, endpoint }: Member): boolean {
  return (lastReport?.at ?? -Infinity) - (trend?.readOnlySince ?? Infinity) >= BRIEF_MS ||
    endpoint.host?.needsWrites === true;
}

/** Whether the server may have taken a write since its promotion. */
function mayHaveWritten(member: Member): boolean {
  const { hasWritten, position = Infinity, forkedAt = 0 } = reportOf(member);
  return hasWritten ?? position - forkedAt > PROMOTION_BYTES;
}

/**
 * The earliest time at which the server can have been promoted. PostgreSQL does not report that
 * time, but it is after the server's start and after the last commit that the server replayed.
 */
function earliestFork(member: Member): number {
  const { startedAt = NaN, replicatedAt = -Infinity } = reportOf(member);
  return Math.max(startedAt, replicatedAt);
}

/** Whether `one` is in read-only mode while `other` takes writes. */
function isFenced(one: Member, other: Member): boolean {
  return isInReadOnlyMode(reportOf(one)) && !isInReadOnlyMode(reportOf(other));
}

/** Whether the server left recovery without having streamed WAL, as a restored backup does. */
function isRestored(member: Member): boolean {
  return reportOf(member).forkedAt !== undefined && reportOf(member).hasStreamed !== true;
}
