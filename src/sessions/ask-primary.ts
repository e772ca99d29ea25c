/**
 * Asks the primary for its replication position (PostgreSQL: the end of the WAL), which becomes a session's bookmark.
 *
 * @module
 */

import { joinOrRepeat } from "../async/critical-sections.ts";
import type { ReplicationPosition } from "../model/replication-position.ts";
import { generationOf } from "../model/topology.ts";
import { searchPrimary } from "../failover/waiting/find-primary.ts";
import { beginPrimarySearch } from "../failover/waiting/follow-primary.ts";
import { learnTimelines } from "../topology/replica-timeline.ts";
import { silenceMs } from "../health/probes/probe-connection.ts";
import type { Lease, Waiter } from "../pool/lease.ts";
import {
  forgetCluster,
  hasNoPosition,
  isWriter,
  recordNoPosition,
  recordPosition,
  recordPrimaryPosition,
} from "../topology/replication-positions.ts";
import { presumePrimary } from "../topology/presumed-primary.ts";
import { boundOf, wait, withTimeout } from "../async/wait.ts";
import type { NoPosition, PositionAnswer, SessionClient, SessionScope } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { FailoverEndpoint } from "../failover/state.ts";
import { REPLACEMENT_CHECK_MS } from "../call/replaced-primary.ts";
import { isCold } from "../pool/rules/permits.ts";
import { describeNow } from "../health/server-description.ts";
import { requestCheck, requestSuccessor } from "../health/probes/requests.ts";
import { requestRoleCheck } from "../topology/role-check.ts";

/**
 * Asks the primary for its position, at or after now. A question that is already running may have been answered before the
 * caller's write, so callers that come meanwhile share the next one. However many sessions write, there is one question at
 * a time. Never rejects.
 */
export function askPrimary(scope: SessionScope): Promise<PositionAnswer> {
  const { positionQueries } = scope.pending;
  if (!positionQueries.underway) {
    positionQueries.underway = ask(scope).finally(() => positionQueries.underway = undefined);
    return positionQueries.underway;
  }
  positionQueries.next ??= positionQueries.underway.then(() => {
    positionQueries.next = undefined;
    return askPrimary(scope);
  });
  return joinOrRepeat(scope.heartbeat, positionQueries.next, () => ask(scope));
}

/** Whether no primary has answered the question. */
export function lacksPrimary(answer: PositionAnswer): answer is NoPosition {
  return answer === "unreachable" || answer === "noPrimary";
}

/** As `askPrimary`. If none answers, the primary is searched for and asked once more. */
export async function askAnyPrimary(scope: SessionScope): Promise<PositionAnswer> {
  const answer = await askPrimary(scope);
  if (!lacksPrimary(answer)) return answer;
  await searchPrimary(scope);
  return await askPrimary(scope);
}

/** The endpoint to ask. It may only be presumed to be the primary, because its answer tells the role too. */
export function presumedPrimary(client: SessionClient): FailoverEndpoint | undefined {
  presumePrimary(client);
  return [...client.endpoints.values()].find(({ member }) => isWriter(member) && !member.draining);
}

/** Opens the first connection to a primary that has not reported yet: its login brings the report. `false`: that failed. */
export async function logInToPrimary(scope: SessionScope): Promise<boolean> {
  const endpoint = presumedPrimary(scope.client);
  if (endpoint?.connector.runsSteps !== true || endpoint.member.said) return true;
  requestRoleCheck(endpoint);
  const lease = await takeLease(scope, endpoint).catch(() => undefined);
  if (!lease) return false;
  scope.poolOf(endpoint).putBack(lease, scope.runtime.clock.now());
  await scope.pending.probes.get(endpoint);
  return true;
}

