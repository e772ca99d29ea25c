/**
 * Decides a split brain: which of two servers that claim to be the primary is the right one. Pure,
 * and only used where there are two.
 *
 * A newer generation alone proves nothing: a restored backup has one, and so has a replica that was
 * promoted for a look at its data. These rules decide, in this order:
 *
 * 1. More replicas follow it, by their own reports; if none reports which server it follows, by the
 *    reports of the two.
 * 2. The newer one has every transaction that the rest is known to have. If the older one was gone
 *    before the newer one appeared, the last second does not count: asynchronous replication loses
 *    that much.
 * 3. Else it is the older one. If that does not answer, `sole-primary.ts` decides for how long.
 *
 * Of two with one generation the older one stays, unless it refuses all writes, and the newer one
 * takes them and lacks nothing.
 *
 * A client that has just met both has no past to compare with. Instead of rules 2 and 3 it takes
 * the newer generation, as does a client that has missed the promotion: stray writes must not make
 * an old primary win. More transactions decide within a generation, and against a known backup. A
 * newer one with far more of them wins although replicas follow the other: they may not have been
 * repointed after a failover.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import { isInReadOnlyMode, isSameServer } from "./members.ts";

/** Two servers that claim to be the primary. */
export interface Contest {
  readonly newer: Member;
  /** `undefined`: no other endpoint is believed to be the primary, but replicas may know one. */
  readonly older: Member | undefined;
  readonly replicas: readonly Member[];
  readonly firstRoundUntil?: number | undefined;
}

/** For how long the answers of its rivals confirm a primary (our choice): no platform fails over much faster. */
export const CONFIRMED_MS = 5_000;
/**
 * Two primaries first seen within this time were met together: it is not known when either was
 * promoted (our choice: a probe interval).
 */
const TOGETHER_MS = 10_000;
/**
 * More transactions than an idle server has by itself (our choice): autovacuum makes some, and so
 * does a user who reads its data.
 */
export const FAR_MORE = 100;
/**
 * An idle primary still writes: checkpoints, pages that were only read (Patroni's
 * `maximum_lag_on_failover`).
 */
export const IDLE_BYTES = 1_048_576;
/**
 * At the end of a page, the next record starts behind the next page's header. No replica gets there
 * before that is written.
 */
export const HEADER_BYTES = 40;
/**
 * What asynchronous replicas may lack when their primary dies (our choice): a healthy one's lag is
 * milliseconds.
 */
export const UNDERWAY_MS = 1_000;
/**
 * An endpoint that did not answer this recently is not asked again: a frozen server takes as long
 * not to answer.
 */
export const RECENT_MS = 1_000;

/** The contest between a server that claims to be the primary and the rest. */
export function contestOf(
  { members, firstRoundUntil }: Topology,
  newer: Member,
  older?: Member,
): Contest {
  const replicas = members.filter((m) => {
    const isOther = m.endpoint.id !== newer.endpoint.id && m.endpoint.id !== older?.endpoint.id;
    return isOther && m.said?.report.role === "replica" && m.role !== "foreign";
  });
  return { newer, older, replicas, firstRoundUntil };
}

/** Which one is the primary; `undefined`: an endpoint is still {@link unanswered}. */
export function decideContest(contest: Contest, now: number): "newer" | "older" | undefined {
  const { newer, older } = contest;
  const isSame = older !== undefined && newer.generation === older.generation;
  if (!hasEvidence(newer)) return isSame ? "older" : "newer";
  if (unanswered(contest).length > 0) return undefined;
  if (isRightful(contest)) return "newer";
  const lead = followersLead(contest, isSame);
  if (older !== undefined && areSeenTogether(newer, older, now)) {
    const more = transactionsLead(contest);
    if (lead < 0) return !isSame && more > FAR_MORE ? "newer" : "older";
    return lead > 0 || more > 0 || (!isSame && (more === 0 || !isRestored(newer)))
      ? "newer"
      : "older";
  }
  if (isSame) return "older";
  if (lead !== 0) return lead > 0 ? "newer" : "older";
  return lacksAny(contest) && !mayBeStray(contest) ? "older" : "newer";
}

