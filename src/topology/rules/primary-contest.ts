/**
 * The evidence about a server that claims the primary's role: who has to answer first, whom the replicas follow, and
 * whether it lacks transactions. `choose-primary.ts` weighs it while the primary answers, `primary-claims.ts` otherwise.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import { reportOf, transactionsOf } from "./members.ts";

/** Two servers that claim to be the primary. */
export interface Contest extends Pick<Topology, "assignment" | "decision" | "firstRoundUntil"> {
  readonly newer: Member;
  /** `undefined`: no other endpoint is believed to be the primary, but replicas may know one. */
  readonly older: Member | undefined;
  readonly replicas: readonly Member[];
}

/** The options that decide whether, and how soon, another primary is followed. */
export interface PrimaryPolicy {
  readonly failover: "manual" | "automatic";
  readonly onHistoryChange: "follow" | "refuse";
}

/** Whether lasting read-only mode may move the writes to a server that lacks some. */
export function mayCutOver(policy: PrimaryPolicy | undefined): boolean {
  return policy?.onHistoryChange === "follow" && policy.failover === "manual";
}

/** For how long the answers of its rivals confirm a primary (our choice): no platform fails over much faster. */
export const CONFIRMED_MS = 5_000;
/** A restart, a switchover or a moment of read-only mode is usually over within this time (our choice). */
export const BRIEF_MS = 10_000;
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
export function contestOf(topology: Topology, newer: Member, older?: Member): Contest {
  const replicas = topology.members.filter((m) => {
    const isOther = m.endpoint.id !== newer.endpoint.id && m.endpoint.id !== older?.endpoint.id;
    return isOther && m.said?.report.role === "replica" && m.role !== "foreign";
  });
  return { ...topology, newer, older, replicas };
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
  const isFollowed = older?.said === undefined && (reportOf(newer).followers ?? 0) > 0;
  const voters = replicas.filter(({ said: lastReport }) =>
    !isFollowed || lastReport?.report.timeline !== undefined
  );
  // Two servers' transactions can only be compared at about the same time.
  const comparedAt = Math.max(since, (newer.said?.at ?? 0) - RECENT_MS);
  return [
    ...(older !== undefined && (isOutOfDate(older, comparedAt) || since - missedAt > RECENT_MS)
      ? [older]
      : []),
    ...voters.filter((one) => isOutOfDate(one, changedAt) && mayFollowOlder(one, newer, older)),
  ];
}

/** How many transactions the newer one is known to lack; 0: none, or it is not known. */
export function missingTransactions({ newer, older, replicas }: Contest): number {
  const others = replicas.filter((one) => isOnOlderTimeline(one, newer, older));
  return missingComparedWith(newer, older === undefined ? others : [older, ...others]);
}

/** Whether its report contains anything that could speak for or against it. */
export function hasEvidence({ said: lastReport }: Member): boolean {
  return lastReport?.report.followers !== undefined ||
    lastReport?.report.transactions !== undefined;
}

function isOutOfDate({ absence, said: lastReport }: Member, at: number): boolean {
  return absence === undefined && lastReport !== undefined && lastReport.at < at;
}

/** Positive: more replicas follow the newer one. */
export function followersLead({ newer, older, replicas }: Contest): number {
  const isSameTimeline = newer.generation === older?.generation;
  // Of one generation, a replica's report does not show which of the two it follows.
  const present = isSameTimeline ? [] : replicas.filter(({ absence }) => absence === undefined);
  // There may be another server of its generation that has not reported yet.
  const followingNewer = reportOf(newer).followers === 0
    ? 0
    : present.filter(({ said: lastReport }) =>
      lastReport?.report.receiving === true && lastReport.report.timeline === newer.generation
    ).length;
  const followingOlder =
    present.filter((one) =>
      reportOf(one).timeline !== undefined && mayFollowOlder(one, newer, older)
    ).length;
  if (followingNewer + followingOlder > 0) return followingNewer - followingOlder;
  const others = older?.absence === undefined ? older?.said?.report.followers ?? 0 : 0;
  // A server also counts archivers, backups and standbys that are not listed.
  const listed = replicas.filter((m) => !m.absence && reportOf(m).receiving === true).length;
  return Math.min(reportOf(newer).followers ?? 0, listed) - Math.min(others, listed);
}

/**
 * Whether the newer one lacks a transaction that the rest is known to have. If the older one was gone before the newer one
 * appeared, the last second does not count: asynchronous replication loses that much.
 */
export function lacksAny(contest: Contest): boolean {
  const { newer, older, replicas } = contest;
  const { since = 0, hadMore, replicatedAt } = newer.claim ?? {};
  const wasGone = older?.said === undefined ||
    (older.absence !== undefined && older.said.at <= since);
  const underwayMs = wasGone ? UNDERWAY_MS : 0;
  // Whether a replica has a transaction that the newer primary lacked when it was promoted, apart from the last ones.
  const hasMore = (replica: Member): boolean => {
    const at = reportOf(replica).replicatedAt;
    return at !== undefined && replicatedAt !== undefined
      ? at - replicatedAt > underwayMs
      : isOnOlderTimeline(replica, newer, older) && missingComparedWith(newer, [replica]) > 0;
  };
  if (hadMore || replicas.some(hasMore)) return true;
  if (older?.said === undefined) return false;
  if (!wasGone && (older.load.wroteAt ?? 0) > since) return true;
  return endsBeforeOlder(newer, older, wasGone);
}

/** Whether the newer server's history ends before a point that the older server had reached. */
function endsBeforeOlder(newer: Member, older: Member, wasGone: boolean): boolean {
  const { absence } = older;
  const keptPosition = newer.claim?.forkedAt ?? reportOf(newer).position ?? Infinity;
  if (wasGone && absence?.position !== undefined && keptPosition !== Infinity) {
    return absence.position - keptPosition > HEADER_BYTES;
  }
  return missingComparedWith(newer, [older]) > 0 ||
    (reportOf(older).position ?? 0) - keptPosition > IDLE_BYTES;
}

function missingComparedWith({ claim }: Member, others: readonly Member[]): number {
  const atPromotion = claim?.transactions ?? Infinity;
  return Math.max(0, ...others.map((one) => transactionsOf(one) - atPromotion));
}

function mayFollowOlder(replica: Member, newer: Member, older: Member | undefined): boolean {
  const { receiving, timeline } = reportOf(replica);
  return receiving === true && (timeline === undefined || isOnOlderTimeline(replica, newer, older));
}

/** Whether a replica has the older one's changes, and not those of an earlier primary. */
function isOnOlderTimeline(
  { role, said: lastReport }: Member,
  { generation = 0 }: Member,
  older: Member | undefined,
): boolean {
  const timeline = lastReport?.report.timeline;
  if (timeline === undefined) return role === "replica";
  return older?.generation === undefined ? timeline < generation : timeline === older.generation;
}
