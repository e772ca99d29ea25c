/**
 * Statistics in which everything is known: a real holdfast's, with what seldom happens filled in.
 *
 * @module
 */

import { createHoldfast, type EndpointStats, type SharingStats, type Stats } from "../../../mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";

/** Two endpoints, `a` the primary; `change` is laid over `a`'s numbers. */
export async function fullStats(change: Partial<EndpointStats> = {}): Promise<Stats> {
  const db = createHoldfast({
    endpoints: [
      { id: "a", role: "primary", connector: scripted({ latencyMs: 2 }) },
      { id: "b", role: "replica", connector: scripted({ role: "replica" }) },
    ],
  });
  await db.query("select 1");
  const stats = db.stats();
  await db.close();
  const [a, ...others] = stats.endpoints;
  if (a === undefined) throw new Error("no endpoint");
  const pool = { ...a.pool, closed: { idle: 2, broken: 1 }, acquire: { ...WAITS, waited: 7 } };
  return {
    ...stats,
    alerts: { ...stats.alerts, firing: ["lowScore"] },
    sharing: SHARING,
    endpoints: [
      { ...a, pool, lagMs: 1_500, connectionsUsed: 42, connectionsMax: 100, ...change },
      ...others,
    ],
  };
}

/** `a` was down ten days ago. `b` was down, and then isolated. */
export async function statsWithChanges(): Promise<Stats & { at: number; sharing: SharingStats }> {
  const dayMs = 86_400_000;
  const changes = [
    { endpoint: "b", change: "isolated", agoMs: dayMs, because: "by an operator" },
    { endpoint: "b", change: "down", agoMs: 4 * dayMs, because: "timeout" },
    { endpoint: "a", change: "back", agoMs: 10 * dayMs - 45_000, because: "it answers" },
    { endpoint: "a", change: "down", agoMs: 10 * dayMs, because: "refused" },
  ] as const;
  return { ...await fullStats(), at: Date.UTC(2026, 0, 20), sharing: { ...SHARING, changes } };
}

const WAITS = { p50Ms: 5, p99Ms: 20, totalMs: 60 };

const SHARING: SharingStats = {
  store: "memory",
  state: "fresh",
  version: 4,
  ageMs: 250,
  fleet: 3,
  out: ["b"],
  held: [],
  syncs: 10,
  failures: 1,
  claims: 0,
  granted: 0,
  prober: "each",
};
