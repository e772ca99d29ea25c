/**
 * The replication lag of a replica. Its own figure only covers the WAL that it knows of: one whose
 * stream has stalled reports 0, and one that has lost an idle primary reports ever more. So its WAL
 * position is compared with the primary's, which needs no privilege.
 *
 * @module
 */

import { lacksOnlyCutRecord } from "../../model/cut-record.ts";
import type { LagFigure } from "../../model/shared-state.ts";
import type { LastRoleReport, Load, Member } from "../../model/topology.ts";

/** How long WAL may take to reach a replica: a round trip between continents (our choice). */
export const TRANSIT_MS = 250;

/** A replica whose data has not advanced for this long has stopped replicating (our choice). */
export const STOPPED_AFTER_MS = 5_000;

/** Figures of a lag vary by less than this: MySQL counts in seconds. */
export const PRECISION_MS = 1_000;

/** Without a new figure reads avoid a stopped replica for this long: two checks of an idle client. */
export const STOPPED_VALID_MS = 120_000;

/** A replica's report, with the lag that it measured itself. */
export interface LagReading extends LastRoleReport {
  readonly lagMs: number | undefined;
}

/** What comparisons have shown of one run of a replica under one primary. */
export interface ReplicationProgress {
  readonly server: string | undefined;
  readonly epoch: number;
  /** When it last had all changes. */
  currentAt: number;
  /** The first report whose position it has not reached. */
  lacks?: LastRoleReport | undefined;
  /** The time of the last reading that only a second one could confirm. */
  doubtedAt?: number;
}

/** How far a server's data reaches. */
export function positionOf({ report }: LastRoleReport): number {
  return report.position ?? report.replayedPosition ?? NaN;
}

/** The age of the last commit that the replica has replayed; `NaN`: unknown. */
export function commitAgeMs(
  { report: { reportedAt = NaN, replicatedAt = NaN } }: LagReading,
): number {
  return reportedAt - replicatedAt;
}

/** Whether the replica's own figure is enough: it tells no position, or has a new commit. */
export function needsNoComparison(reading: LagReading, recentMs: number): boolean {
  const { replayedPosition, receiving } = reading.report;
  return replayedPosition === undefined ||
    (receiving === true && Math.abs(commitAgeMs(reading)) < recentMs);
}

/** Whether the replica has received WAL that it has yet to replay. */
export function isReplaying({ report, lagMs = 0 }: LagReading): boolean {
  const { receiving, receivedPosition = 0, replayedPosition = Infinity } = report;
  return receiving === true && lagMs > 0 && replayedPosition < receivedPosition;
}

/** Whether the replica lacks WAL that the source had. A lag of 0 says that it has replayed what it received. */
export function isBehind(reading: LagReading, source: LastRoleReport): boolean {
  const received = reading.lagMs === 0 ? reading.report.receivedPosition ?? 0 : 0;
  return Math.max(positionOf(reading), received) < positionOf(source) &&
    !lacksOnlyCutRecord(reading.report, source.report);
}

/**
 * When the replica's last commit was made, by this process's clock. If it has replayed none, the
 * earlier start of the two servers stands in.
 */
export function committedAt({ report }: LagReading, source: LastRoleReport): number {
  const { reportedAt = NaN, server } = source.report;
  const at = report.replicatedAt ?? 1_000 * Math.min(Number(report.server), Number(server));
  return source.at - Math.max(0, reportedAt - at || 0);
}

/**
 * The lag of a replica that cannot be compared with its primary; `undefined`: unknown. One that had stopped lacks
 * changes until it replays. Then the figure is an upper limit, because only a figure ends the stop in the store.
 */
export function lagByLastFigure(
  last: LagFigure | undefined,
  { at, report }: LagReading,
): number | undefined {
  if (last?.position === undefined || last.stoppedForMs === undefined) return undefined;
  const grownMs = last.lagMs + at - last.at;
  if (last.position === report.replayedPosition) return grownMs;
  const { reportedAt = Infinity, replicatedAt = 0 } = report;
  return Math.min(grownMs, Math.max(0, reportedAt - replicatedAt));
}

/** Whether a replica has replayed nothing between two figures. Without positions: whether its lag grew as fast as time passed. */
function standsStill(earlier: LagFigure, later: LagFigure): boolean {
  if (later.lagMs === 0) return false;
  if (later.position !== undefined) return later.position === earlier.position;
  return Math.abs((later.lagMs - earlier.lagMs) - (later.at - earlier.at)) <= PRECISION_MS;
}

/** The later of two figures, of any processes. A replica that had stopped counts so until it replays again. */
export function laterFigure(one: LagFigure | undefined, other: LagFigure): LagFigure {
  if (!one) return other;
  const [earlier, later] = other.at > one.at ? [one, other] : [other, one];
  if (earlier.stoppedForMs === undefined || !standsStill(earlier, later)) return later;
  const stoppedForMs = earlier.stoppedForMs + later.at - earlier.at;
  return {
    ...later,
    stoppedForMs: Math.max(stoppedForMs, later.stoppedForMs ?? 0),
    ...(earlier.primaryAnswered && { primaryAnswered: true }),
  };
}

/**
 * Records a figure of this process or of another one. A replica has stopped if it lacks changes, and replays none for
 * `STOPPED_AFTER_MS` longer than it is meant to delay them.
 */
export function recordLag(load: Load, figure: LagFigure, applyDelayMs = 0): void {
  const before = load.replay;
  const isStill = before !== undefined && standsStill(before.first, figure);
  const first = isStill ? before.first : figure;
  let last = isStill ? laterFigure(before.last, figure) : figure;
  // The lag does not grow while the primary is known not to run.
  const isOverdue = isStill && figure.lagMs > before.last.lagMs &&
    figure.at - first.at >= STOPPED_AFTER_MS + applyDelayMs;
  if (isOverdue) last = { stoppedForMs: 0, ...last };
  load.lagMs = figure.lagMs;
  load.replay = { first, last };
  load.stoppedUntil = last.stoppedForMs === undefined ? 0 : figure.at + STOPPED_VALID_MS;
}

/** Whether the replica has stopped replicating. */
export function hasStopped({ lagMs, stoppedUntil = 0 }: Load): boolean {
  return stoppedUntil !== 0 && lagMs !== undefined;
}

/** Whether it has, by a finding that is recent enough for reads to avoid it. */
export function isStillStopped(load: Load, now: number): boolean {
  return hasStopped(load) && now < (load.stoppedUntil ?? 0);
}

/** Whether it stopped while the primary answered, and no later report shows that it has replayed more. */
export function isLeftBehind({ role, load, said: lastReport }: Member, now: number): boolean {
  const last = load.replay?.last;
  return last?.primaryAnswered === true && role !== "primary" && isStillStopped(load, now) &&
    (lastReport?.report.replayedPosition ?? 0) <= (last.position ?? Infinity);
}

/** For how long it has been known to have stopped; `undefined`: it has not. */
export function stoppedMs(load: Load, now: number): number | undefined {
  const last = load.replay?.last;
  if (!hasStopped(load) || last?.stoppedForMs === undefined) return undefined;
  return last.stoppedForMs + now - last.at;
}
