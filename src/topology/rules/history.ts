/**
 * Remembers the last primary, and finds out which writes may be lost when the next primary does not
 * continue its WAL. A pure part of `topology.ts`.
 *
 * @module
 */

import type { HistoryEventRecord } from "../../model/role-event.ts";
import type { RoleReport } from "../../model/role-report.ts";
import type { LastPrimary, Member, Topology } from "../../model/topology.ts";
import {
  findMember,
  isAlike,
  isInReadOnlyMode,
  isSameServer,
  reportOf,
  writersOf,
} from "./members.ts";
import { makePrimary } from "./primary-claims.ts";
import { BRIEF_MS, HEADER_BYTES, IDLE_BYTES } from "./primary-contest.ts";
import { isForeign } from "./system-identifier.ts";

/**
 * A write counts as lost if it began this long after the last replicated commit. An earlier one may
 * merely have been in progress at that commit (our choice).
 */
const LOST_AFTER_MS = 500;

const LOSS_WARNING = "Writes that it acknowledged may be gone";
const SAVE_ADVICE = ": save what is needed from the former server before it is rewound";

type Loss = Pick<HistoryEventRecord, "lostTransactions" | "lostMs">;

/** Records the primary's latest report, and since when no primary answers. */
export function withLastPrimary(topology: Topology, now: number): Topology {
  const primaries = writersOf(topology).filter(({ role }) => role === "primary");
  const isVacant = primaries.every(({ absence }) => absence !== undefined);
  const vacantSince = isVacant ? topology.vacantSince ?? now : undefined;
  const leader = primaries.find(({ endpoint }) => endpoint.access === "readWrite") ?? primaries[0];
  const lastPrimary = lastPrimaryOf(leader, topology.lastPrimary);
  if (vacantSince === topology.vacantSince && lastPrimary === topology.lastPrimary) return topology;
  return { ...topology, vacantSince, lastPrimary };
}

function lastPrimaryOf(
  leader: Member | undefined,
  last: LastPrimary | undefined,
): LastPrimary | undefined {
  if (leader?.said?.report.role !== "primary") return last;
  const { report, at } = leader.said;
  const writableAt = isInReadOnlyMode(report) ? last?.writableAt ?? -Infinity : at;
  const next = { id: leader.endpoint.id, report, at, writableAt };
  return last?.at === at && isAlike(last, next) ? last : next;
}

/** Makes a member the primary, and its system identifier and generation the cluster's. */
export function adoptHistory(topology: Topology, primary: Member): Topology {
  const report = primary.said?.report;
  const { generation, transactions = Infinity } = report ?? {};
  const system = primary.role === "foreign" ? primary.system : topology.system;
  const epoch = generation ?? 0;
  const members = topology.members.map((m): Member => {
    const lastReport = m.said?.report;
    if (isForeign({ system }, m)) return m.role === "foreign" ? m : { ...m, role: "foreign" };
    if (m.role === "foreign") {
      const isRival = lastReport?.role === "primary" && !isSameServer(lastReport, report);
      return { ...m, role: isRival ? "outdated" : "replica", bar: undefined };
    }
    if (m.role !== "replica") return m;
    // A replica with transactions that the new primary lacks cannot follow that primary.
    const hasMore = lastReport?.receiving === false &&
      (lastReport.transactions ?? 0) > transactions;
    const isAhead = hasMore || (m.timeline ?? 0) > epoch;
    return isAhead ? { ...m, role: "outdated", timeline: undefined } : m;
  });
  return makePrimary(
    {
      ...topology,
      ...(system === undefined ? {} : { system }),
      generations: generation !== undefined,
      epoch,
      members,
    },
    { ...primary, role: "primary", generation, timeline: generation },
    () => true,
  );
}

/** Whether a replica is on a timeline that was given up for an older one. */
export function isAbandoned(
  { epoch, decision }: Topology,
  { timeline = 0, replayedTimeline = 0, system }: RoleReport,
): boolean {
  const newest = Math.max(timeline, replayedTimeline);
  const { former } = decision ?? {};
  return former?.system === system && newest > epoch && newest <= (former?.generation ?? 0);
}

/** Which acknowledged writes the primary may lack since this change of the topology, if anything is known. */
export function historyChange(
  before: Topology,
  after: Topology,
  now: number,
): HistoryEventRecord | undefined {
  const known = recentLosers(before, now).map(({ endpoint }) => endpoint.id);
  const losers = recentLosers(after, now).filter(({ endpoint, absence }) =>
    !absence && !known.includes(endpoint.id)
  );
  const writtenTo = losers.find((m) =>
    Number.isFinite(m.load.wroteAt) && !isInReadOnlyMode(reportOf(m))
  );
  const from = writtenTo?.endpoint.id;
  const endpoint = after.lastPrimary?.id;
  // No loss is reported for a server that merely answered before the true primary did: this process
  // sent it no write.
  const wasEarly = after.firstRoundUntil === Infinity ||
    (!writtenTo && losers.some((m) => m.endpoint.id === before.lastPrimary?.id));
  const change = wasEarly ? undefined : changeOfPrimary(before, after);
  if (change || from === undefined || endpoint === undefined) return change;
  const because =
    `Endpoint "${endpoint}" is the primary; "${from}" claims to be it too, and took ` +
    `writes of this process before that was known. ${LOSS_WARNING}${SAVE_ADVICE}`;
  return { type: "history", endpoint, from, change: "lostWrites", because };
}

/**
 * The servers that this process first saw as primaries at about the same time as the present
 * primary, within the last `BRIEF_MS`, and that lost against it.
 */
