/**
 * When an endpoint last answered this process. `health/` records that.
 *
 * @module
 */

import type { TopologyEndpoint } from "./state.ts";

/** Its last answer to a call; `-Infinity`: there was none. */
export function answeredCallAt({ member }: TopologyEndpoint): number {
  return member.load.busyUntil ?? -Infinity;
}

/** Its last answer, to a call or to a probe. */
export function answeredAt(endpoint: TopologyEndpoint): number {
  return Math.max(answeredCallAt(endpoint), endpoint.probes.answeredAt);
}
