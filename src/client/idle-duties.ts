/**
 * What a client is there for while nobody calls it.
 *
 * @module
 */

import { isQuiet } from "../health/probes/monitor.ts";
import { isProber } from "../sharing/monitor-lease.ts";
import type { ClientState } from "./client-state.ts";

/**
 * Whether the client has work without any call: others rely on its probes, or it may have to
 * replace a primary.
 */
export function worksWithoutCalls(client: ClientState): boolean {
  return client.runtime.coordinates === true || client.sharedState !== undefined ||
    changesPrimary(client);
}

/** Whether the client fails over or back by itself. */
export function changesPrimary({ settings: { recovery } }: ClientState): boolean {
  return recovery.failover === "automatic" || recovery.failback === "automatic";
}

/**
 * Whether a connection to the endpoint stays open for health checks: only where they choose between servers, for calls,
 * for other processes or at the application's own interval. A failover has to reach a server that is full.
 */
export function keepsConnection(client: ClientState, id: string): boolean {
  const { endpoints, runtime, settings: { probe } } = client;
  if (endpoints.size === 1 || endpoints.get(id)?.connector.scalesToZero === true) return false;
  if (!isQuiet(client)) return true;
  // An open connection keeps a Durable Object in memory, which is billed.
  const isWanted = runtime.background && (probe.isIntervalGiven || isProber(client));
  return probe.intervalMs > 0 && (isWanted || changesPrimary(client));
}

/** Whether anything outside receives the client's events or alerts. */
export function hasListeners({ settings, bus, alerting }: ClientState): boolean {
  return settings.observer !== undefined || bus.audience > 0 || alerting.deliveries.length > 0;
}

/** Whether a failover, other processes or the delivery of an alert depend on its health checks. */
export function isReliedOn(client: ClientState): boolean {
  return worksWithoutCalls(client) || client.alerting.deliveries.length > 0;
}
