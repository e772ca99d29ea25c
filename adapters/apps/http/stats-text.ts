/**
 * Serializes statistics as JSON.
 *
 * @module
 */

import type { EndpointStats, Stats } from "../../../mod.ts";

/** Fields that are `undefined` are omitted, and `Infinity` becomes `null`. */
export function statsText(stats: Stats | EndpointStats): string {
  return JSON.stringify(stats);
}
