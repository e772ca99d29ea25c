/**
 * Simulates a fleet of isolates during one replica outage, on virtual time.
 *
 * @module
 */

import { bounds } from "../../test/system/simulation/fleet/bounds.ts";
import { play } from "../../test/system/simulation/fleet/fleet.ts";
import { busiest, type Incident, type Ledger } from "../../test/system/simulation/fleet/ledger.ts";
import { away, CALM, type Plan } from "../../test/system/simulation/fleet/plan.ts";

/** How isolates share endpoint state: not at all, through a store, or through a store that runs the health checks. */
export type SharingMode = "alone" | "shared" | "probed";

/** The start and end of the outage, in seconds. The fleet has started and its size is known before the outage. */
const DOWN_AT = 180;
const UP_AT = 480;
/** The second by which every isolate has detected the outage, in all measured fleets. */
const KNOWN_AT = 300;
/** The window over which the peak rate is computed. */
const PEAK_WINDOW_SECONDS = 10;

/** The measurements of one simulation. */
export interface FleetSample {
  /** Store calls per second before the outage (`quiet`) and in its busiest ten seconds (`busy`). */
  readonly quietPerSecond: number;
  readonly busyPerSecond: number;
  /** Time from the failure until 50 % (`half`) and 99 % (`most`) of the isolates avoid the endpoint. */
  readonly halfAwaySeconds: number;
  readonly mostAwaySeconds: number;
  /** Time from the recovery until 99 % (`most`) and all of the isolates send the endpoint its full share of reads. */
  readonly mostBackSeconds: number;
  readonly allBackSeconds: number;
  /**
   * Health checks and circuit breaker trials per second on the failed endpoint, once all isolates know of the failure.
   */
  readonly looksPerSecond: number;
  /** Calls per isolate that were sent to the failed endpoint, including trials. */
  readonly wastedPerIsolate: number;
}

/** Runs one simulation. The seed determines the isolates' lifetimes and call rates. */
export function measureFleet(isolates: number, sharing: SharingMode, seed: number): FleetSample {
  const plan: Plan = {
    ...CALM,
    seed,
    isolates,
    shared: sharing !== "alone",
    prober: sharing === "probed",
    changes: away("replica1", DOWN_AT * 1_000, UP_AT * 1_000),
  };
  const forMs = UP_AT * 1_000 + bounds(plan).backMs;
  const { ledger, breach } = play({ ...plan, forMs });
  if (breach !== undefined) throw new Error(breach);
  const [incident] = ledger.incidents;
  if (incident === undefined) throw new Error("The endpoint never failed");
  return sampleOf(ledger, incident, isolates);
}

function sampleOf(ledger: Ledger, incident: Incident, isolates: number): FleetSample {
  const { syncs, claims, looks, ownTrials, toldTrials, wasted } = ledger;
  const { index, downAt, upAt = Infinity } = incident;
  const store = [syncs, claims];
  const seen = [looks, ownTrials, toldTrials].flatMap((kind) => kind.slice(index, index + 1));
  const lasted = UP_AT - KNOWN_AT;
  const total = wasted[index]?.reduce((sum, count) => sum + count, 0) ?? 0;
  return {
    quietPerSecond: busiest(store, DOWN_AT / 2, DOWN_AT / 2, DOWN_AT),
    busyPerSecond: busiest(store, PEAK_WINDOW_SECONDS, DOWN_AT, UP_AT),
    halfAwaySeconds: (at(incident.halfAwayAt) - downAt) / 1_000,
    mostAwaySeconds: (at(incident.mostAwayAt) - downAt) / 1_000,
    mostBackSeconds: (at(incident.mostBackAt) - upAt) / 1_000,
    allBackSeconds: (at(incident.allBackAt) - upAt) / 1_000,
    looksPerSecond: busiest(seen, lasted, KNOWN_AT, UP_AT),
    wastedPerIsolate: total / isolates,
  };
}

function at(instant: number | undefined): number {
  if (instant === undefined) throw new Error("The simulation ended before the fleet had reacted");
  return instant;
}
