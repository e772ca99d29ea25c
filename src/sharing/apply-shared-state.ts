/**
 * The shared state, applied to this process: circuit breakers, roles, replication lag, slow start,
 * removed endpoints.
 *
 * @module
 */

import { withHosts } from "./host-entries.ts";
import { translateAgain } from "./server-identity.ts";
import { declaredId } from "../model/endpoint.ts";
import { isBarred } from "../model/role-event.ts";
import { adopt, validMs } from "./rules/adopt.ts";
import type { CachedEndpoint, CachedSnapshot } from "./rules/merge.ts";
import { moveCircuit } from "../health/circuit-breaker.ts";
import { findingsValidMs, isProber } from "./monitor-lease.ts";
import { forget } from "../health/rules/load.ts";
import { applyRoles } from "./follow-roles.ts";
import { probeSoon } from "../health/probes/monitor.ts";
import { entryOf, isFresh } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint } from "./state.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { updateHealth } from "../health/health-state.ts";
import { updateTopology } from "../topology/update-topology.ts";
import { hasOthers } from "../health/hosts.ts";
import { openChange } from "./rules/changes.ts";
import { applyStoredLag, expireLag } from "../health/stored-lag.ts";
import { joinSlowStart } from "../health/slow-start.ts";

/** Applies a snapshot. The events that this causes are not reported to the store again. */
export function applySnapshot(
  client: SharingClient,
  sharedState: SharedState,
  cached: CachedSnapshot,
): void {
  sharedState.isApplying = true;
  try {
    applyRoles(client, sharedState, cached);
    for (const entry of withHosts(client, cached.endpoints)) {
      const endpoint = client.endpoints.get(entry.id);
      if (!endpoint) continue;
      endpoint.shared.changes = entry.changes ?? [];
      const open = openChange(endpoint.shared.changes);
      endpoint.shared.downSince = open?.change === "down" ? cached.takenAt - open.agoMs : undefined;
      endpoint.shared.failures = entry.failures;
      endpoint.shared.calledAt = entry.calledAt ?? -Infinity;
      applyRemoval(client, endpoint, entry);
      if (entry.lag) applyStoredLag(client, endpoint, entry.lag);
      expireLag(endpoint, client.runtime.clock.now(), findingsValidMs(client, sharedState));
      applyCircuit(client, endpoint, entry, cached);
      const since = entry.suspectSince;
      endpoint.shared.suspicion = since === undefined
        ? undefined
        : { since, until: cached.takenAt + validMs(cached.nextSyncMs) };
      const isUnchecked = since !== undefined &&
        since > (endpoint.probes.runningSince ?? endpoint.probes.endedAt);
      if (!(entry.accused || isUnchecked) || !isProber(client)) continue;
      probeSoon(client, endpoint);
      // A caller elsewhere has waited long enough: the check whether the endpoint is alive starts at
      // once.
      client.hooks.onSlowPrimary?.(endpoint, client.scope);
    }
  } finally {
    sharedState.isApplying = false;
  }
  // The record may lack what this client has decided.
  client.hooks.afterTopologyChange?.();
}

/** Applies the last snapshot to an endpoint that was added after it. */
export function applyToNewEndpoint(client: SharingClient, { id }: SharingEndpoint): void {
  const { sharedState } = client;
  if (!sharedState?.cached) return;
  translateAgain(client, sharedState);
  const { assignment } = sharedState.cached;
  if (assignment?.from === id || assignment?.to === id) sharedState.lastRoleCommand = undefined;
  applySnapshot(client, sharedState, sharedState.cached);
}

/**
 * Applies the last snapshot to a circuit breaker that opened by itself after it. If the endpoint is
 * the last of its kind, processes take turns in trying it. Without this each would try it after its
 * own, much shorter pauses: three to five times as often in the simulation.
 */
export function applyToOpenCircuit(
  client: SharingClient,
  sharedState: SharedState,
  endpoint: SharingEndpoint,
): void {
  const { cached } = sharedState;
  const entry = entryOf(sharedState, endpoint.id);
  if (!cached || !entry || entry.phase === "isolated") return;
  if (!isFresh(sharedState, client.runtime.clock.now())) return;
  if (entry.held || entry.phase !== "closed") {
    applyCircuit(client, endpoint, entry, cached);
  }
}

function applyCircuit(
  client: SharingClient,
  endpoint: SharingEndpoint,
  entry: CachedEndpoint,
  cached: CachedSnapshot,
): void {
  const { circuit, shared: { adopted } } = endpoint;
  const now = client.runtime.clock.now();
  const adoption = adopt(entry, { circuit, answeredAt: answeredAt(endpoint), adopted }, {
    now,
    fleet: cached.fleet,
    nextSyncMs: cached.nextSyncMs,
    random: client.runtime.random(),
  });
  endpoint.shared.adopted = adoption.adopted;
  const { ramp } = adoption;
  // A barred server gets no call that could be its trial.
  const skipsTrial = isBarred(endpoint.member.role) && entry.phase === "closed" && !entry.held &&
    (adoption.event?.type === "alive" || circuit.phase === "halfOpen") &&
    endpoint.health.state === "alive";
  const event = skipsTrial ? { type: "recovered" as const } : adoption.event;
  if (event?.type === "openedElsewhere") {
    // The process that probes for all goes by its own probes.
    if (isProber(client) && entry.held) return;
    const cause = entry.because === "" ? "" : `: ${entry.because}`;
    const because = `other processes found it down${cause}`;
    moveCircuit(client, endpoint, event, because);
  } else if (event?.type === "isolate" || event?.type === "release") {
    // An operator may have isolated the endpoint in this process as well.
    if (event.type === "isolate" || !endpoint.isIsolatedHere) {
      moveCircuit(client, endpoint, event, "by hand, for all");
    }
  } else if (event !== undefined) {
    if (event.type === "recovered") {
      updateHealth(client, endpoint, { type: "recovered" });
      forget(endpoint.member.load);
    }
    moveCircuit(client, endpoint, event, "other processes found it healthy again");
  }
  if (ramp) joinSlowStart(client, endpoint, ramp, now);
}

/**
 * Takes the endpoint out of use, or back in, as an operator commanded for all processes. The last
 * endpoint is never taken out.
 */
function applyRemoval(
  client: SharingClient,
  endpoint: SharingEndpoint,
  { removed }: CachedEndpoint,
): void {
  const { id, member, shared } = endpoint;
  if (removed && !member.draining && hasOthers(client, declaredId(id))) {
    shared.removedForAll = true;
    updateTopology(client, { type: "draining", id });
    client.bus.emit({ type: "endpoint", endpoint: id, change: "draining" });
    endpoint.pool.clear("closing");
  }
  if (removed || !shared.removedForAll) return;
  shared.removedForAll = false;
  updateTopology(client, { type: "kept", id });
  client.bus.emit({ type: "endpoint", endpoint: id, change: "added" });
  probeSoon(client, endpoint);
}
