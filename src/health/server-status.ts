/**
 * What an operator is shown of a server: its description, with its health and its score. The statistics carry it to alerts,
 * the command and the dashboard.
 *
 * @module
 */

import { because, score, type ScoreInput } from "./rules/score.ts";
import { share } from "./rules/slow-start.ts";
import type { ObservedRole } from "../model/role-event.ts";
import type { CircuitPhase, HealthState } from "../model/event.ts";
import { shownRole } from "../model/topology.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { describeServer } from "./server-description.ts";
import { codeOf, refusalOf, refusedLogin } from "./unavailable-reason.ts";
import { scoreInput } from "./circuit-breaker.ts";
import { answeredAt } from "../topology/last-answer.ts";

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
  const role = shownRole(client.topology, endpoint.member);
  const isDisputed = client.topology.disputed?.includes(endpoint.id) === true;
  const { generation } = endpoint.member;
  const signs: ScoreInput = {
    ...scoreInput(endpoint, now),
    ...(isDown && !refused && { suspicion: "down" }),
    refusal: refusalOf(refused),
    barredAs: role === "outdated" || role === "foreign" ? role : undefined,
  };
  return {
    role,
    circuit: signs.phase,
    score: score(signs),
    because: because(signs),
    ...(code !== undefined && { loginError: code }),
    ...(signs.hasStopped === true && { replicationStopped: true }),
    ...(isDisputed && { disputed: true }),
    ...(isDisputed && generation !== undefined && { timeline: generation }),
    health: isDown ? "down" : state === "alive" && isSuspect ? "suspect" : state,
    ejected: now < endpoint.ejectedUntil,
    // Half-open trials are no share of the load.
    share: phase !== "closed" ? 0 : ramp === undefined ? 1 : share(ramp, now),
    window: signs.window,
    slowness: signs.slowness,
    draining: reasons.includes("draining"),
    lagMs: isDown || state === "down" ? undefined : signs.lagMs,
  };
}

/** Whether this process knows only failures of the endpoint. A database that wakes up may fail at first. */
export function hasOnlyFailed(endpoint: HealthEndpoint): boolean {
  return endpoint.health.failures > 0 && answeredAt(endpoint) === -Infinity &&
    endpoint.connector.scalesToZero !== true;
}