/** The endpoints that have to answer first: their earlier reports are what is in question. */
export function unanswered(contest: Contest): readonly Member[] {
  const { newer, older, replicas, firstRoundUntil = -Infinity } = contest;
  if (newer.claim === undefined || !hasEvidence(newer)) return [];
  // No report is older than a claim of the first round.
  const since = newer.claim.since <= firstRoundUntil ? -Infinity : newer.claim.since;
  const changedAt = Math.max(since, older?.absence?.since ?? since);
  const missedAt = older?.absence?.at ?? since;
  // Without a rival, a replica that may not tell its timeline cannot outweigh a follower.
  const isFollowed = older?.said === undefined && (newer.said?.report.followers ?? 0) > 0;
  const voters = replicas.filter(({ said }) => !isFollowed || said?.report.timeline !== undefined);
  return [
    ...(older !== undefined && (isOutOfDate(older, since) || since - missedAt > RECENT_MS)
      ? [older]
      : []),
    ...voters.filter((one) => isOutOfDate(one, changedAt) && mayFollowOlder(one, newer, older)),
  ];
}

/**
 * Whether, of two with one generation, only the newer one takes writes, and it has all that the
 * older one has.
 */
export function isRightful(contest: Contest): boolean {
  const { newer, older } = contest;
  if (older === undefined || newer.generation !== older.generation) return false;
  return takesOver(contest) && !lacksAny(contest);
}

/**
 * Whether the newer one gets the writes because the older one is in read-only mode. A full disk or a
 * switchover to a replica must not send them to a replaced primary, a backup or a subscriber.
 */
export function takesOver(contest: Contest): boolean {
  const { newer, older, replicas } = contest;
  const [own, other] = [newer.said?.report, older?.said?.report];
  if (!isInReadOnlyMode(other) || isInReadOnlyMode(own) || isSameServer(own, other)) return false;
  if (newer.claim?.isReplaced === true) return false;
  if (own?.system !== other?.system) {
    return own?.isSubscriber !== true && (replicas.length === 0 || (own?.followers ?? 0) > 0);
  }
  const lead = (newer.generation ?? 0) - (older?.generation ?? 0);
  if (lead < 0) return false;
  const isInDoubt = replicas.length > 0 || isRestored(newer) || newer.claim?.wasReplica === true;
  return !isInDoubt || !lacksAny(contest);
}

/**
 * Whether two were first seen as primaries, and so recently that neither is known to have been in
 * use before the other.
 */
export function areSeenTogether(
  { claim: one }: Member,
  { claim: other }: Member,
  now: number,
): boolean {
  if (one === undefined || other === undefined || one.wasReplica || other.wasReplica) return false;
  if (one.wasFenced === true || other.wasFenced === true) return false;
  return now - Math.min(one.since, other.since) < TOGETHER_MS;
}

/** How many transactions the newer one is known to lack; 0: none, or it is not known. */
export function missingTransactions({ newer, older, replicas }: Contest): number {
  const others = replicas.filter((one) => isOfOlder(one, newer, older));
  return missingBeside(newer, older === undefined ? others : [older, ...others]);
}

/** Whether its report contains anything that could speak for or against it. */
function hasEvidence({ said }: Member): boolean {
  return said?.report.followers !== undefined || said?.report.transactions !== undefined;
}

function isOutOfDate({ absence, said }: Member, at: number): boolean {
  return absence === undefined && said !== undefined && said.at < at;
}

/** Positive: more replicas follow the newer one. */
function followersLead({ newer, older, replicas }: Contest, isSame: boolean): number {
  // Of one generation, a replica's report does not show which of the two it follows.
  const present = isSame ? [] : replicas.filter(({ absence }) => absence === undefined);
  // There may be another server of its generation that has not reported yet.
  const mine = newer.said?.report.followers === 0
    ? 0
    : present.filter(({ said }) =>
      said?.report.receiving === true && said.report.timeline === newer.generation
    ).length;
  const theirs = present.filter((one) => followsOlder(one, newer, older)).length;
  if (mine + theirs > 0) return mine - theirs;
  const others = older?.absence === undefined ? older?.said?.report.followers ?? 0 : 0;
  return (newer.said?.report.followers ?? 0) - others;
}

