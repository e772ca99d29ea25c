/**
 * What an operator is shown of a server: its description, with its health and its score. The statistics carry it to alerts,
 * the command and the dashboard.
 *
 * @module
 */

import { because, score, type ScoreInput } from "./rules/score.ts";
import { share } from "./rules/slow-start.ts";
import { isBarred, type ObservedRole } from "../model/role-event.ts";
import type { CircuitPhase, HealthState } from "../model/event.ts";
import { shownRole } from "../model/topology.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { describeServer } from "./server-description.ts";
import { codeOf, refusalOf, refusedLogin } from "./unavailable-reason.ts";
import { scoreInput } from "./circuit-breaker.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { USUAL_INTERVAL_MS } from "./rules/probe-schedule.ts";
import { hasStopped, STOPPED_AFTER_MS } from "./rules/replication-lag.ts";

/** A figure that no check has renewed in so many intervals is unknown. */
const VALID_INTERVALS = 3;

/** These fields of `EndpointStats` are explained there. */
export interface ServerStatus {
  readonly role: ObservedRole;
  readonly circuit: CircuitPhase;
  readonly score: number;
  readonly because: readonly string[];
  readonly loginError?: string;
  readonly replicationStopped?: boolean;
  readonly disputed?: boolean;
  readonly timeline?: number;
  readonly health: HealthState;
  readonly ejected: boolean;
  readonly share: number;
  readonly window: ScoreInput["window"];
  readonly slowness: number;
  readonly draining: boolean;
  readonly lagMs: number | undefined;
  readonly connectionsUsed: number | undefined;
  readonly connectionsMax: number | undefined;
  readonly advice?: string;
}

export function statusOf(
  client: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
): ServerStatus {
  const { reasons, phase, answeredAt, isSuspect } = describeServer(client, endpoint, now);
  const { health: { state }, shared: { downSince = -Infinity }, probes, ramp } = endpoint;
  const refused = refusedLogin(endpoint);
  const code = codeOf(refused) ?? refused?.kind;
  // A new client does not live to see the failures that take an endpoint down.
  const isDown = refused !== undefined || answeredAt < downSince ||
    (hasOnlyFailed(endpoint) && probes.wasForOperator);
  const standing = standingOf(client, endpoint, now);
  const { role } = standing;
  const figures = isDown ? NO_FIGURES : recentFigures(client, endpoint, now);
  const signs: ScoreInput = {
    ...scoreInput(endpoint, now),
    ...(state === "alive" && reasons.includes("suspect") && { suspicion: "suspect" }),
    ...(isDown && !refused && { suspicion: "down" }),
    ...(figures.connectionsUsed === undefined && { usedRatio: undefined }),
    lagMs: figures.lagMs,
    refusal: refusalOf(refused),
    barredAs: role === "outdated" || role === "foreign" ? role : undefined,
    isDisputed: standing.disputed === true,
  };
  return {
    ...standing,
    circuit: signs.phase,
    score: score(signs),
    because: because(signs),
    ...(code !== undefined && { loginError: code }),
    health: isDown ? "down" : state === "alive" && isSuspect ? "suspect" : state,
    ejected: now < endpoint.ejectedUntil,
    // Half-open trials are no share of the load.
    share: phase !== "closed" ? 0 : ramp === undefined ? 1 : share(ramp, now),
    window: signs.window,
    slowness: signs.slowness,
    draining: reasons.includes("draining"),
    ...figures,
  };
}

/** The server's part in replication. */
function standingOf(
  client: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
): Pick<ServerStatus, "role" | "replicationStopped" | "advice" | "disputed" | "timeline"> {
  const { member, member: { generation }, rejoinStatus } = endpoint;
  const role = shownRole(client.topology, member);
  const isDisputed = client.topology.disputed?.includes(endpoint.id) === true;
  const isStopped = hasStopped(member.load) || isLeftOnOldTimeline(client, endpoint, now);
  return {
    role,
    ...(isStopped && { replicationStopped: true }),
    ...(isBarred(role) && rejoinStatus && rejoinStatus.state !== "takenBack" &&
      { advice: rejoinStatus.because }),
    ...(isDisputed && { disputed: true }),
    ...(isDisputed && generation !== undefined && { timeline: generation }),
  };
}

type Figures = Pick<ServerStatus, "lagMs" | "connectionsUsed" | "connectionsMax">;

const NO_FIGURES: Figures = {
  lagMs: undefined,
  connectionsUsed: undefined,
  connectionsMax: undefined,
};

/** What health checks have measured lately, unless the server has failed since. */
function recentFigures({ settings }: HealthClient, endpoint: HealthEndpoint, now: number): Figures {
  const { health, vitals: { connectionsUsed, connectionsMax }, measuredAt = -Infinity } = endpoint;
  if (health.failures > 0) return NO_FIGURES;
  const validSince = now - VALID_INTERVALS * Math.max(settings.probe.intervalMs, USUAL_INTERVAL_MS);
  return {
    ...measuredAt >= validSince ? { connectionsUsed, connectionsMax } : NO_FIGURES,
    lagMs: knownLagMs(endpoint, validSince),
  };
}

/**
 * The lag behind the primary, if a recent check has shown it. A replica that has stopped is at least as far behind as it
 * was. The figure of one that is barred, or may be, compares it with whichever server it follows.
 */
function knownLagMs(
  { member, mayBeOutdated, lagAt, replication }: HealthEndpoint,
  validSince: number,
): number | undefined {
  if (isBarred(member.role) || (mayBeOutdated && !member.said)) return undefined;
  const confirmedAt = Math.max(lagAt, replication?.currentAt ?? -Infinity);
  return confirmedAt >= validSince || hasStopped(member.load) ? member.load.lagMs : undefined;
}

/** Whether a replica has not followed a failover. It gets none of the primary's changes, also while it streams from the old one. */
function isLeftOnOldTimeline(
  { topology: { decision, assignment, epoch } }: HealthClient,
  { member: { role, said: lastReport, absence } }: HealthEndpoint,
  now: number,
): boolean {
  // A new client decides anew for an operator's command.
  const changedAt = (decision?.reason === "commanded" ? assignment?.at : undefined) ?? decision?.at;
  return role === "outdated" && lastReport?.report.role === "replica" && !absence &&
    lastReport.report.timeline !== epoch && now - (changedAt ?? now) >= STOPPED_AFTER_MS;
}

/** Whether this process knows only failures of the endpoint. A database that wakes up may fail at first. */
export function hasOnlyFailed(endpoint: HealthEndpoint): boolean {
  return endpoint.health.failures > 0 && answeredAt(endpoint) === -Infinity &&
    endpoint.connector.scalesToZero !== true;
}
