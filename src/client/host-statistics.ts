/**
 * The statistics of an endpoint with several hosts: one row, with the hosts beneath it.
 *
 * @module
 */

import type { CloseReason } from "../model/connection-event.ts";
import type { PoolStats } from "../pool/pool-counts.ts";
import type { EndpointStats } from "./stats-types.ts";
import { sum } from "../observability/rules/alert-metrics.ts";

const CALLS = ["inFlight", "answered", "failed"] as const;
const CONNECTIONS = [
  "size",
  "idle",
  "inUse",
  "reserved",
  "waiting",
  "connecting",
  "generation",
  "created",
  "pipelined",
] as const;

/** The row of the host in use, with the counters of all hosts: they must not fall when another host comes into use. */
export function withAllHosts(used: EndpointStats, hosts: readonly EndpointStats[]): EndpointStats {
  const pools = hosts.map((one) => one.pool);
  const closed = pools.map((one) => one.closed);
  const reasons = closed.flatMap((one) => Object.keys(one)) as CloseReason[]; // its own keys
  const pool: PoolStats = {
    ...used.pool,
    ...sums(pools, CONNECTIONS),
    closed: sums(closed, reasons),
    acquire: {
      ...used.pool.acquire,
      ...sums(pools.map((one) => one.acquire), ["waited", "totalMs"]),
    },
  };
  // The health checks of a host that is down would count as failed calls.
  const serving = hosts.filter((one) => one.id === used.id || one.health === "alive");
  return {
    ...used,
    ...sums(hosts, CALLS),
    ...sums(serving, ["perSecond"]),
    window: sums(serving.map((one) => one.window), ["calls", "failures", "slow"]),
    answers: sums(hosts.map((one) => one.answers ?? {}), ["count", "totalMs"]),
    pool,
    hosts,
  };
}

function sums<K extends string>(
  all: readonly { readonly [key in NoInfer<K>]?: number }[],
  keys: readonly K[],
): Record<K, number> {
  const pairs = keys.map((key) => [key, sum(all.map((one) => one[key] ?? 0))]);
  return Object.fromEntries(pairs) as Record<K, number>; // one pair for each key
}