/**
 * Positive: the newer one has more transactions than all that are known to have the older one's
 * data.
 */
function transactionsLead({ newer, older, replicas }: Contest): number {
  const others = [
    ...(older ? [older] : []),
    ...replicas.filter((one) => isOfOlder(one, newer, older)),
  ];
  const most = Math.max(0, ...others.map(transactionsOf));
  return most === 0 ? 1 : transactionsOf(newer) - most;
}

/**
 * Whether all that only the older one has may have been written after a failover that this client missed: it was not
 * looking, or the older one was restarted meanwhile.
 */
function mayBeStray({ newer, older }: Contest): boolean {
  const { claim, role } = newer;
  if (role === "outdated" || isRestored(newer)) return false;
  if (claim === undefined || claim.hadMore) return false;
  if (older?.trend === undefined || older.absence !== undefined) return false;
  const { restartedAt = -Infinity } = older.trend;
  const { since, replicaAt = -Infinity } = claim;
  return since - replicaAt > CONFIRMED_MS || restartedAt > replicaAt;
}

/** Whether it has left recovery without having followed a primary, as a backup does. */
function isRestored({ said }: Member): boolean {
  return said?.report.forkedAt !== undefined && said.report.hasStreamed !== true;
}

function lacksAny(contest: Contest): boolean {
  const { newer, older, replicas } = contest;
  const { since = 0, forkedAt, hadMore } = newer.claim ?? {};
  const wasGone = older?.said === undefined ||
    (older.absence !== undefined && older.said.at <= since);
  const underwayMs = wasGone ? UNDERWAY_MS : 0;
  if (hadMore || replicas.some((one) => hasMore(one, { newer, older, underwayMs }))) return true;
  if (older?.said === undefined) return false;
  const { absence, said } = older;
  const has = forkedAt ?? newer.said?.report.position ?? Infinity;
  if (wasGone && absence?.position !== undefined && has !== Infinity) {
    return absence.position - has > HEADER_BYTES;
  }
  return missingBeside(newer, [older]) > 0 || (said.report.position ?? 0) - has > IDLE_BYTES;
}

/**
 * Whether a replica has a transaction that the newer primary lacked when it was promoted, apart
 * from the last ones.
 */
function hasMore(
  replica: Member,
  { newer, older, underwayMs }: Omit<Contest, "replicas"> & { readonly underwayMs: number },
): boolean {
  const { claim } = newer;
  const replicatedAt = replica.said?.report.replicatedAt;
  if (replicatedAt !== undefined && claim?.replicatedAt !== undefined) {
    return replicatedAt - claim.replicatedAt > underwayMs;
  }
  return isOfOlder(replica, newer, older) && missingBeside(newer, [replica]) > 0;
}

function missingBeside({ claim }: Member, others: readonly Member[]): number {
  const has = claim?.transactions ?? Infinity;
  return Math.max(0, ...others.map((one) => transactionsOf(one) - has));
}

export function transactionsOf({ said }: Member): number {
  return said?.report.transactions ?? 0;
}

function followsOlder(replica: Member, newer: Member, older: Member | undefined): boolean {
  return replica.said?.report.timeline !== undefined && mayFollowOlder(replica, newer, older);
}

function mayFollowOlder(replica: Member, newer: Member, older: Member | undefined): boolean {
  const { receiving, timeline } = replica.said?.report ?? {};
  return receiving === true && (timeline === undefined || isOfOlder(replica, newer, older));
}

/** Whether a replica has the older one's changes, and not those of an earlier primary. */
function isOfOlder(
  { role, said }: Member,
  { generation = 0 }: Member,
  older: Member | undefined,
): boolean {
  const timeline = said?.report.timeline;
  if (timeline === undefined) return role === "replica";
  return older?.generation === undefined ? timeline < generation : timeline === older.generation;
}
