/**
 * Asks the primary for its replication position (PostgreSQL: the end of the WAL), which becomes a session's bookmark.
 *
 * @module
 */

import type { ReplicationPosition } from "../model/replication-position.ts";
import { generationOf } from "../model/topology.ts";
import { searchPrimary } from "../failover/waiting/find-primary.ts";
import { learnTimelines } from "./replica-timeline.ts";
import { silenceMs } from "../health/probes/probe-connection.ts";
import type { Lease, Waiter } from "../pool/lease.ts";
import {
  forgetCluster,
  hasNoPosition,
  isWriter,
  recordPosition,
} from "../topology/replication-positions.ts";
import { hasDoubtedRole } from "../health/suspicion.ts";
import { presumePrimary } from "../topology/presumed-primary.ts";
import { probe } from "../health/probes/probe.ts";
import { noResponse } from "../pool/pool-failure.ts";
import { boundOf, wait, withTimeout } from "../async/wait.ts";
import type { PositionAnswer, SessionClient, SessionScope } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { FailoverEndpoint } from "../failover/state.ts";

/** How many positions that the primary has passed are kept: they span twice `session.pinAfterWriteMs` or more. */
const MAX_PASSED = 8;

/**
 * Asks the primary for its position, at or after now. A question that is already running may have been answered before the
 * caller's write, so callers that come meanwhile share the next one. However many sessions write, there is one question at
 * a time. Never rejects.
 */
export function askPrimary(scope: SessionScope): Promise<PositionAnswer> {
  const { positionQueries } = scope.pending;
  if (positionQueries.underway === undefined) {
    positionQueries.underway = ask(scope).finally(() => positionQueries.underway = undefined);
    return positionQueries.underway;
  }
  positionQueries.next ??= positionQueries.underway.then(() => {
    positionQueries.next = undefined;
    return askPrimary(scope);
  });
  return positionQueries.next;
}

/** As `askPrimary`. If none answers, the primary is searched for and asked once more. */
export async function askAnyPrimary(scope: SessionScope): Promise<PositionAnswer> {
  const told = await askPrimary(scope);
  if (told !== "unreachable") return told;
  await searchPrimary(scope);
  return await askPrimary(scope);
}

/** The endpoint to ask. It may only be presumed to be the primary, because its answer tells the role too. */
export function presumedPrimary(client: SessionClient): FailoverEndpoint | undefined {
  if (!hasDoubtedRole(client)) presumePrimary(client);
  return [...client.endpoints.values()].find(({ member }) => isWriter(member) && !member.draining);
}

/** Opens the first connection to a primary that has not reported yet: its login brings the report. `false`: that failed. */
export async function logInToPrimary(scope: SessionScope): Promise<boolean> {
  const endpoint = presumedPrimary(scope.client);
  if (endpoint?.connector.runsSteps !== true || endpoint.member.said !== undefined) return true;
  endpoint.roleCheck.isWanted = true;
  const lease = await takeLease(scope, endpoint).catch(() => undefined);
  if (lease === undefined) return false;
  scope.poolOf(endpoint).putBack(lease, scope.runtime.clock.now());
  await scope.pending.probes.get(endpoint);
  return true;
}

async function ask(scope: SessionScope): Promise<PositionAnswer> {
  const endpoint = presumedPrimary(scope.client);
  if (endpoint === undefined || scope.over) return "unreachable";
  if (endpoint.connector.places !== true || hasNoPosition(endpoint)) return "untold";
  try {
    return await askOn(scope, endpoint, await takeLease(scope, endpoint));
  } catch {
    // This failure does not count against the endpoint: its calls and probes decide whether it is alive.
    return "unreachable";
  }
}

