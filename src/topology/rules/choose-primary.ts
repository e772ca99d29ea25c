/**
 * Which of two running primaries takes the writes. The newer server is the promoted one. In outline, the first of these
 * facts that holds decides:
 *
 * 1. An operator or holdfast's own failover has chosen one: that one.
 * 2. More replicas follow the newer, or the older is read-only and has no more transactions: the newer.
 * 3. The newer is a restored backup with fewer transactions, or more replicas follow the older: the older.
 * 4. The older was started after the promotion: the newer.
 * 5. The older has run all along, is writable, and has more transactions: the older.
 * 6. The older has written almost nothing since, as after a freeze, and the newer has taken writes: the newer.
 * 7. Otherwise neither.
 *
 * The servers' reports decide, so that all clients agree. What a client has seen earlier never leads it to another server
 * than they do: it settles what they leave open, and it stops the writes where it contradicts them.
 *
 * @module
 */

import type { Member } from "../../model/topology.ts";
import { isInReadOnlyMode, reportOf, transactionsOf } from "./members.ts";
import {
  BRIEF_MS,
  CONFIRMED_MS,
  type Contest,
  followersLead,
  hasEvidence,
  IDLE_BYTES,
  lacksAny,
  RECENT_MS,
} from "./primary-contest.ts";
import { isForeign } from "./system-identifier.ts";

/** Both answer. `older` has the older timeline, or else is listed first; of two clusters it is the one in use. */
export interface Rivals extends Contest {
  readonly older: Member;
  /** Whether the options let lasting read-only mode move the writes. */
  readonly mayCutOver?: boolean;
}

/** More transactions than autovacuum makes, or than were under way when a server froze (our choice). */
export const FAR_MORE = 100;
/** The WAL of a promotion: its own record, a checkpoint of 120 bytes, and lists of running transactions of 56 each. */
const PROMOTION_BYTES = 512;
/** That of a thawed server: a checkpoint too, and the ten small writes that a pool had under way (our choice). */
const THAWED_BYTES = 3_072;

/** The server that takes the writes; `undefined`: the facts do not decide. */
export function choosePrimary(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  if (isForeign(older, newer)) return isCutover(rivals, older, newer) ? newer : older;
  const isSame = older.generation === newer.generation;
  if (!hasEvidence(newer)) return isSame && older.role === "primary" ? older : newer;
  const chosen = chosenByOperator(rivals);
  if (chosen !== undefined) return chosen;
  if (isSame && isCutover(rivals, newer, older)) return older;
  if (isCutover(rivals, older, newer) || followersLead(rivals) > 0) return newer;
  const [reported, remembered] = [chosenByReports(rivals), chosenEarlier(rivals)];
  if (reported !== undefined && !losesWrites(rivals, reported, remembered)) return reported;
  // Without start times no later report could decide.
  if (reportOf(older).startedAt === undefined) {
    return reported === older ? newer : remembered ?? older;
  }
  return reported === undefined && stillHolds(rivals, remembered) ? remembered : undefined;
}

function chosenByReports(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  const lead = leadOf(rivals);
  const isFollowed = followersLead(rivals) < 0;
  if (older.generation === newer.generation) {
    if (isFollowed || lead >= 0) return older;
    const isForkedLater = (reportOf(newer).forkedAt ?? 0) > (reportOf(older).forkedAt ?? 0);
    return isForkedLater || !hasRunSinceFork(rivals) ? newer : undefined;
  }
  if (isRestored(newer) && lead > 0) return older;
  const chosen = chosenByHistory(rivals);
  const isLeft = chosen === newer || !isFollowed || isLasting(older);
  if (isFenced(older, newer) && lead < 0 && isLeft) return newer;
  if (!isFollowed) return chosen;
  // Replicas that nobody has repointed return to an old primary.
  const isInDoubt = chosen === newer || (lead < 0 && reportOf(newer).forkedAt === undefined);
  if (!isInDoubt || lead > FAR_MORE) return older;
  return lead < -FAR_MORE && !hasRunSinceFork(rivals) ? newer : undefined;
}

