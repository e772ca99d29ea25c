/**
 * The evidence about a server that claims to be the primary: which endpoints have to answer first,
 * which server the replicas follow, and whether the claimant lacks transactions. While the present
 * primary answers, `choose-primary.ts` weighs this evidence. Otherwise `primary-claims.ts` does.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import { reportOf, transactionsOf } from "./members.ts";

/** A claimant (`newer`), the server that it would replace (`older`), and the replicas. */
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

/**
 * Whether a primary's lasting read-only mode may move the writes to a server that lacks some of its
 * transactions.
 */
export function mayCutOver(policy: PrimaryPolicy | undefined): boolean {
  return policy?.onHistoryChange === "follow" && policy.failover === "manual";
}

/** For how long the answers of its rivals confirm a primary (our choice): no platform fails over much faster. */
export const CONFIRMED_MS = 5_000;
/** A restart, a switchover or a moment of read-only mode is usually over within this time (our choice). */
export const BRIEF_MS = 10_000;
/**
 * So much WAL is no sign of an application's writes. An idle primary still writes WAL, for
 * checkpoints and for pages that were only read. The value is Patroni's `maximum_lag_on_failover`.
 */
export const IDLE_BYTES = 1_048_576;
/**
 * The size of a WAL page's header. At the end of a page, the primary's position lies behind the
 * next page's header, and no replica reaches that position until the next record is written.
 */
export const HEADER_BYTES = 40;
/**
 * Asynchronous replicas may lack the commits of this last span of time when their primary dies (our
 * choice). A healthy replica lags by milliseconds.
 */
export const UNDERWAY_MS = 1_000;
/**
 * A probe's result counts as current for this long. An endpoint that failed a probe so recently is
 * not asked again, because each probe of a frozen server takes about as long to time out.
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

/**
 * The endpoints that have to answer again before the claim is decided. Their last reports may be
 * from before the promotion.
 */
export function unanswered(contest: Contest): readonly Member[] {
  const { newer, older, replicas, firstRoundUntil = -Infinity } = contest;
  if (!newer.claim || !hasEvidence(newer)) return [];
  // All reports of the first round of probes count as simultaneous (`../first-round.ts`).
  const since = newer.claim.since <= firstRoundUntil ? -Infinity : newer.claim.since;
  const changedAt = Math.max(since, older?.absence?.since ?? since);
  const missedAt = older?.absence?.at ?? since;
  // If no other primary has reported and a standby streams from the claimant, a replica that is not
  // allowed to report its timeline cannot change the result.
  const isFollowed = !older?.said && (reportOf(newer).followers ?? 0) > 0;
  const voters = replicas.filter(({ said: lastReport }) =>
    !isFollowed || lastReport?.report.timeline !== undefined
  );
  // Two servers' transactions can only be compared at about the same time.
  const comparedAt = Math.max(since, (newer.said?.at ?? -Infinity) - RECENT_MS);
  return [
    ...(older && (isOutOfDate(older, comparedAt) || since - missedAt > RECENT_MS) ? [older] : []),
    ...voters.filter((one) => isOutOfDate(one, changedAt) && mayFollowOlder(one, newer, older)),
  ];
}

/** How many transactions the newer server is known to lack; 0: none, or it is not known. */
export function missingTransactions({ newer, older, replicas }: Contest): number {
  const others = replicas.filter((one) => isOnOlderTimeline(one, newer, older));
  return missingComparedWith(newer, older ? [older, ...others] : others);
}

/** Whether the server reports its standbys or its transactions, by which a claim is judged. */
export function hasEvidence({ said: lastReport }: Member): boolean {
  return lastReport?.report.followers !== undefined ||
    lastReport?.report.transactions !== undefined;
}

function isOutOfDate({ absence, said: lastReport }: Member, at: number): boolean {
  return !absence && lastReport !== undefined && lastReport.at < at;
}

/** How many more replicas follow the newer server than the older one; negative if fewer do. */
export function followersLead({ newer, older, replicas }: Contest): number {
  const isSameTimeline = newer.generation === older?.generation;
  // If both servers have the same timeline, a replica's report does not show which one it follows.
  const present = isSameTimeline ? [] : replicas.filter(({ absence }) => !absence);
  // If the newer server has no standbys, the replicas on its timeline may follow a third server
  // that has the same timeline and has not reported yet.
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
  const others = older?.absence ? 0 : older?.said?.report.followers ?? 0;
  // A server's own count includes WAL archivers, base backups and standbys that the client does not
  // list, so it is capped at the number of listed replicas that receive WAL.
  const listed = replicas.filter((m) => !m.absence && reportOf(m).receiving === true).length;
  return Math.min(reportOf(newer).followers ?? 0, listed) - Math.min(others, listed);
}

/**
 * Whether the newer server lacks a transaction that another server is known to have. If the older
 * server was gone before the claim appeared, its last second does not count, because asynchronous
 * replication loses that much.
 */
export function lacksAny(contest: Contest): boolean {
  const { newer, older, replicas } = contest;
  const { since = 0, hadMore, replicatedAt } = newer.claim ?? {};
  const wasGone = !older?.said ||
    (older.absence !== undefined && older.said.at <= since);
  const underwayMs = wasGone ? UNDERWAY_MS : 0;
  // Whether a replica has a transaction that the newer server lacked when it was promoted, apart
  // from those of the last `underwayMs`.
  const hasMore = (replica: Member): boolean => {
    const at = reportOf(replica).replicatedAt;
    return at !== undefined && replicatedAt !== undefined
      ? at - replicatedAt > underwayMs
      : isOnOlderTimeline(replica, newer, older) && missingComparedWith(newer, [replica]) > 0;
  };
  if (hadMore || replicas.some(hasMore)) return true;
  if (!older?.said) return false;
  if (!wasGone && (older.load.wroteAt ?? -Infinity) > since) return true;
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

/** Whether a replica has the older server's WAL, and not that of an earlier primary. */
function isOnOlderTimeline(
  { role, said: lastReport }: Member,
  { generation = 0 }: Member,
  older: Member | undefined,
): boolean {
  const timeline = lastReport?.report.timeline;
  if (timeline === undefined) return role === "replica";
  return older?.generation === undefined ? timeline < generation : timeline === older.generation;
}