async function askOn(
  scope: SessionScope,
  endpoint: FailoverEndpoint,
  lease: Lease,
): Promise<PositionAnswer> {
  const { client } = scope;
  const { clock } = client.runtime;
  const pool = scope.poolOf(endpoint);
  const { connection } = lease;
  if (connection.place === undefined) {
    pool.putBack(lease, clock.now());
    return untold(endpoint);
  }
  const bound = boundOf(scope, silenceMs(client, endpoint));
  let place: ReplicationPosition | undefined;
  try {
    place = await withTimeout(
      connection.place(),
      bound,
      () => noResponse("The primary did not report its replication position"),
    );
  } catch (thrown) {
    pool.destroy(lease, "failed a probe");
    throw thrown;
  }
  pool.release(lease, true, clock.now());
  return place === undefined ? untold(endpoint) : notePrimary(scope, endpoint, lease, place);
}

/** Records the position that the primary's endpoint has reported, unless its server is no primary or an old one. */
export function notePrimary(
  scope: SessionScope,
  endpoint: HealthEndpoint,
  lease: Lease,
  place: ReplicationPosition,
): PositionAnswer {
  const { client } = scope;
  const { topology, replicationPositions } = client;
  const { system = place.system, timeline, primary } = replicationPositions.history;
  // Which cluster counts is for the topology to say, where health checks report system identifiers.
  const isKnown = system === place.system;
  const isRight = isKnown ? place.timeline >= timeline : topology.system === undefined;
  const isPrimary = place.role === "primary" && isRight;
  // A replica, an old primary that came back, or a primary that the topology does not know yet.
  if (!isPrimary || (topology.generations === true && place.timeline !== generationOf(topology))) {
    scope.keep(probe(scope, endpoint));
  }
  if (!isPrimary) return "unreachable";
  // A restored copy may go on with the same timeline, from an earlier position.
  const isSetBack = primary?.timeline === place.timeline && primary.server !== place.server &&
    primary.position > place.position;
  // The probe reports the loss, and has to come before new writes pass the old position.
  if (isSetBack) scope.keep(probe(scope, endpoint));
  if (!isKnown || isSetBack) forgetCluster(client);
  recordPosition(client, endpoint, lease, place);
  recordPrimary(client, place);
  return place;
}

function recordPrimary(client: SessionClient, place: ReplicationPosition): void {
  const { history } = client.replicationPositions;
  const { system, timeline, position, timelineSince = Infinity } = place;
  const before = history.primary?.timeline === timeline ? history.primary : undefined;
  history.system = system;
  history.timeline = timeline;
  history.primary = {
    ...place,
    timelineSince: Math.min(timelineSince, before?.timelineSince ?? Infinity),
  };
  if (before === undefined) history.passed = [];
  const at = client.runtime.clock.now();
  const last = history.passed.at(-1);
  const apartMs = 2 * client.settings.session.pinAfterWriteMs / MAX_PASSED;
  if (last === undefined || (position > last.position && at - last.at >= apartMs)) {
    history.passed = [...history.passed.slice(1 - MAX_PASSED), { position, at }];
  }
  learnTimelines(client);
}

function untold(endpoint: FailoverEndpoint): PositionAnswer {
  endpoint.reportsNoPosition = endpoint.member.role;
  return "untold";
}

/** Stays in the pool's queue for as long as that moves, as calls do, and the endpoint is the primary. */
async function takeLease(scope: SessionScope, endpoint: FailoverEndpoint): Promise<Lease> {
  const pool = scope.poolOf(endpoint);
  let waiter: Waiter | undefined;
  let isGranted = false;
  const granted = new Promise<Lease>((resolve, refused) => {
    const take = (lease: Lease): void => {
      isGranted = true;
      resolve(lease);
    };
    waiter = { waitsSince: 0, granted: take, refused };
    const lease = pool.acquire(waiter, scope.runtime.clock.now());
    if (lease !== undefined) take(lease);
  });
  for (;;) {
    const served = pool.counts.waited;
    const end = await wait(scope, undefined, scope.client.settings.pool.acquireTimeoutMs, granted);
    if (end === "done" || isGranted) return await granted;
    if (end !== "late" || pool.counts.waited === served || !isWriter(endpoint.member)) break;
  }
  if (waiter !== undefined) pool.forget(waiter);
  throw noResponse(`No connection to endpoint "${endpoint.id}" came free in time`);
}