function recentLosers(topology: Topology, now: number): readonly Member[] {
  const primary = findMember(topology, topology.lastPrimary?.id ?? "");
  if (primary?.role !== "primary") return [];
  return topology.members.filter((m) =>
    m.role === "outdated" && [m, primary].every(({ claim }) =>
      claim?.wasReplica === false && now - claim.since < BRIEF_MS
    ) &&
    !isSameServer(reportOf(m), reportOf(primary))
  );
}

/** The event for a new primary that may lack writes of the former primary. */
function changeOfPrimary(before: Topology, after: Topology): HistoryEventRecord | undefined {
  const former = before.lastPrimary;
  const next = after.lastPrimary;
  if (!former || !next) return undefined;
  const [old, present] = [former.report, next.report];
  const event = { type: "history", endpoint: next.id, from: former.id } as const;
  const opening = `Endpoint "${next.id}" is the primary`;
  if (isForeign(old, present)) {
    const because =
      `${opening} with the system identifier ${present.system}; that of "${former.id}" was ` +
      `${old.system}. An upgrade or a blue/green switch does that. Whatever was not copied to the ` +
      `new database is gone: the old one was last seen at ${formatPosition(old)}`;
    return { ...event, change: "otherSystem", because };
  }
  if (old.generation === undefined || present.generation === undefined) return undefined;
  if (old.generation === present.generation && old.server === present.server) return undefined;
  const isOlder = present.generation < old.generation;
  // Later writes may have gone through the same address to the new primary.
  const untilAt = former.id === next.id ? before.vacantSince ?? -Infinity : Infinity;
  const member = findMember(former.id === next.id ? before : after, former.id);
  const lost = lossOf(former, member, untilAt, present);
  if (!isOlder && !lost) return undefined;
  const kept = formatPosition({ ...present, position: keptPosition(old, present) ?? 0 });
  const because =
    `${opening} from ${kept}; "${former.id}" ${describeLastSeen(old, present, member)}. ` +
    `${LOSS_WARNING}${describeAmounts(lost)}${SAVE_ADVICE}`;
  return { ...event, change: isOlder ? "olderTimeline" : "lostWrites", ...lost, because };
}

function describeLastSeen(old: RoleReport, next: RoleReport, member: Member | undefined): string {
  const position = Math.max(old.position ?? 0, lastSessionPosition(old, member));
  // The last known position may be from before the lost writes, and would then mislead.
  return position > (keptPosition(old, next) ?? 0)
    ? `was last seen at ${formatPosition({ ...old, position })}`
    : `was on timeline ${old.generation}`;
}

function describeAmounts({ lostTransactions, lostMs }: Loss = {}): string {
  const amounts = [
    ...(lostTransactions === undefined ? [] : [`transactions: ${lostTransactions} or more`]),
    ...(lostMs === undefined ? [] : [`the last ${(lostMs / 1_000).toFixed(1)} s`]),
  ];
  return amounts.length === 0 ? "" : ` (${amounts.join(", ")})`;
}

/**
 * How much the new primary lacks; `undefined`: nothing shows that it lacks a write. `member` is the
 * former primary's endpoint, whose writes went to that server until the time `untilAt`.
 */
function lossOf(
  { report: old, at }: LastPrimary,
  member: Member | undefined,
  untilAt: number,
  next: RoleReport,
): Loss | undefined {
  const { transactions = Infinity, replicatedAt } = next;
  const lostTransactions = (old.transactions ?? 0) - transactions;
  const { wroteAt = -Infinity, acknowledgedAt = -Infinity } = member?.load ?? {};
  // The time of the acknowledgement decides, because a pooler may have held back a write that began
  // earlier, and sent it to the new primary.
  const isTimed = isPromotion(old, next) && wroteAt > -Infinity && acknowledgedAt <= untilAt;
  // `lastWriteAt` and `replicatedAt` are both by the former primary's clock.
  const lastWriteAt = (old.reportedAt ?? NaN) + wroteAt - at;
  const lostMs = isTimed ? Math.round(lastWriteAt - (replicatedAt ?? NaN)) : 0;
  const lost = {
    ...(lostTransactions > 0 ? { lostTransactions } : {}),
    ...(lostMs > LOST_AFTER_MS ? { lostMs } : {}),
  };
  return lacksWal(old, next, member) || Object.keys(lost).length > 0 ? lost : undefined;
}

/** Whether the former primary was seen at a WAL position that the new primary does not have. */
function lacksWal(old: RoleReport, next: RoleReport, member: Member | undefined): boolean {
  const kept = keptPosition(old, next) ?? Infinity;
  // A session's position proves no loss after a promotion: it may include other sessions' changes
  // that were never acknowledged.
  if (!isPromotion(old, next) && lastSessionPosition(old, member) - kept > HEADER_BYTES) {
    return true;
  }
  return (old.position ?? 0) - kept > IDLE_BYTES ||
    (member?.absence?.position ?? 0) - kept > HEADER_BYTES;
}

/** The position up to which the new primary can have the former primary's WAL. */
function keptPosition(old: RoleReport, next: RoleReport): number | undefined {
  return isPromotion(old, next) ? next.forkedAt ?? next.position : next.position;
}

function isPromotion(old: RoleReport, next: RoleReport): boolean {
  return (next.generation ?? 0) > (old.generation ?? 0);
}

/** The last WAL position that a session read from this report's server; 0: none. */
function lastSessionPosition({ server }: RoleReport, member: Member | undefined): number {
  const reached = member?.load.reached;
  return reached && reached.server === server ? reached.position : 0;
}

/** A WAL position as PostgreSQL writes it, with its timeline. */
function formatPosition({ generation = 0, position = 0 }: RoleReport): string {
  const halves = [Math.floor(position / 2 ** 32), position % 2 ** 32];
  const text = halves.map((half) => half.toString(16).toUpperCase()).join("/");
  return `${position === 0 ? "" : `${text} on `}timeline ${generation}`;
}
