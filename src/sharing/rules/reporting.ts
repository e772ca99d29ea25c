/**
 * When a process syncs with the store.
 *
 * @module
 */

import type { CachedEndpoint, CachedSnapshot } from "./merge.ts";

/**
 * Jitter: a sync is moved by up to this share to either side, so that processes do not sync in
 * step.
 */
const JITTER_RATIO = 0.1;
/** The least time between two syncs of one process. */
const LEAST_GAP_MS = 100;

/** When the next sync is due after one that was answered. */
export function nextSyncAt(now: number, nextSyncMs: number, random: number): number {
  const jittered = nextSyncMs * (1 + JITTER_RATIO * (2 * random - 1));
  return now + Math.max(LEAST_GAP_MS, jittered);
}

/**
 * When a sync is due that has something new to report: at once in a small fleet, and in a large one
 * when its turn comes. Never later than it was due before.
 *
 * Syncs come every `nextSyncMs`, so the time until the next one is as good as a random draw from
 * that interval. Scaled down, it is a draw from `spreadMs`. A second draw would do harm: the sooner
 * of two comes soon twice as often, which doubles the store's load and its estimate of how many
 * find an endpoint down (`evidence.ts`). A repeated call gives no sooner time.
 */
export function urgentSyncAt(
  dueAt: number,
  cached: CachedSnapshot | undefined,
  { now, lastAt }: { readonly now: number; readonly lastAt: number },
): number {
  const { nextSyncMs = 0, spreadMs = 0 } = cached ?? {};
  const leftMs = Math.max(0, lastAt + nextSyncMs - now);
  const turnMs = nextSyncMs > 0 ? leftMs * Math.min(1, spreadMs / nextSyncMs) : 0;
  return Math.min(dueAt, Math.max(now + turnMs, lastAt + LEAST_GAP_MS));
}

/** Whether a store that probes by itself leaves this trial to the processes: every second one. */
export function isLeftToOthers({ openings }: Pick<CachedEndpoint, "openings">): boolean {
  return openings > 0 && openings % 2 === 0;
}
