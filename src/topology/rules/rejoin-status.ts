/**
 * The status of an endpoint that gets no calls because of its role: what is wrong, and what an
 * operator is to do about it.
 *
 * @module
 */

import { primaryOf } from "./members.ts";
import { whyOtherDatabase } from "./other-database.ts";
import { declaredId } from "../../model/endpoint.ts";
import { isBarred, type ReturnState } from "../../model/role-event.ts";
import type { Member, Topology } from "../../model/topology.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { isAbandoned } from "./history.ts";
import { livingPrimary } from "./lineage.ts";
import { lacksWrites } from "./passed-over.ts";
import { contestOf, missingTransactions } from "./primary-contest.ts";

/** A replica that recovers by itself does so within a second or two (13 to 100 ms measured). */
const DIVERGED_AFTER_MS = 5_000;

/**
 * A replica that does not follow after this time does not do so soon: it follows another server, or
 * has diverged (our choice).
 */
export const REJOIN_EXPECTED_MS = 2_000;

/** A report counts for a decision that follows within this time, such as that of a first round of checks (our choice). */
const REPORT_VALID_MS = 2_000;

/** The reported status of an endpoint, and since when it holds. */
export interface RejoinStatus {
  readonly state: ReturnState;
  readonly because: string;
  readonly since: number;
  /**
   * The facts that the status is about. While they are the same, the status is not reported again,
   * even if figures in `because` have changed.
   */
  readonly about?: string;
}

/** What was known when the endpoint's report came. */
export interface ReportContext {
  readonly topology: Topology;
  readonly member: Member;
  readonly report: RoleReport;
}

/**
 * The endpoint's new status. Returns `before` itself if nothing has changed, and so `undefined` for
 * an endpoint that was never barred.
 */
export function nextRejoinStatus(
  before: RejoinStatus | undefined,
  context: ReportContext,
  now: number,
): RejoinStatus | undefined {
  if (!isBarred(context.member.role)) {
    if (!before || before.state === "takenBack") return before;
    return { state: "takenBack", because: "Its role is right again", since: now };
  }
  const status = statusOf(before, context, now);
  const isSame = before?.state === status.state &&
    (before.because === status.because ||
      (status.about !== undefined && before.about === status.about));
  return isSame ? before : { ...status, since: now };
}

function statusOf(
  before: RejoinStatus | undefined,
  context: ReportContext,
  now: number,
): Omit<RejoinStatus, "since"> {
  const { topology, member, report } = context;
  const { epoch } = topology;
  const otherDatabase = whyOtherDatabase(topology, member);
  if (otherDatabase !== undefined) {
    const because = `Nothing is sent there, because ${otherDatabase}. ` +
      "Correct the database's name in the URL, or give that database a client of its own";
    return { state: "foreign", because };
  }
  if (member.role === "foreign") {
    return {
      state: "foreign",
      because:
        `It is another database than the rest: its system identifier is ${member.system}, and not ${topology.system}. ` +
        "Nothing is sent there: correct its address, make it a replica from a base backup of the primary, or remove the endpoint",
    };
  }
  if (isAbandoned(topology, report)) {
    const because = `It is a replica of a timeline that was given up: the primary's is ${epoch}. ` +
      "Make it from a new base backup";
    return { state: "diverged", because };
  }
  if (report.role === "primary") {
    const leader = primaryOf(topology);
    const about = `${member.generation} ${leader?.endpoint.id} ${!leader?.absence} ${!topology
      .disputed}`;
    return { state: "stillPrimary", because: stillPrimary(topology, member), about };
  }
  const { receiving, receivedPosition } = report;
  // A database role without `pg_read_all_stats` sees only the control file's timeline. That one
  // counts until WAL positions prove a newer one (`lineage.ts`).
  const timeline = report.timeline ??
    (receivedPosition === undefined ? undefined : member.timeline);
  if (timeline === undefined) {
    const because =
      "It is a replica, but may not report its timeline, so it is unknown whether it has rows that " +
      "no other server has: grant pg_monitor to the role that holdfast logs in with";
    return { state: "following", because };
  }
  if (timeline >= epoch) {
    const because = receiving === true
      ? `It receives timeline ${timeline}: if it still does in a moment, it is taken back`
      : `It has changes of timeline ${timeline}, and is taken back when it receives them again`;
    return { state: "following", because };
  }
  const about = `${timeline} ${epoch}`;
  const lacks = lacksPrimaryWrites(timeline, epoch);
  const isLate = before?.state === "following" && now - before.since >= DIVERGED_AFTER_MS;
  // A replica that has diverged keeps that status as long as both timelines are the same.
  if (before?.about === about || (isLate && hasDiverged(context, now))) {
    return { state: "diverged", because: explainDiverged(lacks), about };
  }
  return {
    state: "following",
    because: `${lacks}. If that lasts, point its primary_conninfo at the primary, and see its log`,
  };
}

