/**
 * The WAL position that each server has last reported, which decides whether it can serve a read
 * with a bookmark, and the counters of such reads.
 *
 * @module
 */

import {
  type Bookmark,
  hasReached,
  type ReplicationPosition,
} from "../model/replication-position.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import { generationOf, type Member } from "../model/topology.ts";
import { NO_HISTORY, withPosition } from "../time/position-history.ts";
import type { Lease } from "../pool/lease.ts";
import type {
  ClusterHistory,
  ReplicationPositions,
  TopologyClient,
  TopologyEndpoint,
  TopologyOperation,
} from "./state.ts";
import { MAX_SERVERS } from "./rules/trend.ts";

/** The most failovers whose forks are remembered (our choice). */
const MAX_FORKS = 16;

/** How many positions that the primary has passed are kept (our choice). */
const MAX_PASSED = 8;

/** The state of a new client. */
export function createReplicationPositions(): ReplicationPositions {
  return {
    history: createHistory(undefined),
    byReplica: 0,
    asked: 0,
    behind: 0,
    byPrimary: 0,
    pinned: 0,
  };
}

function createHistory(former: ClusterHistory["former"]): ClusterHistory {
  return {
    system: undefined,
    primary: undefined,
    passed: [],
    forks: new Map(),
    timeline: 0,
    former,
  };
}

/**
 * Updates the cluster's history after a change of the topology. `timelineBefore` is the primary's
 * timeline before that change.
 */
export function followTopology(client: TopologyClient, timelineBefore: number): void {
  const { topology, replicationPositions } = client;
  const timeline = generationOf(topology);
  const known = replicationPositions.history.system;
  const { system = known } = topology;
  if (timeline < timelineBefore || (known !== undefined && known !== system)) forgetCluster(client);
  const { history } = replicationPositions;
  history.system = topology.system ?? history.system;
  history.timeline = Math.max(history.timeline, timeline);
  const { former } = topology.decision ?? {};
  if (former) history.former = { system: former.system, timeline: former.generation };
  const { claim } = topology.members.find(isWriter) ?? {};
  if (claim?.forkedAt === undefined) return;
  history.forks.set(claim.generation, claim.forkedAt);
  history.forks.delete(claim.generation - MAX_FORKS);
}

/**
 * Forgets all positions after an upgrade or a restore, because those of the former cluster cannot
 * be compared with the new cluster's.
 */
export function forgetCluster({ replicationPositions, endpoints }: TopologyClient): void {
  const { system, timeline, former } = replicationPositions.history;
  replicationPositions.history = createHistory(
    system === undefined ? former : { system, timeline },
  );
  for (const endpoint of endpoints.values()) {
    endpoint.positions.clear();
    endpoint.positionHistory = NO_HISTORY;
    endpoint.missedBookmark = undefined;
    endpoint.reportsNoPosition = false;
  }
}

/** Whether the endpoint has all writes. A reader's address that led to the primary once may lead to a replica next. */
export function isWriter({ role, endpoint }: Member): boolean {
  return role === "primary" && endpoint.access !== "readOnly";
}

/** The endpoint was asked for its position, and reported none. It is asked again when its role has changed. */
export function recordNoPosition(endpoint: TopologyEndpoint): void {
  endpoint.reportsNoPosition = endpoint.member.role;
}

/** Whether the endpoint was asked for its position in its present role, and reported none. */
export function hasNoPosition({ reportsNoPosition, member }: TopologyEndpoint): boolean {
  return reportsNoPosition === member.role;
}

/** The read preference of a session that has no bookmark yet. */
export const FROM_PRIMARY: ReadPreference = {
  mode: "primary",
  tags: [],
  latencyWindowMs: 0,
  maxLagMs: undefined,
  source: "pinned",
};

