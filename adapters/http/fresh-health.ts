/**
 * Statistics whose health is recent, also for a new or idle client.
 *
 * @module
 */

import type { Context } from "hono";
import type { Holdfast, Stats } from "../../mod.ts";
import { contextOf } from "./session-of.ts";

/** Runs the health checks that are overdue, and reads the statistics. */
export async function freshStats(db: Holdfast, c: Context): Promise<Stats> {
  await db.checkHealth("statistics", (work) => contextOf(c).ctx?.waitUntil(work));
  return db.stats();
}
