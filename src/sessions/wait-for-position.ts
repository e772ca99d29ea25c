/**
 * A read with a bookmark on a replica: unless the replica is known to have replayed the bookmark, it is asked for its
 * position first, on the read's own connection, and may take some time to catch up.
 *
 * Behind a pooler, and over HTTP, the next transaction of that connection may reach another server. There nothing that is
 * known counts, and the question goes with the read itself (`Connection.positionCheck`), whose outcome is dropped if the
 * server is behind.
 *
 * Only the first replica gets that time. If it is late, it is skipped for 100 ms, and the read goes to a replica that
 * has the position, or else to the primary. One that reports no position is not asked again, and serves the session
 * `session.pinAfterWriteMs` after its last write.
 *
 * A caller's bookmark needs no other check for such a read: a server that has reached it is of its cluster. The primary
 * is asked in the same way until the bookmark is known to be valid. A bookmark names no database, so a replica whose
 * database has an unexpected name is first compared with the primary.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import { type Bookmark, hasReached, type PositionCheck } from "../model/replication-position.ts";
import type { Lease } from "../pool/lease.ts";
import {
  hasNoPosition,
  hasReplayed,
  isWriter,
  mayHaveReplayed,
  primaryTimeline,
  recordMissedBookmark,
  recordNoPosition,
  recordPosition,
} from "../topology/replication-positions.ts";
import { clientFailure, isClientFailure } from "../pool/pool-failure.ts";
import { remainingMs } from "../call/operation.ts";
import { askPrimary, notePrimary } from "./ask-primary.ts";
import { isCurrent } from "./check-bookmark.ts";
import { learnTimelines } from "../topology/replica-timeline.ts";
import type { SessionClient, SessionOperation } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { reportOvertaken } from "../health/record-attempt.ts";
import { presumePrimary } from "../topology/presumed-primary.ts";
import type { MissingFacts } from "../call/state.ts";
import { wait } from "../async/wait.ts";
import { requestCheck } from "../health/probes/requests.ts";
import { neededForComparison } from "../topology/doubted-database.ts";
import { SILENCE_MS } from "../topology/rules/silence-limits.ts";
import { mayFollowQuestion } from "../call/selection/check-role.ts";
import { isPureRead } from "../statement/classify.ts";
import { awaitsRecord } from "../sharing/shared-state.ts";

const BEHIND = "BEHIND";

/** A replica with this lag probably lacks a visitor's last write (our choice). */
const LAGGING_MS = 1_000;

/** Has the primary check the call's bookmark: before a write, and before a read that cannot ask, or that its answer did not admit. */
export function missingBookmarkCheck(
  endpoint: HealthEndpoint,
  operation: SessionOperation,
): MissingFacts | undefined {
  const { scope, bookmark, work, preference, laggingReplicas, signal, now } = operation;
  const asksItself = work === "read" &&
    (preference.mode !== "primary" || mayRunInVain(endpoint, operation));
  const wasRefused = isWriter(endpoint.member) && laggingReplicas.includes(endpoint.id);
  if (asksItself && !wasRefused) return undefined;
  const limitMs = Math.ceil(remainingMs(operation, now));
  const checked = bookmark?.check?.(limitMs, signal).then(() => {
    operation.now = scope.runtime.clock.now();
    if (bookmark.isDropped) operation.laggingReplicas = [];
  });
  // The check has the same limits, and words the error.
  if (!checked) return undefined;
  return { lacks: "bookmark", limitMs, request: () => checked, review: () => checked };
}

