/**
 * Decodes the stored shared state, and handles missing, corrupt and newer data.
 *
 * @module
 */

import { decodeCluster } from "../../../src/sharing/rules/codec.ts";
import { fieldsOf } from "../../../src/sharing/rules/read-json.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";
import { emptyCluster } from "../../../src/sharing/rules/step.ts";
import { StoreError } from "../../../src/errors.ts";
import { SHARED_STATE_FORMAT } from "../../../src/model/shared-state.ts";
import type { CellValue } from "./cell.ts";
import { parseJson } from "../../shared/web/exact-json.ts";
import { randomUuid } from "../../shared/runtimes/prerender.ts";

/** The largest difference between clocks that counts as skew (our choice). Beyond it, one clock is treated as wrong. */
export const MAX_SKEW_MS = 60_000;

/** Chooses the current time, given the time of the state's latest report and the clock's time. */
export type ResolveTime = (lastReportAt: number, now: number) => number;

/** The decoded shared state, and the current time to use with it. */
export interface StoredState {
  readonly cluster: Cluster;
  readonly now: number;
}

/**
 * Decodes the stored state. Throws a `StoreError` if a newer version of holdfast wrote it.
 *
 * Missing or corrupt data is replaced by an empty state with a new random id (`origin`). A state with implausible
 * timestamps is kept, because one process with a wrong clock must not erase the operator commands in the state.
 * Timestamps in the future are clamped (`src/sharing/rules/store-clock.ts`), and entries that look too old expire
 * early.
 */
export function readStoredState(
  { text = "{}", now }: CellValue,
  store: string,
  resolveTime: ResolveTime = timeAfter,
): StoredState {
  const cluster = decodeCluster(text);
  if (cluster) return { cluster, now: resolveTime(lastReportTime(cluster), now) };
  const format = fieldsOf(parseJson(text))?.v;
  if (typeof format === "number" && format > SHARED_STATE_FORMAT) throw newerFormatError(store);
  return { cluster: emptyCluster(randomUuid()), now };
}

/**
 * Returns the later of `now` and `lastAt`, so that clock skew between machines does not move time backwards. If
 * `lastAt` is ahead by more than `MAX_SKEW_MS`, returns `now`: otherwise one wrong timestamp would stop time until the
 * clock reached it.
 */
export function timeAfter(lastAt: number, now: number): number {
  return lastAt - now > MAX_SKEW_MS ? now : Math.max(now, lastAt);
}

/** The time of the latest report in the state. `reporters` is ordered newest first. */
export function lastReportTime({ fleet: { reporters: [last] } }: Cluster): number {
  return last?.at ?? -Infinity;
}

/** The error for data that a newer version wrote. This process neither uses nor overwrites such data. */
export function newerFormatError(store: string, what: string = "a state"): StoreError {
  return new StoreError(
    `The ${store} store holds ${what} that a newer version of holdfast wrote (this one reads format ` +
      `${SHARED_STATE_FORMAT}), and leaves it alone: update this process, or give it a key of its own. ` +
      "Until then it relies on its own health checks.",
  );
}