async function ask(scope: SessionScope): Promise<PositionAnswer> {
  const endpoint = presumedPrimary(scope.client);
  if (!endpoint || scope.over) return "noPrimary";
  if (endpoint.connector.places !== true || hasNoPosition(endpoint)) return "unsupported";
  const { clock } = scope.runtime;
  try {
    const lease = await takeLease(scope, endpoint);
    if (!lease) return "unreachable";
    const pool = scope.poolOf(endpoint);
    if (lease.connection.place === undefined) pool.putBack(lease, clock.now());
    else {
      let place: ReplicationPosition | undefined;
      try {
        place = await withTimeout(
          lease.connection.place(),
          boundOf(scope, silenceMs(scope.client, endpoint)),
        );
      } catch {
        pool.destroy(lease, "failed a probe");
        return "unreachable";
      }
      pool.release(lease, true, clock.now());
      if (place) return notePrimary(scope, endpoint, lease, place);
    }
    recordNoPosition(endpoint);
    return "unsupported";
  } catch {
    // This failure does not count against the endpoint: its calls and probes decide whether it is alive.
    return "unreachable";
  }
}

/** Records the position that the primary's endpoint has reported, unless its server is no primary or an old one. */
export function notePrimary(
  scope: SessionScope,
  endpoint: HealthEndpoint,
  lease: Lease,
  place: ReplicationPosition,
): PositionAnswer {
  const { client } = scope;
  const { topology } = client;
  const { system = place.system, timeline, primary } = client.replicationPositions.history;
  // Which cluster counts is for the topology to say, where health checks report system identifiers.
  const isKnown = system === place.system;
  const isRight = isKnown ? place.timeline >= timeline : topology.system === undefined;
  const isPrimary = place.role === "primary" && isRight;
  // A replica, an old primary that came back, or a primary that the topology does not know yet.
  if (!isPrimary || (topology.generations && place.timeline !== generationOf(topology))) {
    scope.keep(requestCheck(scope, endpoint));
  }
  if (!isPrimary) return "noPrimary";
  // A restored copy may go on with the same timeline, from an earlier position.
  const isSetBack = primary?.timeline === place.timeline && primary.server !== place.server &&
    primary.position > place.position;
  // The probe reports the loss, and has to come before new writes pass the old position.
  if (isSetBack) scope.keep(requestCheck(scope, endpoint));
  if (!isKnown || isSetBack) forgetCluster(client);
  recordPosition(client, endpoint, lease, place);
  recordPrimaryPosition(client, place, 2 * client.settings.session.pinAfterWriteMs);
  learnTimelines(client);
  return place;
}

/**
 * Stays in the pool's queue for as long as that moves, as calls do, and the endpoint is the primary. `undefined`: it got
 * no connection. While the first login gets no reply, the other endpoints are asked whether they were promoted.
 */
async function takeLease(
  scope: SessionScope,
  endpoint: FailoverEndpoint,
): Promise<Lease | undefined> {
  const pool = scope.poolOf(endpoint);
  let waiter!: Waiter;
  let lease: Lease | undefined;
  const answered = new Promise((resolve, refused) => {
    const granted = (given: Lease): void => {
      lease = given;
      resolve(given);
    };
    waiter = { waitsSince: 0, granted, refused };
    const idle = pool.acquire(waiter, scope.runtime.clock.now());
    if (idle) waiter.granted(idle);
  });
  const { pool: { acquireTimeoutMs }, probe: { doubtAfterMs } } = scope.client.settings;
  const pollMs = Math.min(REPLACEMENT_CHECK_MS, acquireTimeoutMs);
  let stalledMs = 0;
  let isSilent = false;
  while (stalledMs < acquireTimeoutMs) {
    const served = pool.counts.waited;
    const end = await wait(scope, undefined, pollMs, answered);
    if (lease) return lease;
    if (end !== "late" || !isWriter(endpoint.member)) break;
    stalledMs = pool.counts.waited === served ? stalledMs + pollMs : 0;
    const quietMs = Math.min(stalledMs, scope.runtime.clock.now() - pool.progressAt);
    isSilent = isCold(pool.permits) && quietMs >= doubtAfterMs &&
      describeNow(scope.client, endpoint).sleep !== "mayBeAsleep";
    if (isSilent) requestSuccessor(scope, endpoint, doubtAfterMs);
  }
  pool.forget(waiter);
  // As after a call's own login to a silent primary: the next call must not begin with another one.
  if (isSilent && !scope.over && isWriter(endpoint.member)) {
    beginPrimarySearch(scope.client, endpoint);
  }
  return undefined;
}