/** Waits until the replica has replayed the call's bookmark. `undefined`: the statement may be sent at once. */
export function awaitPosition(
  client: SessionClient,
  endpoint: HealthEndpoint,
  lease: Lease,
  operation: SessionOperation,
): Promise<void> | undefined {
  const { bookmark } = operation;
  if (!bookmark || !isToAsk(endpoint, lease, operation)) return undefined;
  const check = checkOf(endpoint, lease, operation, bookmark);
  operation.isPositionChecked = true;
  // On a pinned connection a transaction may be open, which only its connector knows.
  if (hasNoPosition(endpoint) && !operation.pinnedConnection?.lease) {
    return Promise.reject(behind(endpoint));
  }
  const askFirst = (): Promise<void> => catchUp(operation, endpoint, lease, check);
  if (!isLent(endpoint, lease)) return askFirst();
  const send = (sent: PositionCheck): undefined => {
    lease.connection.positionCheck = sent;
  };
  if (isWriter(endpoint.member)) {
    return mayRunInVain(endpoint, operation) ? send(ofPrimary(check)) : askFirst();
  }
  return asksFirst(endpoint, operation, bookmark)
    ? askFirst().then(() => send(check))
    : send(check);
}

/** Whether a replica behind a pooler is asked by itself, before it is sent the statement with the question. */
function asksFirst(
  endpoint: HealthEndpoint,
  operation: SessionOperation,
  bookmark: Bookmark,
): boolean {
  if (operation.pinnedConnection) return false;
  const { positions, missedBookmark: { bookmark: missed } = {}, member: { load } } = endpoint;
  if (positions.size === 0) {
    return !mayRunInVain(endpoint, operation) || (load.lagMs ?? 0) >= LAGGING_MS;
  }
  // A replica that was late last time would run the statement in vain again.
  return positions.size === 1 && missed !== undefined && bookmark.position >= missed.position &&
    !mayHaveReplayed(operation.scope.client, endpoint, missed);
}

/**
 * Whether a server of which nothing is known may be sent the statement with the question. Its result may be dropped, so it
 * must have no effect. Only over HTTP: a question that fails in the check's transaction costs a pooler in statement mode
 * its connections.
 */
function mayRunInVain({ connector }: HealthEndpoint, operation: SessionOperation): boolean {
  const { pinnedConnection, batch, statement } = operation;
  if (connector.transport !== "http" || connector.places !== true || pinnedConnection) return false;
  return mayFollowQuestion(operation) &&
    (batch?.statements ?? [statement]).every(({ classification }) => isPureRead(classification));
}

/** The check without a wait, which leaves the statement its isolation level. So no replica may pass it. */
function ofPrimary(check: PositionCheck): PositionCheck {
  return {
    ...check,
    position: 0n,
    withinMs: 0,
    judge: (reported) =>
      check.judge(reported) ?? (reported?.role === "primary" ? undefined : check.decline()),
  };
}

/**
 * Whether the endpoint has to be asked. A primary has every valid bookmark. A pinned connection with a server of its own is asked
 * when it is taken, one to a pooler whenever a transaction begins on it.
 */
export function isToAsk(
  endpoint: HealthEndpoint,
  lease: Lease,
  { scope, scope: { client }, work, pinnedConnection, bookmark }: SessionOperation,
): boolean {
  if (!bookmark || bookmark.isDropped) return false;
  const isPinned = pinnedConnection?.lease !== undefined;
  if (isWriter(endpoint.member)) {
    return !!bookmark.check && !isPinned && !isCurrent(scope, bookmark);
  }
  if (isPinned ? !isLent(endpoint, lease) : work !== "read") return false;
  if (hasNoPosition(endpoint)) {
    return client.runtime.clock.now() < (bookmark.pinnedUntil ?? Infinity);
  }
  return isLent(endpoint, lease)
    ? !pinnedConnection?.isOpening
    : !hasReplayed(client, endpoint, lease, bookmark);
}

/** Whether the connection's next transaction may reach another server than its last one. */
function isLent({ member }: HealthEndpoint, { connection }: Lease): boolean {
  return connection.isPooled === true && member.endpoint.pooler !== "session";
}

