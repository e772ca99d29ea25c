/**
 * Statistics: counters only, without I/O, cheap enough to read every second.
 *
 * @module
 */

import { quantiles } from "../observability/rules/latency.ts";
import { isAvailable, sum as sumOf } from "../observability/rules/alert-metrics.ts";
import { balance } from "../call/rules/retry-budget.ts";
import { bufferStats } from "../failover/waiting/wait-queue-stats.ts";
import { alertStats } from "../observability/alert-queues.ts";
import type { ClientState, EndpointState } from "./client-state.ts";
import { hostsOf, isInUse } from "../health/hosts.ts";
import { shownRole } from "./host-events.ts";
import { withAllHosts } from "./host-statistics.ts";
import type { EndpointStats, Stats, TotalStats } from "./stats-types.ts";
import { addressOf } from "../outcomes/address.ts";
import { replacedPrimaryOf } from "../health/replaced-primary.ts";
import { statusOf } from "../health/server-status.ts";

/** Reads all statistics. */
export function readStats(client: ClientState): Stats {
  const now = client.runtime.clock.now();
  const endpoints = [...client.endpoints.values()];
  const all = endpoints.filter((one) => isInUse(client, one)).map((one) => rowOf(client, one, now));
  const { history: _, ...bookmarks } = client.replicationPositions;
  const replacedPrimary = replacedPrimaryOf(client, now);
  const stats: Stats = {
    dialect: client.dialect,
    endpoints: all,
    total: totalStats(endpoints, all, now),
    primary: all.find((one) => one.role === "primary")?.id,
    ...(client.topology.disputed && { disputed: client.topology.disputed }),
    ...(replacedPrimary && { replacedPrimary }),
    epoch: client.topology.epoch,
    running: client.running,
    failedCalls: client.failedCalls,
    panic: client.panic,
    retryBudget: balance(client.budget, now),
    bookmarks,
    alerts: alertStats(client.alerting),
    buffer: bufferStats(client.waitQueue),
    sharing: undefined,
  };
  for (const capability of client.capabilities) {
    Object.assign(stats, capability.stats?.(client, now, stats));
  }
  return stats;
}

function percentilesOf(
  endpoints: readonly EndpointState[],
  now: number,
): Pick<TotalStats, "p50Ms" | "p95Ms" | "p99Ms"> {
  const sketches = endpoints.map((one) => one.latencySketch);
  const [p50Ms = 0, p95Ms = 0, p99Ms = 0] = quantiles(sketches, [0.5, 0.95, 0.99], now);
  return { p50Ms, p95Ms, p99Ms };
}

/** The row of a declared endpoint. */
function rowOf(client: ClientState, used: EndpointState, now: number): EndpointStats {
  const own = endpointStats(client, used, now);
  const { host } = used.member.endpoint;
  if (!host) return own;
  const { id, access } = host.of;
  const hosts = hostsOf(client, id).map((one) => endpointStats(client, one, now));
  return { ...withAllHosts(own, hosts), id, access, role: shownRole(used), host: host.name };
}

function endpointStats(client: ClientState, endpoint: EndpointState, now: number): EndpointStats {
  const { endpoint: declared, load } = endpoint.member;
  const { settings } = client;
  const status = statusOf(client, endpoint, now);
  const address = declared.host?.name ?? addressOf(endpoint.connector);
  return {
    id: declared.host?.name ?? endpoint.id,
    ...(address !== undefined && { address }),
    access: declared.access,
    weight: declared.weight,
    tags: declared.tags,
    ...status,
    recovery: endpoint.ladder.last?.rung,
    inFlight: load.inFlight,
    answered: endpoint.answered,
    failed: endpoint.failed,
    lastFailure: endpoint.lastFailure,
    perSecond: (status.window.calls * 1_000) / settings.circuit.windowMs,
    latencyMs: load.latencyMs,
    ...percentilesOf([endpoint], now),
    answers: { count: endpoint.latencySketch.count, totalMs: endpoint.latencySketch.totalMs },
    pool: endpoint.pool.stats(),
  };
}

function totalStats(
  endpoints: readonly EndpointState[],
  all: readonly EndpointStats[],
  now: number,
): TotalStats {
  const sum = (read: (one: EndpointStats) => number): number => sumOf(all.map(read));
  return {
    endpoints: all.length,
    available: all.filter(isAvailable).length,
    answered: sum((one) => one.answered),
    failed: sum((one) => one.failed),
    perSecond: sum((one) => one.perSecond),
    ...percentilesOf(endpoints, now),
    score: all.length === 0 ? 0 : sum((one) => one.score) / all.length,
    connections: sum((one) => one.pool.size),
    waiting: sum((one) => one.pool.waiting),
  };
}
