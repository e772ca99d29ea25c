/**
 * Statistics of the shared state.
 *
 * @module
 */

import type { StateChange } from "../model/shared-state.ts";
import { isFresh, usedOnlyByOthers } from "./shared-state.ts";
import type { SharedState } from "./state.ts";

/** The statistics of the shared state and of the syncs with the store. */
export interface SharingStats {
  /** The store's name. */
  readonly store: string;
  /**
   * `cold`: no snapshot has arrived yet. `fresh`: the last snapshot is in use. `stale`: it is too old, so the process
   * decides by itself. `lost`: the store fails, and is not contacted for a while.
   */
  readonly state: "cold" | "fresh" | "stale" | "lost";
  /** The version of the shared state; 0: there is none yet. */
  readonly version: number;
  /** The age of the last snapshot; `undefined`: there was none. */
  readonly ageMs: number | undefined;
  /** About how many processes share the store, by the store's estimate. */
  readonly fleet: number;
  /** The ids of the endpoints that the shared state excludes in every process, including isolated ones. */
  readonly out: readonly string[];
  /**
   * The ids of the endpoints that are reported down but stay in use, because no other endpoint could replace them or
   * too many are already excluded.
   */
  readonly held: readonly string[];
  /** The ids of the endpoints that this process has removed, and other processes still use. Absent: there is none. */
  readonly removedHere?: readonly string[];
  /** The last changes of state that the store has recorded, the latest first. Absent: there is none. */
  readonly changes?: readonly (StateChange & { readonly endpoint: string })[];
  /** Syncs with the store since the start. */
  readonly syncs: number;
  /** Failed syncs since the start, including those whose write the store refused. */
  readonly failures: number;
  /** The same as `granted`: each sync asks for the trials that are due. */
  readonly claims: number;
  /** Trials of a suspect or excluded endpoint that the store granted to this process. */
  readonly granted: number;
  /** Where health checks run: in `this` process, in `another` process, in the `store`, or in `each` process. */
  readonly prober: "this" | "another" | "store" | "each";
}

export function sharingStats(sharedState: SharedState, now: number): SharingStats {
  const { cached, store, counts } = sharedState;
  const { endpoints = [], version = 0, fleet = 0, takenAt = now } = cached ?? {};
  const ofOthers = usedOnlyByOthers(sharedState);
  const changes = [...endpoints, ...ofOthers].flatMap((
    { id, changes: own = [], roleChanges = [] },
  ) =>
    [...roleChanges, ...own].map((one) => ({
      ...one,
      endpoint: id,
      agoMs: Math.round(one.agoMs + now - takenAt),
    }))
  ).toSorted((one, other) => one.agoMs - other.agoMs);
  return {
    store: store.name,
    state: stateOf(sharedState, now),
    version,
    ageMs: cached ? Math.round(now - takenAt) : undefined,
    fleet,
    out: endpoints.filter(({ phase, removed }) => phase !== "closed" || removed).map(({ id }) =>
      id
    ),
    held: endpoints.filter(({ held }) => held).map(({ id }) => id),
    ...(ofOthers.length > 0 && { removedHere: ofOthers.map(({ id }) => id) }),
    ...(changes.length > 0 && { changes }),
    ...counts,
    claims: counts.granted,
    prober: proberOf(sharedState),
  };
}

function stateOf(sharedState: SharedState, now: number): SharingStats["state"] {
  if (sharedState.isStoreLost) return "lost";
  if (!sharedState.cached) return "cold";
  return isFresh(sharedState, now) ? "fresh" : "stale";
}

function proberOf({ cached, prober }: SharedState): SharingStats["prober"] {
  if (prober === "mine") return "this";
  if (cached?.probes === true) return "store";
  return prober === "theirs" ? "another" : "each";
}
