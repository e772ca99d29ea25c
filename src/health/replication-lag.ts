/**
 * Turns a replica's reading into its replication lag (`rules/replication-lag.ts`).
 *
 * @module
 */

import { lacksOnlyCutRecord, mayEndInCutRecord } from "../model/cut-record.ts";
import { isBarred } from "../model/role-event.ts";
import type { LastRoleReport } from "../model/topology.ts";
import { rescore } from "./circuit-breaker.ts";
import { emitWarnings } from "./health-state.ts";
import { isMonitored, lastCalledAt } from "./probes/is-monitored.ts";
import {
  commitAgeMs,
  committedAt,
  hasStopped,
  isBehind,
  isReplaying,
  lagByLastFigure,
  type LagReading,
  needsNoComparison,
  positionOf,
  PRECISION_MS,
  recordLag,
  type ReplicationProgress,
  STOPPED_AFTER_MS,
  TRANSIT_MS,
} from "./rules/replication-lag.ts";
import { checksFollowCalls, hasOutdatedLag, mayAskForPosition } from "./checks-after-calls.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { detailsOfLastError } from "./unavailable-reason.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { SILENCE_MS } from "../topology/rules/silence-limits.ts";

/** How long a comparison takes at most, if the replica answers. */
export const COMPARISON_MS: number = SILENCE_MS.lag + 2 * TRANSIT_MS;

/** A replica that was current this shortly before its primary stopped has all there is: three checks by default. */
const LAST_CHECK_MS = 30_000;

/** How long a replica that was current may take for new WAL before its figure changes (our choice). */
const CATCH_UP_MS = 3 * TRANSIT_MS;

/** Who has been asked since a reading: the primary; the replica too; or both, for a caller that waits for the figure. */
type Asked = "primary" | "both" | "bothForCaller";

/** Records the lag, unless a server has to be asked first. Returns whether no reading is open any more. */
export function settleLag(
  client: HealthClient,
  endpoint: HealthEndpoint,
  asked?: Asked,
): boolean {
  const { lagReading: reading, member: { load, role }, probes } = endpoint;
  if (!reading) return true;
  const lagMs = judge(client, endpoint, reading, asked);
  if (lagMs === "open") {
    const seemsCurrent = reading.lagMs === 0 && !load.lagMs && !endpoint.replication?.lacks;
    if (!seemsCurrent || isLagNeeded(client) || primaryScalesToZero(client, endpoint)) return false;
    // The primary's next check shows a stall. The figure keeps its age, so that no read relies on it.
    endpoint.lagReading = undefined;
    load.lagMs ??= 0;
    return true;
  }
  const now = client.runtime.clock.now();
  endpoint.lagReading = undefined;
  endpoint.measuredAt = now;
  // It was promoted meanwhile.
  if (role === "primary" && asked !== undefined) return true;
  const wasCurrent = (load.lagMs ?? 0) <= PRECISION_MS;
  const at = dateOfFigure(endpoint, reading, lagMs);
  recordFigure(client, endpoint, { ...reading, at }, lagMs);
  // The next figure shows whether it has stopped.
  if (wasCurrent && (lagMs ?? 0) > PRECISION_MS && isMonitored(client, endpoint)) {
    probes.requestedAt = Math.min(probes.requestedAt, now + STOPPED_AFTER_MS);
  }
  endpoint.lagAt = at;
  endpoint.isOwnLag = true;
  client.hooks.sharedMonitoring?.onLagMeasured(endpoint);
  rescore(endpoint, now);
  emitWarnings(client, endpoint);
  return true;
}

/** Drops the figure of a replica whose checks have ended with its calls. */
export function forgetOutdatedLag(
  client: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
): void {
  if (!hasOutdatedLag(client, endpoint, now)) return;
  endpoint.member.load.lagMs = undefined;
  rescore(endpoint, now);
  emitWarnings(client, endpoint);
}

/**
 * When the figure was certainly right. A commit or a primary's position that is a little older than the reading counts as
 * current, but the stream may have stalled since.
 */
function dateOfFigure({ replication }: HealthEndpoint, { at }: LagReading, lagMs = 0): number {
  const unconfirmedMs = at - lagMs - (replication?.currentAt ?? -Infinity);
  return unconfirmedMs > 0 && unconfirmedMs < Math.max(PRECISION_MS, COMPARISON_MS)
    ? at - unconfirmedMs
    : at;
}

function recordFigure(
  client: HealthClient,
  endpoint: HealthEndpoint,
  { at, report: { replayedPosition: position } }: LagReading,
  lagMs: number | undefined,
): void {
  const { member: { load }, applyDelayMs } = endpoint;
  if (lagMs === undefined) {
    load.lagMs = undefined;
    return;
  }
  const figure = lagMs > 0 && position !== undefined ? { lagMs, at, position } : { lagMs, at };
  recordLag(load, figure, isPrimaryDown(client) ? Infinity : applyDelayMs);
  if (!load.replay || !hasStopped(load)) return;
  const { first, last } = load.replay;
  if (hasPrimaryAnswered(client, first.at)) {
    load.replay = { first, last: { ...last, primaryAnswered: true } };
  }
  // An idle client makes no check that would renew the finding. The next read that avoids the replica leads to one.
  if (checksFollowCalls(client, endpoint)) load.stoppedUntil = Infinity;
}