function lacksPrimaryWrites(timeline: number, epoch: number): string {
  return `It is a replica of timeline ${timeline}, and lacks the writes of the primary, whose timeline is ${epoch}`;
}

/**
 * Whether the replica's WAL positions show that it has diverged, and is not merely lagging. A
 * replica that reports no position counts as diverged.
 */
function hasDiverged({ topology, member, report }: ReportContext, now: number): boolean {
  const { timeline, receivedPosition, replayedPosition = 0 } = report;
  if (receivedPosition === undefined) return true;
  const primary = livingPrimary(topology)?.said?.report;
  const reached = Math.max(receivedPosition, replayedPosition);
  if (!primary || reached <= (primary.forkedAt ?? -1)) return false;
  return timeline !== undefined ||
    (reached !== primary.position && now - (member.stillSince ?? Infinity) >= DIVERGED_AFTER_MS);
}

/**
 * The other servers that accept writes as primaries while the primary in use answers. An endpoint
 * on the primary's own timeline may be a second name of that server. It counts only during a
 * dispute, if the two timelines forked at different positions, or if both servers ran at one time.
 */
export function secondPrimaries(topology: Topology): readonly Member[] {
  if (topology.vacantSince !== undefined) return [];
  const leader = primaryOf(topology);
  return topology.members.filter(({ role, said: lastReport, absence, claim, generation, bar }) => {
    if (role !== "outdated" || absence || lastReport?.report.role !== "primary") {
      return false;
    }
    // A primary is usually replaced because it has died, which this client may not have seen yet.
    if (bar?.reason === "replaced" && lastReport.at < bar.at - REPORT_VALID_MS) return false;
    if (generation === undefined || lastReport.report.refusesWrites === true) return false;
    const [one, other] = [claim?.forkedAt, leader?.claim?.forkedAt];
    return generation !== leader?.generation || topology.disputed !== undefined ||
      (one !== undefined && other !== undefined && one !== other) ||
      ranAtOnce(lastReport.report, leader?.said?.report);
  });
}

/** Whether each of two runs answered after the other had begun. Two runs of one server, with a restart between them, do not. */
function ranAtOnce(one: RoleReport, other: RoleReport | undefined): boolean {
  const isAfterStart = (of?: RoleReport, answer?: RoleReport): boolean =>
    (answer?.reportedAt ?? NaN) > (of?.startedAt ?? NaN);
  return one.server !== other?.server && isAfterStart(one, other) && isAfterStart(other, one);
}

/**
 * How a stopped server with WAL of its own becomes a replica. Before PostgreSQL 16, `pg_rewind` sees
 * no new timeline until the promoted server has finished a checkpoint, and succeeds without a change.
 */
export function rewindAdvice(primary: string): string {
  return `run CHECKPOINT on ${primary}, then pg_rewind -R with that server as the source, and start it. ` +
    "If pg_rewind fails, make it from a new base backup (pg_basebackup -R)";
}

