/**
 * Which process sends an alert: the first one to claim it in the store.
 *
 * @module
 */

import type { AlertClaim } from "../../model/shared-state.ts";
import { type Cluster, MAX_ALERTS, type StoredAlert } from "./state.ts";

/**
 * What processes find by themselves within this time is one incident, as with Alertmanager's `group_interval`. The limit
 * keeps a process that ended without its all-clear from silencing the next incident.
 */
export const SAME_INCIDENT_MS = 300_000;
const DAY_MS = 86_400_000;
/** An alert's numbers begin with the day's, so that ids do not repeat after its record was dropped. */
const NUMBERS_A_DAY = 1_000;
/** An all-clear is dropped after so many later claims. */
const MAX_RECENT = 40;

/** Records the claim, unless it is a copy. */
export function claimAlert(
  cluster: Cluster,
  { key, phase, after }: AlertClaim,
  by: string,
  now: number,
): Cluster {
  const { alerts = [], version } = cluster;
  const last = alerts.find((one) => one.key === key);
  const isCopy = after === undefined
    ? last?.phase === phase && Math.abs(now - last.at) < SAME_INCIDENT_MS
    : (last?.number ?? 0) > after;
  if (isCopy) return cluster;
  const number = (last?.number ?? Math.floor(now / DAY_MS) * NUMBERS_A_DAY) + 1;
  const claimed = { key, phase, at: Math.floor(now), number, by };
  const others = alerts.filter((one) => one !== last);
  return {
    ...cluster,
    version: version + 1,
    alerts: [claimed, ...others].filter(isKept).slice(0, MAX_ALERTS),
  };
}

/** An alert that fires would be sent again if its claim were dropped. */
function isKept({ phase }: StoredAlert, index: number): boolean {
  return phase === "firing" || index < MAX_RECENT;
}