/** Records the position that a server reported. Returns it with the newest timeline that the server is known to have. */
export function recordPosition(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  lease: Lease,
  reported: ReplicationPosition,
): ReplicationPosition {
  const { positions, positionHistory, member } = endpoint;
  lease.server = reported.server;
  if (reported.role === "primary" && isWriter(member)) {
    const now = client.runtime.clock.now();
    endpoint.positionHistory = withPosition(positionHistory, Number(reported.position), now);
    // If the address now leads to another server, `reached` keeps the former server's position
    // until a probe has compared the two for lost writes (`rules/history.ts`).
    if (reported.server === member.said?.report.server) {
      member.load.reached = { server: reported.server, position: Number(reported.position) };
    }
  }
  const known = positions.get(reported.server);
  const isSameSystem = known?.system === reported.system;
  const stored = endpoint.follows?.server === reported.server ? endpoint.follows.timeline : 0;
  const timeline = Math.max(stored, isSameSystem ? known.timeline : 0);
  const place = timeline > reported.timeline ? { ...reported, timeline } : reported;
  if (isSameSystem && known.timeline === place.timeline && known.position > place.position) {
    return place;
  }
  if (!known && positions.size === MAX_SERVERS) {
    const [oldest = ""] = positions.keys();
    positions.delete(oldest);
  }
  positions.set(place.server, place);
  return place;
}

/** Adds a position of the primary to the history of its cluster, which is to span `spanMs`. */
export function recordPrimaryPosition(
  client: TopologyClient,
  place: ReplicationPosition,
  spanMs: number,
): void {
  const { history } = client.replicationPositions;
  const { system, timeline, position, timelineSince = Infinity } = place;
  const before = history.primary?.timeline === timeline ? history.primary : undefined;
  history.system = system;
  history.timeline = timeline;
  history.primary = {
    ...place,
    timelineSince: Math.min(timelineSince, before?.timelineSince ?? Infinity),
  };
  if (!before) history.passed = [];
  const at = client.runtime.clock.now();
  const last = history.passed.at(-1);
  if (!last || (position > last.position && at - last.at >= spanMs / MAX_PASSED)) {
    history.passed = [...history.passed.slice(1 - MAX_PASSED), { position, at }];
  }
}

/** The primary's timeline, as this client knows it or else the store; 0: unknown. */
export function primaryTimeline({ replicationPositions, endpoints }: TopologyClient): number {
  const { timeline } = replicationPositions.history;
  if (timeline > 0) return timeline;
  return Math.max(...[...endpoints.values()].map(({ roleCheck }) => roleCheck.storedTimeline ?? 0));
}

/**
 * Whether the server behind this connection is known to have reached the bookmark. One address may
 * lead to several servers. Do not use this for a connection to a pooler, which may send the next
 * statement to another server.
 */
export function hasReplayed(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  { server }: Lease,
  bookmark: Bookmark,
): boolean {
  const place = server === undefined ? undefined : endpoint.positions.get(server);
  return place !== undefined && hasReached(place, bookmark, primaryTimeline(client));
}

/** Whether any server at this address is known to have reached the bookmark. */
export function mayHaveReplayed(
  client: TopologyClient,
  { positions }: TopologyEndpoint,
  bookmark: Bookmark,
): boolean {
  for (const place of positions.values()) {
    if (hasReached(place, bookmark, primaryTimeline(client))) return true;
  }
  return false;
}

/**
 * For this long a replica that had not reached a bookmark is not asked for it, or for a later one,
 * if there is a primary (our choice).
 */
const LATE_FOR_MS = 100;

/**
 * Records that a replica did not reach a bookmark in time, so that the next reads do not wait for
 * it in vain as well.
 */
export function recordMissedBookmark(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  bookmark: Bookmark,
): void {
  client.replicationPositions.behind++;
  endpoint.missedBookmark = { bookmark, until: client.runtime.clock.now() + LATE_FOR_MS };
}

/** Whether the replica had not reached that bookmark a moment ago. */
export function missedRecently(
  { missedBookmark }: TopologyEndpoint,
  bookmark: Bookmark,
  now: number,
): boolean {
  return missedBookmark !== undefined && now < missedBookmark.until &&
    bookmark.timeline >= missedBookmark.bookmark.timeline &&
    bookmark.position >= missedBookmark.bookmark.position;
}

/** Counts which endpoint answered a read with a bookmark. */
export function countRead(
  { replicationPositions }: TopologyClient,
  { member }: TopologyEndpoint,
  operation: TopologyOperation,
): void {
  const { bookmark, preference, isPositionChecked, work } = operation;
  const isPinned = preference.source === "pinned";
  if (work !== "read" || (!bookmark && !isPinned)) return;
  if (isPinned) replicationPositions.pinned++;
  else if (member.role === "replica") {
    replicationPositions.byReplica++;
    if (isPositionChecked) replicationPositions.asked++;
  } else if (preference.mode !== "primary") replicationPositions.byPrimary++;
}