/**
 * Whether the primary has answered for about as long as a stop takes, while a replica stood still. After a failure that
 * time begins again: a standby tries to reconnect only every 5 s (`wal_retrieve_retry_interval`).
 */
function hasPrimaryAnswered({ endpoints }: HealthClient, stillSince: number): boolean {
  return [...endpoints.values()].some((one) => {
    const wellSince = one.probes.doubtedAt > -Infinity ? one.healthSince : -Infinity;
    return one.member.role === "primary" && one.health.state === "alive" &&
      answeredAt(one) - Math.max(stillSince - PRECISION_MS, wellSince) >= STOPPED_AFTER_MS;
  });
}

/** Whether the open reading is at the position of a figure that lagged. Only the primary's answer shows who is at fault. */
export function isStanding({ lagReading, member }: HealthEndpoint): boolean {
  return (member.load.replay?.last.position ?? NaN) === lagReading?.report.replayedPosition;
}

/** By the store's record. A replica then has nothing to replay, and has not stopped. */
function isPrimaryDown({ endpoints }: HealthClient): boolean {
  return [...endpoints.values()].some((one) =>
    one.member.role === "primary" && one.shared.downSince !== undefined
  );
}

/** Whether the figure is worth a question to the primary: an idle client would log in for it. */
function isLagNeeded(client: HealthClient): boolean {
  const { running, runtime, settings, hooks: { sharedMonitoring } } = client;
  const since = runtime.clock.now() -
    Math.min(settings.probe.intervalMs, settings.pool.idleTimeoutMs);
  return running > 0 || sharedMonitoring !== undefined ||
    lastCalledAt(client) > since;
}

function judge(
  client: HealthClient,
  endpoint: HealthEndpoint,
  reading: LagReading,
  asked: Asked | undefined,
): number | undefined | "open" {
  const { at, lagMs } = reading;
  const known = progressOf(client, endpoint, reading);
  if (known.lacks && !isBehind(reading, known.lacks)) {
    known.currentAt = known.lacks.at;
    known.lacks = undefined;
    if (at - known.currentAt < COMPARISON_MS) return atMostSince(reading, known.currentAt);
  }
  if (needsNoComparison(reading, recentMs(client)) || isBarred(endpoint.member.role)) {
    known.currentAt = at - Math.max(lagMs ?? Infinity, commitAgeMs(reading) || 0);
    return lagMs;
  }
  return compareWithSources(client, endpoint, reading, asked);
}

/** What is known of the replica's progress. It begins anew with another primary, or another server at the address. */
function progressOf(
  { topology: { epoch } }: HealthClient,
  endpoint: HealthEndpoint,
  { report: { server } }: LagReading,
): ReplicationProgress {
  if (endpoint.replication?.epoch !== epoch || endpoint.replication.server !== server) {
    endpoint.replication = { epoch, server, currentAt: -Infinity };
  }
  return endpoint.replication;
}

/** The age up to which a report counts as current. */
function recentMs({ settings }: HealthClient): number {
  return Math.min(PRECISION_MS, (settings.probe.intervalMs || PRECISION_MS) / 2);
}

/** The lag by the positions of the other servers. `open`: one of them, or the replica, has to be asked first. */
function compareWithSources(
  client: HealthClient,
  endpoint: HealthEndpoint,
  reading: LagReading,
  asked: Asked | undefined,
): number | undefined | "open" {
  const { at, report: { receiving } } = reading;
  const known = progressOf(client, endpoint, reading);
  const sources = sourcesOf(client, endpoint, reading);
  const primary = sources.find((one) => one.report.role === "primary");
  known.lacks ??= sources.find((one) => isBehind(reading, one));
  const { lacks } = known;
  const last = endpoint.member.load.replay?.last;
  const mayAsk = asked === undefined && primariesToAsk(client, endpoint).length > 0;
  if (lacks) {
    if (mayAsk && isStanding(endpoint) && !last?.primaryAnswered) return "open";
    if (receiving !== false && mayCatchUp(client, endpoint, lacks.at, asked)) return "open";
    const dataAt = Math.max(known.currentAt, committedAt(reading, lacks));
    return Math.max(0, Math.min(at, primaryStoppedAt(client)) - dataAt);
  }
  known.currentAt = Math.max(known.currentAt, primary?.at ?? -Infinity);
  if (primary && at - primary.at < recentMs(client)) {
    const hasAll = positionOf(primary) === positionOf(reading) ||
      lacksOnlyCutRecord(reading.report, primary.report);
    return hasAll ? 0 : atMostSince(reading, primary.at);
  }
  return mayAsk ? "open" : lagWithoutPrimary(client, endpoint, reading, asked);
}

