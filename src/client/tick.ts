/**
 * Tick: does once what is due, for runtimes where no timer runs between requests and a scheduler
 * calls (a Durable Object's alarm, `Deno.cron`, a route that a scheduler calls, `waitUntil`).
 *
 * @module
 */

import { startBackgroundTasks } from "./background-tasks.ts";
import { sweepIfDue } from "../health/outlier-detection.ts";
import {
  noteTick,
  planProbes,
  runDueProbes,
  startMonitor,
  TICK_VALID_MS,
} from "../health/probes/monitor.ts";
import type { IoScope } from "./client-state.ts";

/** The result of `db.tick()`. */
export interface TickResult {
  /** The time until the next background task is due. An earlier tick does nothing. */
  readonly nextInMs: number;
}

/**
 * Probes the endpoints, syncs with the store and checks the alerts, whatever of it is due. Never
 * rejects.
 */
export async function tick(scope: IoScope): Promise<TickResult> {
  const { client } = scope;
  const { clock } = client.runtime;
  noteTick(client);
  startBackgroundTasks(client);
  startMonitor(client);
  for (const capability of client.capabilities) await capability.beforeProbes?.(scope);
  await runDueProbes(scope);
  sweepIfDue(client, clock.now());
  for (const capability of client.capabilities) await capability.afterProbes?.(scope);
  const dueAt = Math.min(
    planProbes(client),
    ...client.capabilities.map((one) => one.dueAt?.(client) ?? Infinity),
  );
  return { nextInMs: Math.max(1, Math.min(dueAt - clock.now(), TICK_VALID_MS)) };
}
