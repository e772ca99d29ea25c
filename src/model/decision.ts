/**
 * What has been decided about a database's servers: which one is the primary, and which have lost that role or must not get
 * it. A client keeps it in its topology, and a store records it for all.
 *
 * @module
 */

/** One line of a database's history. */
export interface History {
  /** PostgreSQL: the system identifier. */
  readonly system: string | undefined;
  /** PostgreSQL: the timeline. */
  readonly generation: number;
}

/** Why a server is the primary. */
export const PRIMARY_REASONS = [
  /** No other primary was known, or the servers' reports decided. */
  "found",
  /** An operator or holdfast's own failover chose it. */
  "commanded",
  /** It was promoted in the place of the primary. */
  "promoted",
  /** The primary was put into read-only mode for it. */
  "cutover",
  /** It does not continue the primary's history, and was the only one left. */
  "alone",
] as const;

/** Why a server gets no calls. */
export const BAR_REASONS = [
  /** It was the primary. */
  "replaced",
  /** It was promoted beside the primary. */
  "copy",
  /** It went away, and a server that was `alone` took over. If it returns, it may lack that one's writes. */
  "abandoned",
  /** It belongs to another cluster. */
  "foreign",
] as const;

export type PrimaryReason = (typeof PRIMARY_REASONS)[number];
export type BarReason = (typeof BAR_REASONS)[number];

/** A decision about one server. A bar holds up to its `generation`: a later promotion ends it. */
export interface Decision<Reason = PrimaryReason | BarReason> extends History {
  readonly reason: Reason;
  readonly at: number;
  /** Set once a store has recorded it. It rises with each record. */
  readonly number?: number;
  /** Of a primary: the history that a restore or an upgrade has replaced. */
  readonly former?: History | undefined;
  /** Of a copy: where it forked. A server that is rebuilt and promoted again gets the same timeline. */
  readonly forkedAt?: number | undefined;
  /** Of another cluster: it was barred by a client that lists it as a replica. */
  readonly isListedAsReplica?: boolean;
}

/** A server's count of transactions. If it is the same later, the server has taken no write in between. */
export interface WriteCounts {
  readonly transactions: number;
}

/** Who the primary is. */
export interface PrimaryDecision extends Decision<PrimaryReason> {
  readonly id: string;
  /** Of a server that does not continue the history of the last primary: its count before it got calls. */
  readonly baseline?: WriteCounts | undefined;
}

export function isBar(
  decision: Pick<Decision, "reason"> | undefined,
): decision is Decision<BarReason> {
  return BAR_REASONS.some((reason) => reason === decision?.reason);
}

export function isForPrimary(
  decision: Pick<Decision, "reason"> | undefined,
): decision is Decision<PrimaryReason> {
  return PRIMARY_REASONS.some((reason) => reason === decision?.reason);
}

export function isSameHistory(one: History, other: History | undefined): boolean {
  return one.generation === other?.generation && one.system === other.system;
}

/** Whether `next` is `last`, or comes from it by promotions. */
export function continues(next: History, last: History): boolean {
  return next.system === last.system && next.generation >= last.generation;
}

/** The latest history that the next primary does not continue. */
export function formerHistory(last: Decision | undefined, next: History): History | undefined {
  const former = [last, last?.former].find((one) => one !== undefined && !continues(next, one));
  return former ? { system: former.system, generation: former.generation } : undefined;
}
