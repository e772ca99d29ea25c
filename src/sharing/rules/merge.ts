/**
 * The store's snapshot in terms of the process's own clock.
 *
 * @module
 */

import type { Ramp } from "../../health/rules/slow-start.ts";
import type { EndpointSnapshot, Snapshot } from "../../model/shared-state.ts";
import type { Assigned, SharedEndpoint } from "./state.ts";
import { receivedFailures } from "./failure-record.ts";

/** The longest time between two syncs, whatever the store says (our choice: ten minutes). */
const MAX_SYNC_MS = 600_000;

const MAX_COPY_AGE_MS = 60_000;

/** What the store says of one endpoint. Instants are readings of this process's clock. */
export interface CachedEndpoint {
  readonly id: string;
  readonly phase: EndpointSnapshot["phase"];
  readonly held: boolean;
  /** At least one reporter finds the endpoint down. */
  readonly accused: boolean;
  readonly outdated?: boolean | undefined;
  readonly decision?: SharedEndpoint["decision"];
  readonly follows?: SharedEndpoint["follows"];
  readonly database?: string | undefined;
  readonly answeredAt?: number | undefined;
  readonly calledAt?: number | undefined;
  readonly lacksWrites?: boolean | undefined;
  readonly baseline?: SharedEndpoint["baseline"];
  readonly aloneSince?: number | undefined;
  /** Since when no process has had an answer after a failure. */
  readonly suspectSince?: number | undefined;
  readonly failures?: SharedEndpoint["failures"];
  /** The check under way, and who makes it. */
  readonly trial?: EndpointSnapshot["trial"];
  /** Since when the endpoint is out, or held in use although it is down. */
  readonly openedAt: number;
  /** `open`: when a trial may be claimed. */
  readonly until: number;
  /**
   * How often the circuit has opened since the endpoint was last well; 0: the endpoint is in use.
   */
  readonly openings: number;
  readonly because: string;
  readonly ramp: Ramp | undefined;
  readonly role: SharedEndpoint["role"];
  readonly lag: SharedEndpoint["lag"];
  readonly removed: boolean;
  /** These ages are those at `takenAt`. */
  readonly answeredAgoMs?: number;
  readonly changes?: EndpointSnapshot["changes"];
  readonly roleChanges?: EndpointSnapshot["roleChanges"];
}

/** What the store says of the whole. */
export interface CachedSnapshot {
  readonly origin: string;
  readonly version: number;
  /** When the snapshot arrived. */
  readonly takenAt: number;
  readonly nextSyncMs: number;
  readonly spreadMs: number;
  readonly fleet: number;
  readonly probes: boolean;
  readonly endpoints: readonly CachedEndpoint[];
  readonly assignment: Assigned | undefined;
  readonly alerts?: Snapshot["alerts"];
  readonly repeatInMs?: number;
}

/**
 * Takes in a snapshot. If it is older than the present one, the present one is returned: answers
 * overtake each other, and a copy in Workers KV is up to a minute old. A store that stays older was restored from a backup.
 */
export function merge(
  held: CachedSnapshot | undefined,
  snapshot: Snapshot,
  now: number,
): CachedSnapshot {
  const isOlder = held?.origin === snapshot.origin && snapshot.version < held.version;
  if (isOlder && now - held.takenAt <= MAX_COPY_AGE_MS) return held;
  const { assignment } = snapshot;
  return {
    ...snapshot,
    takenAt: now,
    nextSyncMs: Math.min(snapshot.nextSyncMs, MAX_SYNC_MS),
    endpoints: snapshot.endpoints.map((one) => onOwnClock(one, now)),
    assignment: assignment && withInstant(assignment, now),
  };
}

export function withInstant<T extends { readonly agoMs: number }>(
  { agoMs, ...rest }: T,
  now: number,
): Omit<T, "agoMs"> & { readonly at: number } {
  return { ...rest, at: now - agoMs };
}

function onOwnClock(told: EndpointSnapshot, now: number): CachedEndpoint {
  const { phase, held = false, accused = false, because = "", removed = false } = told;
  const { ramp, role, lag, openForMs = 0, remainingMs = 0 } = told;
  return {
    ...told,
    held,
    accused,
    suspectSince: told.suspectForMs === undefined ? undefined : now - told.suspectForMs,
    failures: told.failures && receivedFailures(told.failures, now),
    decision: told.decision && withInstant(told.decision, now),
    answeredAt: told.answeredAgoMs === undefined ? undefined : now - told.answeredAgoMs,
    calledAt: told.calledAgoMs === undefined ? undefined : now - told.calledAgoMs,
    aloneSince: told.aloneForMs === undefined ? undefined : now - told.aloneForMs,
    openedAt: now - openForMs,
    until: now + remainingMs,
    openings: told.openings ?? (phase === "closed" ? 0 : 1),
    because,
    ramp: ramp && { startedAt: now - ramp.elapsedMs, overMs: ramp.overMs },
    role: role && withInstant(role, now),
    lag: lag && withInstant(lag, now),
    removed,
  };
}