/** A server that was frozen shows no break in its run, only that it has written nothing since. */
function chosenByHistory(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  const { position = Infinity, checkpointPosition = 0, replayedPosition } = reportOf(older);
  const { forkedAt = 0, hasWritten } = reportOf(newer);
  if (!hasRunSinceFork(rivals)) {
    // It may have stopped only after the fork. Crash recovery ends where it stopped, and a shutdown leaves a checkpoint.
    const hasOutlivedFork = replayedPosition === undefined
      ? checkpointPosition > forkedAt
      : replayedPosition - forkedAt > IDLE_BYTES;
    return hasOutlivedFork && isAhead(rivals) ? undefined : newer;
  }
  if (isAhead(rivals)) return isFenced(older, newer) ? undefined : older;
  const hasTakenOver = leadOf(rivals) < 0 ||
    (leadOf(rivals) === 0 && hasWritten === true && isInUse(newer));
  return hasTakenOver && position - forkedAt <= THAWED_BYTES ? newer : undefined;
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
function isCutover({ replicas, mayCutOver }: Rivals, from: Member, to: Member): boolean {
  if (!isFenced(from, to)) return false;
  const { isSubscriber, followers = 0, forkedAt, hasWritten } = reportOf(to);
  if (isForeign(from, to)) {
    return isLasting(from) && isSubscriber !== true && (replicas.length === 0 || followers > 0);
  }
  const lead = transactionsOf(from) - transactionsOf(to);
  if (lead === 0) return true;
  // A promoted replica counts on from its primary's transactions. A copy that is filled in another way does not.
  const isPromoted = forkedAt !== undefined || hasWritten === false ||
    to.claim?.wasReplica === true;
  return isLasting(from) && !isPromoted &&
    (lead < 0 || (mayCutOver === true && replicas.length === 0));
}

/** Whether its read-only mode is more than a moment, or the URL asks for a writable host. */
function isLasting({ said, trend, endpoint }: Member): boolean {
  return (said?.at ?? 0) - (trend?.readOnlySince ?? Infinity) >= BRIEF_MS ||
    endpoint.host?.needsWrites === true;
}

/** The winner that this client remembers, or else the one that it saw take writes at the promotion. */
function chosenEarlier({ older, newer }: Rivals): Member | undefined {
  const { wins, since = 0, replicaAt = -Infinity, hadMore } = newer.claim ?? {};
  const hasWon = wins?.[older.endpoint.id];
  if (hasWon !== undefined) return hasWon ? newer : older;
  if (since - replicaAt > CONFIRMED_MS && hadMore !== true && !isRestored(newer)) return undefined;
  const { steadySince = Infinity, restartedAt = -Infinity } = older.trend ?? {};
  if (Math.max(steadySince - RECENT_MS, restartedAt) <= replicaAt) {
    return isFenced(older, newer) && !isRestored(newer) ? newer : older;
  }
  return older.claim?.isReplaced === true ? newer : undefined;
}

/** The winner to remember. A server that has merely had no writes yet has not lost for good. */
export function lastingWinner(rivals: Rivals): Member | undefined {
  const { older, newer } = rivals;
  const chosen = choosePrimary(rivals);
  const isProven = chosen === older || !hasRunSinceFork(rivals) || followersLead(rivals) > 0;
  return (isProven ? chosen : undefined) ?? chosenEarlier(rivals) ??
    (isFenced(older, newer) ? chosen : undefined);
}

/** Whether no client can have had reason to choose the other server since. */
function stillHolds(rivals: Rivals, remembered: Member | undefined): boolean {
  const { older, newer } = rivals;
  if (remembered === newer) return !isAhead(rivals) || isFenced(older, newer);
  return isAhead(rivals) || (older.trend?.restartedAt ?? -Infinity) < (newer.claim?.since ?? 0);
}

/** Whether this client knows of acknowledged writes that a change to `chosen` would give up. */
function losesWrites(rivals: Rivals, chosen: Member, remembered: Member | undefined): boolean {
  const { older } = rivals;
  if (chosen.role === "primary" || chosen === remembered) return false;
  if (chosen === older) return remembered !== undefined || older.claim?.isReplaced === true;
  return remembered === older && lacksAny(rivals);
}

/** How many more transactions the older one has. */
function leadOf({ older, newer }: Rivals): number {
  return transactionsOf(older) - transactionsOf(newer);
}

/** Whether the older one has gone on taking writes. Beside a newer one in use, a few may be from before a freeze. */
function isAhead(rivals: Rivals): boolean {
  return leadOf(rivals) > (isInUse(rivals.newer) && hasRunSinceFork(rivals) ? FAR_MORE : 0);
}

/** Whether it may have taken a write. A former primary, or a copy of a stopped one, has kept its counters of rows. */
function isInUse(member: Member): boolean {
  const { hasWritten, position = Infinity, forkedAt = 0 } = reportOf(member);
  return hasWritten !== false && position - forkedAt > PROMOTION_BYTES;
}

function hasRunSinceFork({ older, newer }: Rivals): boolean {
  return (reportOf(older).startedAt ?? NaN) < earliestFork(newer);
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