/** The message for an endpoint that claims to be the primary, and is not accepted. */
export function stillPrimary(topology: Topology, member: Member): string {
  const { epoch, generations, disputed } = topology;
  if (disputed) return explainDispute(topology);
  const { generation } = member;
  const leader = primaryOf(topology);
  const other = leader ? `"${leader.endpoint.id}"` : "the primary";
  const lead = generations ? (generation ?? epoch) - epoch : 0;
  // The call's error and the statistics name the ways out.
  if (topology.vacantSince !== undefined && lacksWrites(topology, member)) {
    return `It runs as a primary, and lacks writes of ${other}. Nothing is sent there, also while that server is away`;
  }
  if (lead > 0) return explainUnproven(topology, member, other);
  const claim = lead < 0
    ? `It is up as a primary of timeline ${generation}, which is over: the primary's is ${epoch}`
    : `It reports itself as the primary, and so does ${other}`;
  if (topology.vacantSince !== undefined) {
    return `${claim}. No other primary answers: if that lasts, it gets the calls, unless ` +
      'recovery.onHistoryChange is "refuse"';
  }
  const more = leader ? missingTransactions({ newer: leader, older: member, replicas: [] }) : 0;
  const saved = more > 0
    ? `It had ${
      transactions(more)
    } that ${other} lacks, which may be PostgreSQL's own maintenance: save what is needed of them. `
    : "";
  // Between two servers of one timeline, pg_rewind reports success and changes nothing.
  const repair = lead < 0
    ? `a rewind, which discards its own rows: ${rewindAdvice(other)}`
    : "a new base backup (pg_basebackup -R), which discards its own rows";
  return `${claim}. Nothing is sent there. ${saved}Stop it, so that no other client writes to it either, and start it as a ` +
    `replica of ${other} only after ${repair}`;
}

/**
 * The message that says why writes are refused, and how to end that. It offers no `db.failover()`
 * between two hosts of one endpoint, because that call cannot name a host.
 */
export function explainDispute(topology: Topology): string {
  const [one, other] = (topology.disputed ?? []).map(declaredId);
  const orCommand = one === other
    ? ""
    : `, or, in each process or with a store, call db.failover("${other}", "${one}") to keep "${one}", db.failover("${one}", "${other}") to keep "${other}"`;
  return `${
    nameDisputed(topology)
  } each run as a primary, and nothing shows which is the right one, so writes are ` +
    `refused. Stop the wrong server (pg_ctl stop)${orCommand}`;
}

/** Names the servers of a dispute alike: the one that gets reads meanwhile is no more likely the right one. */
export function nameDisputed({ members, disputed = [] }: Topology): string {
  return members.filter(({ endpoint }) => disputed.includes(endpoint.id))
    .map(({ endpoint: { id }, generation }) =>
      generation === undefined ? `"${id}"` : `"${id}" (timeline ${generation})`
    ).join(" and ");
}

/** The message for a claim with a newer timeline and no other evidence. */
function explainUnproven(topology: Topology, member: Member, other: string): string {
  const leader = primaryOf(topology);
  const missing = missingTransactions(contestOf(topology, member, leader));
  const lacks = missing > 0 ? ` and lacks ${transactions(missing)} of ${other}` : "";
  // One host of an endpoint cannot be removed.
  const orRemove = leader?.endpoint.host ? "" : ", or remove its endpoint";
  const ofLeader = leader?.absence
    ? `; ${other}, of ${topology.epoch}, does not answer`
    : `, and so does ${other}, of ${topology.epoch}`;
  return `It reports itself as the primary, of timeline ${member.generation}${ofLeader}. ` +
    `It counts as a copy${lacks}: nothing is sent there. If it is a restored backup, or was promoted to ` +
    "inspect its data, let no other client write to it, and make it from a new base backup before it is a replica again. If it " +
    `is the new primary, point the replicas at it and stop ${other}${orRemove}`;
}

function transactions(count: number): string {
  return `${count} transaction${count === 1 ? "" : "s"}`;
}

function explainDiverged(lacks: string): string {
  return `${lacks}. Point its primary_conninfo at the primary. If its log then says "forked off", it has rows that the ` +
    `primary lacks: save what is needed of them, stop it, ${rewindAdvice("the primary")}`;
}