async function catchUp(
  { scope, signal }: SessionOperation,
  endpoint: HealthEndpoint,
  { connection }: Lease,
  check: PositionCheck,
): Promise<void> {
  const { position, withinMs } = check;
  const place = await connection.place?.({ position, withinMs });
  const needed = neededForComparison(scope.client, endpoint, place?.databaseName);
  if (needed.length > 0) {
    const reports = Promise.all(needed.map((one) => requestCheck(scope, one)));
    scope.keep(reports);
    await wait(scope, signal, SILENCE_MS.read.connecting, reports);
  }
  const failure = check.judge(place);
  if (failure) throw failure;
}

function checkOf(
  endpoint: HealthEndpoint,
  lease: Lease,
  operation: SessionOperation,
  bookmark: Bookmark,
): PositionCheck {
  const { scope } = operation;
  const { client } = scope;
  // Only the first replica gets time to catch up: the others have had the same time by then.
  const patienceMs = operation.laggingReplicas.length > 0 ? 0 : client.settings.session.catchUpMs;
  return {
    position: bookmark.position,
    withinMs: Math.min(patienceMs, remainingMs(operation, client.runtime.clock.now()) / 2),
    decline: () => behind(endpoint),
    judge: (reported) => {
      if (!reported) {
        recordNoPosition(endpoint);
        return behind(endpoint);
      }
      if (bookmark.check && isWriter(endpoint.member)) {
        const isValid = notePrimary(scope, endpoint, lease, reported) !== "noPrimary" &&
          isCurrent(scope, bookmark);
        return isValid ? undefined : behind(endpoint);
      }
      // A promoted server may have been passed over since, which only the store knows.
      const isPromoted = reported.role === "primary" && !isWriter(endpoint.member);
      if (isPromoted && awaitsRecord(client, client.runtime.clock.now())) return behind(endpoint);
      const needed = neededForComparison(client, endpoint, reported.databaseName);
      for (const one of needed) scope.keep(requestCheck(scope, one));
      if (needed.length > 0 || endpoint.member.isOtherDatabase) return behind(endpoint);
      const timeline = primaryTimeline(client);
      let place = recordPosition(client, endpoint, lease, reported);
      const mayBeNewer = place.lastCommitAt !== undefined && place.timeline < timeline;
      if (mayBeNewer) {
        learnTimelines(client);
        place = recordPosition(client, endpoint, lease, reported);
      }
      if (hasReached(place, bookmark, timeline)) return undefined;
      // If the primary stands where the replica stands, the next read knows the replica's timeline.
      if (mayBeNewer && place.position >= bookmark.position) scope.keep(askPrimary(scope));
      // A forged bookmark must not keep other sessions from the replica.
      const isLate = place.system === bookmark.system && place.position < bookmark.position;
      if (isLate || !bookmark.check) recordMissedBookmark(client, endpoint, bookmark);
      return behind(endpoint);
    },
  };
}

function behind({ id }: HealthEndpoint): Failure {
  return clientFailure(BEHIND, `Endpoint "${id}" does not have what its session wrote yet`);
}

/** Whether a statement failed only because its server lacks the session's writes. */
export function isBehind(thrown: unknown): thrown is Failure {
  return isClientFailure(thrown, BEHIND);
}

/** The replica is behind: the call goes to another endpoint. Neither a failure nor an attempt counts. */
export function skipStaleReplica(
  client: SessionClient,
  endpoint: HealthEndpoint,
  operation: SessionOperation,
  thrown: unknown,
): boolean {
  if (!isBehind(thrown)) return false;
  // Whether one without positions may serve the call is a matter of time alone, and it is not asked again.
  if (!hasNoPosition(endpoint) || isWriter(endpoint.member)) {
    operation.laggingReplicas = [...operation.laggingReplicas, endpoint.id];
    operation.laggedAt = operation.now;
  }
  // A search for the primary would wake every compute.
  presumePrimary(client);
  operation.isPositionChecked = false;
  operation.attempts--;
  reportOvertaken(client, endpoint, operation.circuitRound);
  return true;
}