/** The lag of a replica that lacks no known position, if the primary cannot be asked for its present one. */
function lagWithoutPrimary(
  client: HealthClient,
  endpoint: HealthEndpoint,
  reading: LagReading,
  asked: Asked | undefined,
): number | undefined | "open" {
  const { at, lagMs, report: { receiving } } = reading;
  const known = progressOf(client, endpoint, reading);
  const last = endpoint.member.load.replay?.last;
  // A stalled replica's own figure is 0. Without the primary, that must not end the stop that another process has found.
  if (last?.primaryAnswered && isStanding(endpoint)) {
    return lagByLastFigure(last, reading);
  }
  if (isReplaying(reading) || (receiving && possiblePrimaries(client, endpoint).length === 0)) {
    if ((lagMs ?? 0) <= TRANSIT_MS) return lagMs;
    if (at - (known.doubtedAt ?? -Infinity) >= PRECISION_MS) known.doubtedAt = at;
    return mayCatchUp(client, endpoint, known.doubtedAt ?? at, asked) ? "open" : lagMs;
  }
  if (primaryStoppedAt(client) - known.currentAt < LAST_CHECK_MS) return 0;
  return primaryScalesToZero(client, endpoint) ? lagByLastFigure(last, reading) : lagMs;
}

/** The replica's own figure, lowered by the knowledge that it has all changes up to `currentAt`. */
function atMostSince({ at, lagMs }: LagReading, currentAt: number): number | undefined {
  return lagMs === undefined ? undefined : Math.min(lagMs, Math.max(0, at - currentAt));
}

/**
 * Whether the replica is read again for the WAL that it has lacked `since`. Without a recent commit its figure would go back
 * to the check before, although it may need only a moment.
 */
function mayCatchUp(
  { runtime }: HealthClient,
  { lagReading, member: { load } }: HealthEndpoint,
  since: number,
  asked: Asked | undefined,
): boolean {
  if (asked === "bothForCaller") return false;
  if (asked !== "both" && (lagReading?.at ?? Infinity) - since < TRANSIT_MS) return true;
  // A request may end before further readings, and would then leave no figure.
  return runtime.background && (load.lagMs ?? Infinity) <= PRECISION_MS &&
    runtime.clock.now() - since < CATCH_UP_MS;
}

/** The last reports of the other servers of the replica's database. */
function sourcesOf(
  { topology }: HealthClient,
  { member }: HealthEndpoint,
  { report }: LagReading,
): LastRoleReport[] {
  // Beside a primary that answers, a replica that is further on may have another history.
  const isLed = topology.members.some((one) => one.role === "primary" && one.said && !one.absence);
  return topology.members.flatMap((one) =>
    one !== member && one.said?.report.role === one.role &&
      one.said.report.system === report.system && (!isLed || one.role === "primary")
      ? [one.said]
      : []
  );
}

/** Those that may be the primary, and tell their position. */
function possiblePrimaries(client: HealthClient, replica: HealthEndpoint): HealthEndpoint[] {
  const others = [...client.endpoints.values()].filter((one) => one !== replica);
  const role = others.some(({ member }) => member.role === "primary") ? "primary" : "unknown";
  return others.filter(({ member }) =>
    member.role === role && !(member.said && member.said.report.position === undefined)
  );
}

/** One that is in trouble or may be asleep is left alone. One that has sent half a record has an open transaction. */
export function primariesToAsk(client: HealthClient, replica: HealthEndpoint): HealthEndpoint[] {
  const isAwake = replica.lagReading !== undefined && mayEndInCutRecord(replica.lagReading.report);
  return possiblePrimaries(client, replica).filter((one) =>
    !one.lastError && one.circuit.phase === "closed" &&
    (one.connector.scalesToZero !== true || isAwake || mayAskForPosition(client, one))
  );
}

/** Whether the primary scales to zero. No later check of it would correct the replica's own figure. */
function primaryScalesToZero(client: HealthClient, replica: HealthEndpoint): boolean {
  return possiblePrimaries(client, replica).some(({ connector }) =>
    connector.scalesToZero === true
  );
}

/** Since when the primary is known not to run. One that is only silent may still take the writes of others. */
function primaryStoppedAt({ endpoints }: HealthClient): number {
  for (const { member, lastError, health, healthSince } of endpoints.values()) {
    const { networkCode, sqlState } = detailsOfLastError(lastError);
    const isOff = networkCode === "ECONNREFUSED" || sqlState === "57P03";
    if (member.role !== "primary" || health.state === "alive" || !isOff) continue;
    const isFollowed = [...endpoints.values()].some(({ member: { said: lastReport } }) =>
      lastReport?.report.receiving === true && (lastReport.report.reportedAt ?? NaN) -
            (lastReport.report.replicatedAt ?? NaN) < lastReport.at - healthSince
    );
    // A commit since then shows that only the way from here is closed.
    if (!isFollowed) return healthSince;
  }
  return Infinity;
}
