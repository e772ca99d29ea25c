/**
 * The timeline of the old primary, which a failover has to exceed.
 *
 * @module
 */

import { generationOf } from "../model/topology.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";

/**
 * The timeline as the primary reported it. A process that started after the primary's death takes it from the shared state.
 * Without it a new coordinator could not distinguish a dead primary from a candidate that died during its promotion, and
 * would leave the failover to a person.
 */
export function timelineOf(
  { sharedState, topology }: FailoverClient,
  { id, member }: HealthEndpoint,
): number {
  const told = sharedState?.cached?.endpoints.find((one) => one.id === id)?.role;
  const believed = told?.role === "primary" ? told.generation : undefined;
  return member.generation ?? believed ?? generationOf(topology);
}
