/**
 * The cost of an endpoint for load balancing: Finagle's PeakEwma.
 *
 * @module
 */

import { peakMs } from "../../health/rules/load.ts";
import type { Member } from "../../model/topology.ts";
import { weightOf } from "./weight.ts";

/** Stands in for the latency of an endpoint that has calls and no answer yet, so that it does not get them all (our choice). */
const UNKNOWN_MS = 1_000;

/**
 * The cost of one more call: peak latency × (calls in flight + 1) / weight. An idle endpoint of unknown latency costs
 * nothing, so that it gets a first call.
 */
export function cost(member: Member, now: number): number {
  const { load } = member;
  const peak = peakMs(load, now);
  if (peak === 0 && load.inFlight === 0) return 0;
  const perCall = peak === 0 ? UNKNOWN_MS : peak;
  return (perCall * (load.inFlight + 1)) / weightOf(member);
}
