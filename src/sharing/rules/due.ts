/**
 * Wake-up times of the store: when a store with a timer (a Durable Object's alarm) has to check its
 * state again without a request.
 *
 * @module
 */

import type { ClusterRules } from "../../model/cluster-rules.ts";
import { evidenceValidMs } from "./evidence.ts";
import { othersPresent } from "./fleet.ts";
import { syncPaceMs } from "./snapshot.ts";
import { trialOf } from "./shared-circuit.ts";
import type { Cluster, SharedEndpoint } from "./state.ts";

export interface Due {
  /** Endpoints whose trial may be claimed now. */
  readonly trials: readonly string[];
  /** In how long something is due again; `undefined`: not before the next request. */
  readonly wakeInMs: number | undefined;
}

/** The trials that are due at `now`, and the next wake-up. */
export function due(cluster: Cluster, now: number, rules: ClusterRules): Due {
  const trials = cluster.endpoints.filter((one) => isTrialDue(one, now)).map((one) => one.id);
  const evidenceMs = evidenceValidMs(cluster.fleet, now, rules);
  const instants = cluster.endpoints.flatMap((one) => instantsOf(one, evidenceMs, rules))
    .filter((instant) => instant > now);
  // If no process reports, the store wakes up only for what ends by itself.
  const isSomebodyThere = othersPresent(cluster.fleet, [], now, rules) > 0;
  const paceMs = isSomebodyThere ? Math.ceil(syncPaceMs(cluster, now, rules)) : Infinity;
  const soonest = Math.ceil(Math.min(...instants) - now);
  const wakeInMs = Math.min(soonest, trials.length > 0 ? rules.busySyncMs : paceMs);
  return { trials, wakeInMs: Number.isFinite(wakeInMs) ? wakeInMs : undefined };
}

function isTrialDue({ circuit }: SharedEndpoint, now: number): boolean {
  return circuit.phase === "open" && circuit.until <= now && !trialOf(circuit, now);
}

/** When something in the endpoint's state begins or ends by itself. */
function instantsOf(
  endpoint: SharedEndpoint,
  evidenceMs: number,
  rules: ClusterRules,
): readonly number[] {
  const { circuit, ramp, accusers } = endpoint;
  const instants: number[] = [];
  if (circuit.phase === "open") instants.push(circuit.until, circuit.trial?.until ?? 0);
  if (ramp) instants.push(ramp.startedAt + ramp.overMs);
  // A large fleet is heard for this long before `findDown` decides.
  instants.push(Math.min(...accusers.map((one) => one.firstAt)) + rules.hearingMs);
  // Evidence still counts at this very instant.
  return [...instants, ...accusers.map((one) => one.lastAt + evidenceMs + 1)];
}
