/**
 * Leader election of the monitor: of several processes on one store, one holds a lease and probes
 * the endpoints for all.
 *
 * If the holder dies, another process takes over after three sync intervals.
 *
 * @module
 */

import { validMs } from "./rules/adopt.ts";
import { entryOf, isFresh, isLeasing, isStoreWell } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint } from "./state.ts";
import { probesByClock } from "../health/probes/is-monitored.ts";
import { boundOf, succeeds, withTimeout } from "../async/wait.ts";
import { agedPauseMs } from "./rules/shared-circuit.ts";

/** The name of the lease. */
const PROBER = "prober";
/** The share of the lease's time after which it is renewed. */
const RENEW_RATIO = 1 / 3;

/** Whether this process probes for all: it holds the lease, or it is the coordinator. */
export function isProber({ runtime, sharedState }: SharingClient): boolean {
  return runtime.coordinates === true || sharedState?.prober === "mine";
}

/** Whether another process probes this endpoint, and its findings arrive here. */
export function isMonitoredElsewhere(client: SharingClient, endpoint: SharingEndpoint): boolean {
  const { sharedState } = client;
  if (!sharedState || endpoint.probes.isContradicted) return false;
  const now = client.runtime.clock.now();
  const { circuit, shared: { adopted } } = endpoint;
  // An endpoint that is out in every process is probed by the one that was granted the trial.
  const isOut = adopted?.kind === "open" && circuit.phase === "open";
  if (isProber(client)) {
    const entry = entryOf(sharedState, endpoint.id);
    return isOut && agedPauseMs(now - (entry?.openedAt ?? now), client.settings.sharing.rules) > 0;
  }
  if (isOut) return true;
  // The snapshot is old although the store answers: the client is idle, and its next call will ask the store.
  if (!isFresh(sharedState, now)) {
    return sharedState.cached !== undefined && isStoreWell(sharedState) &&
      client.usage?.isWatched() !== true && sharedState.prober === "theirs";
  }
  if (sharedState.cached?.probes !== true && sharedState.prober !== "theirs") return false;
  // Until the shared state and this process agree about an endpoint, each process probes it for
  // itself.
  if (adopted) return true;
  if (endpoint.health.state !== "alive" || circuit.phase !== "closed") return false;
  // The elected process may not know this endpoint, or not reach it.
  const roleReportedAt = entryOf(sharedState, endpoint.id)?.role?.at ?? -Infinity;
  return now - roleReportedAt <= findingsValidMs(client, sharedState);
}

/**
 * How old the findings of other processes may be: three probe intervals, as far as they are known
 * here.
 */
export function findingsValidMs({ settings }: SharingClient, { cached }: SharedState): number {
  return Math.max(validMs(cached?.nextSyncMs ?? 0), 3 * settings.probe.intervalMs);
}

/** Asks for the lease, or renews it, if that is due. Never rejects. */
export async function renewMonitorLease(
  client: SharingClient,
  sharedState: SharedState,
): Promise<void> {
  const { store, cached } = sharedState;
  const { clock } = client.runtime;
  if (
    client.closed || !isLeasing(store) || !cached || cached.probes ||
    !probesByClock(client)
  ) return;
  if (clock.now() < sharedState.leaseAt) return;
  const ttlMs = validMs(cached.nextSyncMs);
  const bound = boundOf(client, client.settings.sharing.timeoutMs);
  try {
    const asked = store.lease({ name: PROBER, holder: sharedState.reporter, ttlMs });
    const answer = await withTimeout(asked, bound, undefined, (later) => {
      if (later.held && client.closed) void returnLease(client, true);
    });
    // The client was closed meanwhile: the lease is returned, so that no process waits for one that
    // is gone.
    if (client.closed && answer.held) return await returnLease(client, true);
    sharedState.prober = answer.held ? "mine" : "theirs";
    const againInMs = answer.held ? answer.forMs * RENEW_RATIO : answer.retryAfterMs;
    sharedState.leaseAt = clock.now() + Math.min(ttlMs, Math.max(1, againInMs || ttlMs));
  } catch {
    // The holder of the lease is not known: each process probes for itself until it is.
    sharedState.prober = "none";
    sharedState.leaseAt = clock.now() + ttlMs * RENEW_RATIO;
  }
}

/** Returns the lease, so that another process takes over at once. Never rejects. */
export async function returnLease(
  client: SharingClient,
  isHeld: boolean = client.sharedState?.prober === "mine",
): Promise<void> {
  const { sharedState } = client;
  if (!sharedState || !isHeld || !isLeasing(sharedState.store)) return;
  sharedState.prober = "none";
  const { store, reporter: holder } = sharedState;
  // If this fails, the lease expires by itself.
  const bound = boundOf(client, client.settings.sharing.timeoutMs);
  await succeeds(() => store.unlease({ name: PROBER, holder }), bound);
}
