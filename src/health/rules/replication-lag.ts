/**
 * The replication lag of a replica. Its own figure only covers the WAL that it knows of: one whose
 * stream has stalled reports 0, and one that has lost an idle primary reports ever more. So its WAL
 * position is compared with the primary's, which needs no privilege.
 *
 * @module
 */

import type { LastRoleReport, Load } from "../../model/topology.ts";

/** How long WAL may take to reach a replica: a round trip between continents (our choice). */
export const TRANSIT_MS = 250;

/** A replica whose data has not advanced for this long has stopped replicating (our choice). */
export const STOPPED_AFTER_MS = 5_000;

/** Figures of a lag vary by less than this: MySQL counts in seconds. */
export const PRECISION_MS = 1_000;

/** More lag than a recovery conflict causes (`max_standby_streaming_delay`). */
const FAR_BEHIND_MS = 30_000;

/** Without a new figure reads avoid a stopped replica for this long: two checks of an idle client. */
const STOPPED_VALID_MS = 120_000;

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
}

/** How far a server's data reaches. */
export function positionOf({ report }: LastRoleReport): number {
  return report.position ?? report.replayedPosition ?? NaN;
}

/** Whether the replica's own figure is enough: it tells no position, has a new commit, or lags in its replay. */
export function needsNoComparison({ report, lagMs = 0 }: LagReading, recentMs: number): boolean {
  const { reportedAt = NaN, replicatedAt = NaN, receivedPosition = 0, replayedPosition } = report;
  if (replayedPosition === undefined) return true;
  return report.receiving === true && (Math.abs(reportedAt - replicatedAt) < recentMs ||
    (lagMs > 0 && replayedPosition < receivedPosition));
}

/** Whether the replica lacks WAL that the source had. A lag of 0 says that it has replayed what it received. */
export function isBehind(reading: LagReading, source: LastRoleReport): boolean {
  const received = reading.lagMs === 0 ? reading.report.receivedPosition ?? 0 : 0;
  return Math.max(positionOf(reading), received) < positionOf(source);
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
 * Records a figure of this process or of another one. A replica has stopped if its lag grows as
 * fast as time passes, and counts so until its lag falls.
 */
export function recordLag(
  load: Load,
  lagMs: number | undefined,
  at: number,
  isStored = false,
): void {
  load.isLagInherited = isStored && load.lagMs === undefined;
  const stays = hasStopped(load) && (lagMs ?? 0) >= (load.lagMs ?? 0);
  load.lagMs = lagMs;
  if (lagMs === undefined) return;
  const dataAt = at - lagMs;
  if (load.replay === undefined || Math.abs(dataAt - load.replay.dataAt) > PRECISION_MS) {
    load.replay = { dataAt, since: at };
  }
  load.stoppedUntil = stays || at - load.replay.since >= STOPPED_AFTER_MS
    ? at + STOPPED_VALID_MS
    : 0;
}

/** Whether the replica has stopped replicating. */
export function hasStopped({ lagMs, stoppedUntil = 0 }: Load): boolean {
  return stoppedUntil > 0 && lagMs !== undefined;
}

/** Whether reads avoid it. A new client has one figure, from its store, and none to compare it with. */
export function mayHaveStopped(load: Load, now: number): boolean {
  return (hasStopped(load) && now < (load.stoppedUntil ?? 0)) ||
    (load.isLagInherited === true && (load.lagMs ?? 0) > FAR_BEHIND_MS);
}
