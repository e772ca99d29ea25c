/**
 * The snapshot: the store's answer to a sync. It holds durations and not instants, because clocks
 * differ, and the interval until the next sync.
 *
 * @module
 */

import { changesOf, roleChangesOf } from "./changes.ts";
import {
  type EndpointSnapshot,
  SHARED_STATE_FORMAT,
  type Snapshot,
} from "../../model/shared-state.ts";
import type { ClusterRules } from "../../model/cluster-rules.ts";
import { size, spreadMs } from "./fleet.ts";
import { withShownIds } from "./identity/translate-snapshot.ts";
import { trialOf } from "./shared-circuit.ts";
import type { Cluster, SharedEndpoint, StoredChange } from "./state.ts";
import { sentFailures } from "./failure-record.ts";

/** The answer at `now`. `probes`: the store probes the endpoints itself. */
export function snapshotOf(
  cluster: Cluster,
  now: number,
  rules: ClusterRules,
  probes: boolean = false,
): Snapshot {
  const { fleet, origin, version, assignment, alerts } = cluster;
  const spread = spreadMs(fleet, now, rules);
  const pace = syncPaceMs(cluster, now, rules);
  return withShownIds(cluster, {
    v: SHARED_STATE_FORMAT,
    origin,
    version,
    nextSyncMs: Math.ceil(Math.max(pace, spread)),
    spreadMs: Math.ceil(spread),
    fleet: Math.round(size(fleet, now)),
    probes,
    endpoints: cluster.endpoints.map((one) => entryOf(one, cluster, now)),
    ...(alerts && { alerts: alerts.map((one) => withAge(one, now)) }),
    ...(assignment && { assignment: withAge(assignment, now) }),
  });
}

export function withAge<T extends { readonly at: number }>(
  { at, ...rest }: T,
  now: number,
): Omit<T, "at"> & { readonly agoMs: number } {
  return { ...rest, agoMs: Math.max(0, now - at) };
}

/** The interval of syncs is this share of an incident's age: by default a second in its first minute, and the usual ten after ten minutes. */
const PACE_SHARE = 1 / 60;

/** The interval of syncs in a small fleet: short while an endpoint has just failed or come back. */
export function syncPaceMs({ endpoints }: Cluster, now: number, rules: ClusterRules): number {
  const changes = endpoints.map(({ circuit, ramp, heldSince, suspicion, accusers }) => {
    if (ramp) return now;
    if (circuit.phase === "open") return circuit.since;
    return suspicion?.since ?? heldSince ?? Math.max(...accusers.map(({ firstAt }) => firstAt));
  });
  const ageMs = now - Math.max(...changes);
  if (ageMs === Infinity) return rules.quietSyncMs;
  return Math.max(rules.busySyncMs, Math.min(rules.quietSyncMs, PACE_SHARE * ageMs));
}

function entryOf(endpoint: SharedEndpoint, cluster: Cluster, now: number): EndpointSnapshot {
  const { id, circuit, ramp, role, lag, removed, heldSince, suspicion } = endpoint;
  const { decision, answeredAt, calledAt, aloneSince, baseline, follows } = endpoint;
  const running = trialOf(circuit, now);
  const trial = running ?? suspicion?.trial;
  return {
    id,
    phase: running ? "halfOpen" : circuit.phase,
    ...(circuit.phase === "open" && {
      openForMs: Math.max(0, now - circuit.since),
      remainingMs: Math.max(0, (running ?? circuit).until - now),
      openings: circuit.openings,
      because: circuit.because,
    }),
    round: circuit.round,
    ...(endpoint.accusers.length > 0 ? { accused: true } : {}),
    ...(suspicion && { suspectForMs: Math.max(0, now - suspicion.since) }),
    ...(endpoint.failures && { failures: sentFailures(endpoint.failures, now) }),
    ...(endpoint.outdatedAt !== undefined && { outdated: true }),
    ...(follows && { follows }),
    ...(endpoint.database && { database: endpoint.database }),
    ...(decision && { decision: withAge(decision, now) }),
    ...(answeredAt !== undefined && { answeredAgoMs: now - answeredAt }),
    ...(calledAt !== undefined && { calledAgoMs: now - calledAt }),
    ...(aloneSince !== undefined && { aloneForMs: now - aloneSince }),
    ...(endpoint.lacksWrites && { lacksWrites: true }),
    ...(baseline && { baseline }),
    ...(trial && { trial: { token: trial.token, by: trial.by } }),
    ...(heldSince === undefined ? {} : { held: true, openForMs: Math.max(0, now - heldSince) }),
    ...(ramp && { ramp: { elapsedMs: Math.max(0, now - ramp.startedAt), overMs: ramp.overMs } }),
    ...(role && { role: withAge(role, now) }),
    ...(lag && { lag: withAge(lag, now) }),
    ...(removed === true ? { removed } : {}),
    ...historyOf(cluster, id, now),
  };
}

function historyOf(
  cluster: Cluster,
  id: string,
  now: number,
): Pick<EndpointSnapshot, "changes" | "roleChanges"> {
  const aged = ({ change, because, at }: StoredChange) => withAge({ change, because, at }, now);
  const changes = changesOf(cluster, id).map(aged);
  const roleChanges = roleChangesOf(cluster, id).map(aged);
  return { ...(changes[0] && { changes }), ...(roleChanges[0] && { roleChanges }) };
}
