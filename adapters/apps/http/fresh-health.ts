/**
 * Statistics whose health is recent, also for a new or idle client.
 *
 * @module
 */

import type { Context } from "hono";
import { checkHealth, checkNow } from "../../../src/check-health.ts";
import type { Holdfast, Stats } from "../../../mod.ts";
import { contextOf } from "./session-of.ts";

/** Reads the store, runs the health checks that are overdue, and reads the statistics. */
export async function freshStats(
  db: Holdfast,
  c: Context,
  question: "statistics" | "stream" = "statistics",
): Promise<Stats> {
  await checkHealth(db, question, (work) => contextOf(c).ctx?.waitUntil(work));
  return db.stats();
}

/** Checks these endpoints now, and reads the statistics. */
export async function checkedStats(
  db: Holdfast,
  c: Context,
  ids: readonly string[],
): Promise<Stats> {
  await checkNow(db, ids, (work) => contextOf(c).ctx?.waitUntil(work));
  return db.stats();
}
