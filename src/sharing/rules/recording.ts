/**
 * Which reports a store records where each write is billed. Most clients make one call, and their
 * report says nothing new: it then costs one read.
 *
 * @module
 */

import type { ClusterRules } from "../../model/cluster-rules.ts";
import type { Cluster } from "./state.ts";

/** An unchanged state is written this often: endpoints are forgotten after an hour, and Redis' keys expire. */
const REFRESH_MS = 1_800_000;

/** While a quorum is counted, reports that only add a user are recorded this far apart at least (our choice). */
const HEARING_GAP_MS = 100;

/** Whether other processes need what the report has changed. */
export function isWorthRecording(
  before: Cluster,
  after: Cluster,
  now: number,
  { evidenceMs }: ClusterRules,
): boolean {
  if (after === before) return false;
  const sinceMs = now - (before.fleet.reporters[0]?.at ?? -Infinity);
  if (after.version !== before.version || sinceMs >= REFRESH_MS) return true;
  return after.endpoints.some(({ accusers, heldSince, heardAt }, i) => {
    // The latest report may have been about another database.
    if (heardAt - (before.endpoints[i]?.heardAt ?? heardAt) >= REFRESH_MS) return true;
    if (accusers.length !== before.endpoints[i]?.accusers.length) return true;
    return heldSince === undefined && sinceMs >= HEARING_GAP_MS &&
      accusers.some(({ firstAt }) => now - firstAt < evidenceMs);
  });
}
