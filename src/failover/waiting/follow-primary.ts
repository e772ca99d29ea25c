/**
 * Notices that the primary is gone, and that there is one again: buffering begins and ends with that.
 *
 * @module
 */

import { FAILOVER } from "../rules/wait-policies.ts";
import { isKnownPrimary, outageOf, primaryPolicy } from "./primary-availability.ts";
import { admitNews, startSearch } from "./probe-rounds.ts";
import { admitToPrimary, admitWaiting, applyBufferingEvent } from "./wait-queue.ts";
import type { FailoverClient } from "../state.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { isUnanswered } from "../../health/rules/health-state.ts";
import { answeredCallAt } from "../../topology/last-answer.ts";

/**
 * The primary is gone; `missed`: a call or a probe has just failed there. If another one is expected, calls that need a
 * primary wait from now on: returns whether they do.
 */
export function beginPrimarySearch(client: FailoverClient, missed?: HealthEndpoint): boolean {
  const { waitQueue } = client;
  const policy = primaryPolicy(client);
  if (!policy) return false;
  // Without background timers, nothing has noticed that the last outage has ended.
  applyBufferingEvent(client, "tick");
  if (waitQueue.buffer.phase === "idle") admitToPrimary(client);
  noteFailure(client, missed);
  const wasBuffering = waitQueue.buffer.phase === "buffering";
  applyBufferingEvent(client, policy === FAILOVER ? "lost" : "stillLost");
  const isBuffering = waitQueue.buffer.phase === "buffering";
  const isNews = isBuffering && !wasBuffering;
  // Where nothing says that a failover comes, the search begins with the first call that waits.
  if (policy === FAILOVER && (isNews || !waitQueue.nextRoundTimer)) {
    startSearch(client);
  }
  return isBuffering;
}

/** No waiting call goes to the endpoint before it has answered again. */
export function noteFailure(client: FailoverClient, endpoint: HealthEndpoint | undefined): void {
  if (!endpoint) return;
  const outage = outageOf(client, endpoint);
  outage.failedAt = outage.neededAt;
  client.waitQueue.newPrimaries.delete(endpoint);
}

/** Listens to events of endpoints, from the first call on: each may end a wait, or begin the buffering. */
export function watchPrimary(client: FailoverClient): void {
  const { bus, waitQueue } = client;
  bus.on("role", ({ endpoint: id, from, to }) => {
    const isCounted = from === "primary" || to === "primary" ||
      (from === "unknown" && isOnlyWriter(client, id));
    if (isCounted) noteLostPrimary(client, id, from === "primary");
    const endpoint = client.endpoints.get(id);
    const isSought = waitQueue.searchingSince !== undefined || waitQueue.buffer.phase !== "idle";
    if (!endpoint || to !== "primary" || !isSought) return admitWaiting(client);
    waitQueue.newPrimaries.add(endpoint);
    admitNews(client, endpoint);
  });
  bus.on("probe", ({ endpoint: id, failed, at, elapsedMs }) => {
    const endpoint = client.endpoints.get(id);
    if (!endpoint || !isKnownPrimary(endpoint)) return;
    // A database that answers calls is only too busy for its probes.
    const isOut = isUnanswered(failed) &&
      answeredCallAt(endpoint) <= at - elapsedMs;
    if (isOut) beginPrimarySearch(client, endpoint);
  });
  bus.on("health", () => admitWaiting(client));
  bus.on("circuit", () => admitWaiting(client));
}

/**
 * Notes a primary that became a replica. It is probed on new sessions, because its address may lead back to the primary
 * while the open sessions still lead to the replica.
 */
function noteLostPrimary(client: FailoverClient, id: string, hadRole: boolean): void {
  const { waitQueue, endpoints, topology } = client;
  const endpoint = endpoints.get(id);
  if ([...endpoints.values()].some(({ member }) => member.role === "primary")) {
    waitQueue.lostPrimary = undefined;
  } else if (
    endpoint?.member.role === "replica" && endpoint.member.endpoint.access !== "readOnly"
  ) {
    // A declaration alone does not show that the endpoint ever was the primary.
    // Nor do reads on a presumed one, but Vitess makes its primary read-only during a reparent.
    const countsReads = hadRole &&
      (endpoint.presumption === undefined || endpoint.connector.dialect === "mysql");
    const wasThere = topology.epoch > 0 ||
      (countsReads
        ? answeredCallAt(endpoint) > -Infinity
        : endpoint.member.load.committedAt !== undefined);
    if (!wasThere) return;
    waitQueue.lostPrimary = { endpoint, since: client.runtime.clock.now(), askedAt: -Infinity };
    // Reads go on there, so no call may come that looks for the primary.
    if (endpoints.size === 1) beginPrimarySearch(client);
  }
}

/**
 * Whether no other endpoint could take a write. Writes go to it before the first health check has found its role
 * (`routing/rules/route.ts`), and its address may lead to a replica by the time that check is answered.
 */
function isOnlyWriter({ endpoints }: FailoverClient, id: string): boolean {
  const writers = [...endpoints.values()].filter(({ member: { endpoint } }) =>
    endpoint.role !== "replica" && endpoint.access !== "readOnly"
  );
  return writers.length === 1 && writers[0]?.id === id;
}
