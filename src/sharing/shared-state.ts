/**
 * The shared state as one process holds it: what the store last said, the schedule of syncs, and
 * the store's own circuit breaker. Here and in the whole folder an isolate is one process, or one
 * V8 isolate of Workers.
 *
 * @module
 */

import {
  CIRCUIT_DEFAULTS,
  type CircuitOptions,
  closedCircuit,
} from "../health/rules/circuit-breaker.ts";
import { validMs } from "./rules/adopt.ts";
import type { CachedEndpoint } from "./rules/merge.ts";
import type { LeasingStore, Store, StrongStore } from "../ports/store.ts";
import type { EndpointSharedState, SharedState, SharingClient } from "./state.ts";

/** How long the first calls wait for the shared state without the option `sharing.coldWaitMs` (our choice). */
export const COLD_WAIT_MS = 100;

/**
 * A request that was cut off never ends its sync. After this many timeouts the sync counts as over.
 */
const GIVEN_UP_AFTER = 2;

/**
 * The circuit breaker of the store: as for an endpoint, but it opens after three failures in a row.
 * The store is never on the path of a call. Not a spread: Next.js would merge the two objects into
 * one with duplicate keys, of which OpenNext warns.
 */
export const STORE_CIRCUIT: CircuitOptions = Object.assign({}, CIRCUIT_DEFAULTS, {
  consecutiveFailures: 3,
  successesToClose: 1,
});

export function createSharedState(store: Store, sync: SharedState["sync"]): SharedState {
  return {
    store,
    sync,
    reporter: "",
    dueAt: -Infinity,
    syncedAt: -Infinity,
    answeredAt: -Infinity,
    coldUntil: -Infinity,
    circuit: closedCircuit,
    isStoreLost: false,
    hasWarned: false,
    hasNews: false,
    isApplying: false,
    decisionNumber: 0,
    decisionOrigin: undefined,
    lastProposal: "",
    prober: "none",
    leaseAt: -Infinity,
    calledAt: -Infinity,
    isCounted: false,
    isAwaited: false,
    regularSyncs: 0,
    startedAt: Infinity,

    counts: { syncs: 0, failures: 0, granted: 0 },
    askedAgainUntil: undefined,
    cached: undefined,
    untranslated: undefined,
    removedHere: new Set(),
    syncingSince: undefined,
    coldFor: undefined,
    lastRoleCommand: undefined,
    timer: undefined,
    refusal: undefined,
  };
}

export function createEndpointSharedState(): EndpointSharedState {
  return {
    changes: [],
    failingSince: -Infinity,
    failedAt: -Infinity,
    calledAt: -Infinity,
    downSince: undefined,
    failures: undefined,
    suspicion: undefined,
    followedAt: -Infinity,
    slowProbeAt: -Infinity,
    removedForAll: false,
    adopted: undefined,
    granted: undefined,
    trial: undefined,
    roleAt: undefined,
    rejectedClaim: undefined,
  };
}

/** Whether the last snapshot is recent enough to act on. */
export function isFresh({ cached }: SharedState, now: number): boolean {
  return cached !== undefined && now - cached.takenAt <= validMs(cached.nextSyncMs);
}

/** A server that other processes use has answered one of them in this time: two checks of an idle client. */
const IN_USE_MS = 120_000;

/** What the last snapshot says of the endpoints that this process has removed, and others still use. */
export function usedOnlyByOthers(
  { removedHere, untranslated, cached }: SharedState,
): readonly Pick<CachedEndpoint, "id" | "changes" | "roleChanges">[] {
  const { fleet = 0, endpoints = [] } = untranslated ?? cached ?? {};
  if (fleet < 2) return [];
  return endpoints
    .filter(({ id, answeredAgoMs = Infinity }) => removedHere.has(id) && answeredAgoMs < IN_USE_MS);
}

/** What the last snapshot says of an endpoint. */
export function entryOf({ cached }: SharedState, id: string): CachedEndpoint | undefined {
  return cached?.endpoints.find((one) => one.id === id);
}

/** Whether the store knows of an answer of the endpoint. */
export function hasRecordedAnswer(sharedState: SharedState, id: string): boolean {
  return entryOf(sharedState, id)?.answeredAt !== undefined;
}

/** Whether the store has not failed since its last answer. */
export function isStoreWell({ circuit }: SharedState): boolean {
  return circuit.phase === "closed" && circuit.failures === 0;
}

/** Whether the store has strong consistency (compare and set). */
export function isStrong(store: Store): store is StrongStore {
  return store.consistency === "strong";
}

/** Whether the store grants leases, by which processes elect one of them. */
export function isLeasing(store: Store): store is LeasingStore {
  const { lease, unlease } = store as Partial<LeasingStore>; // absent on the others
  return isStrong(store) && typeof lease === "function" && typeof unlease === "function";
}

/** A random name for this process: more than 40 bits, without a meaning. */
export function drawReporter(client: SharingClient): string {
  const part = (): string =>
    Math.floor(client.runtime.random() * 36 ** 5).toString(36).padStart(5, "0");
  return part() + part();
}

/** The name under which this process reports and holds leases. It is drawn when it is first needed. */
export function reporterOf(client: SharingClient, sharedState: SharedState): string {
  return sharedState.reporter ||= drawReporter(client);
}

/**
 * How long the monitor and the pools wait at the start for the shared state: other processes may
 * know that an endpoint is down.
 */
export function coldStartWaitMs({ sharedState, settings, runtime }: SharingClient): number {
  // Where no timer runs, a tick syncs before it probes.
  const knows = !sharedState || sharedState.cached !== undefined ||
    !runtime.background;
  return knows ? 0 : settings.sharing.coldWaitMs ?? COLD_WAIT_MS;
}

/**
 * Whether a sync is due and none is under way. Runs with each call, so it only compares numbers.
 */
export function isSyncDue(client: SharingClient, share: SharedState, now: number): boolean {
  return now >= share.dueAt && !isSyncing(client, share, now);
}

export function isSyncing(
  { settings }: SharingClient,
  { syncingSince }: SharedState,
  now: number,
): boolean {
  return syncingSince !== undefined &&
    now - syncingSince < GIVEN_UP_AFTER * settings.sharing.timeoutMs;
}

/** Whether the process lacks the shared state, and a request for it is under way. */
export function isLoading(client: SharingClient, sharedState: SharedState, now: number): boolean {
  return isSyncing(client, sharedState, now) && !isFresh(sharedState, now) &&
    isStoreWell(sharedState);
}

/** Whether a call for the primary may wait for the store beyond `coldWaitMs` (`await-record.ts`). */
export function awaitsRecord(client: SharingClient, now: number): boolean {
  const { sharedState, settings, endpoints } = client;
  return sharedState?.syncingSince !== undefined && endpoints.size > 1 &&
    settings.sharing.coldWaitMs === undefined && isLoading(client, sharedState, now);
}

/** A process is steady after so many syncs in a row at the store's interval: occasional calls keep it once by chance (our choice). */
const STEADY_SYNCS = 4;

/** Notes whether the sync that begins now keeps the interval, give or take half of it. An urgent one says nothing. */
export function noteInterval(sharedState: SharedState, now: number): void {
  const { cached, answeredAt } = sharedState;
  const ratio = (now - answeredAt) / (cached?.nextSyncMs ?? 0);
  if (ratio > 1.5) sharedState.regularSyncs = 0;
  else if (ratio >= 0.5) sharedState.regularSyncs++;
}

/** Whether the process stays, and syncs at each interval. */
export function isSteady({ regularSyncs }: SharedState): boolean {
  return regularSyncs >= STEADY_SYNCS;
}
