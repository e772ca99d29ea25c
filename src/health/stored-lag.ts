/**
 * Takes in the replication lag that other processes have measured, and lets it expire.
 *
 * @module
 */

import type { LagFigure } from "../model/shared-state.ts";
import type { Member } from "../model/topology.ts";
import { rescore } from "./circuit-breaker.ts";
import {
  hasStopped,
  isStillStopped,
  laterFigure,
  recordLag,
  STOPPED_VALID_MS,
} from "./rules/replication-lag.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** Applies what others have measured and concluded, unless this process has seen otherwise since. */
export function applyStoredLag(
  client: HealthClient,
  endpoint: HealthEndpoint,
  lag: LagFigure,
): void {
  const { member, member: { load, role } } = endpoint;
  const isStop = lag.stoppedForMs !== undefined;
  if (role !== "replica" && !((isStop || hasStopped(load)) && mayBeStandby(member))) return;
  const now = client.runtime.clock.now();
  if (lag.at > endpoint.lagAt) {
    // The sender of a position has judged it, and knew the intended delay. Earlier releases send none.
    recordLag(load, lag, lag.position === undefined ? endpoint.applyDelayMs : Infinity);
    endpoint.lagAt = lag.at;
    endpoint.isOwnLag = false;
  } else if (isStop && load.replay?.last.at === endpoint.lagAt) {
    recordLag(load, laterFigure(load.replay.last, lag), Infinity);
  } else return;
  if (isStop && load.stoppedUntil !== 0) load.stoppedUntil = now + STOPPED_VALID_MS;
  rescore(endpoint, now);
}

/** Forgets a lag that was measured more than `validMs` ago. That a replica has stopped replicating holds for longer. */
export function expireLag({ member, lagAt }: HealthEndpoint, now: number, validMs: number): void {
  const { load } = member;
  if (load.lagMs && isStillStopped(load, now)) {
    if (!mayBeStandby(member)) load.lagMs = undefined;
  } else if (now - lagAt > validMs) load.lagMs = undefined;
}

/** One that is outdated or of another cluster can have stopped too. */
function mayBeStandby({ role, claim, bar }: Member): boolean {
  return role !== "primary" && !claim &&
    (!bar || bar.reason === "foreign");
}
