/**
 * Background tasks: health checks, and those of the capabilities. The first call starts them, because
 * global scope must start no timer.
 *
 * @module
 */

import { backgroundTimer } from "../async/background.ts";
import { coldStartWaitMs } from "../sharing/shared-state.ts";
import { watchFullServer } from "../health/full-server.ts";
import { planProbes, startMonitor, watchDoubts } from "../health/probes/monitor.ts";
import { reportsAtLogin } from "../health/probes/is-monitored.ts";
import { watchPrimary } from "../failover/waiting/follow-primary.ts";
import { watchRecovery } from "../health/recovery.ts";
import { requireComparison } from "../topology/uncompared-database.ts";
import { beginUsage } from "./usage.ts";
import type { ClientState, EndpointState } from "./client-state.ts";
import { watchFaults } from "./fault-warnings.ts";
import { addHooks } from "./hooks.ts";

/** Starts the tasks. Does nothing the second time. */
export function startBackgroundTasks(client: ClientState): void {
  if (client.usage || client.closed) return;
  client.usage = beginUsage(client);
  if (client.settings.warnings !== false) addHooks(client, watchFaults(client));
  watchRecovery(client);
  watchPrimary(client);
  for (const capability of client.capabilities) addHooks(client, capability.start?.(client));
  for (const endpoint of client.endpoints.values()) {
    watchFullServer(client, endpoint);
    warm(client, endpoint);
  }
  watchDoubts(client);
  startMonitor(client);
}

/** Includes an endpoint that was added later. */
export function startForEndpoint(client: ClientState, endpoint: EndpointState): void {
  requireComparison(client, [endpoint]);
  for (const capability of client.capabilities) capability.startForEndpoint?.(client, endpoint);
  if (!client.usage) return;
  watchFullServer(client, endpoint);
  warm(client, endpoint);
  planProbes(client);
}

/** Opens the pool's minimum of connections, if the runtime may open any between requests. */
function warm(client: ClientState, endpoint: EndpointState): void {
  // Of several hosts, the one in use is not known yet (`host-events.ts`).
  if (!client.runtime.background || endpoint.member.endpoint.host) return;
  const delayMs = coldStartWaitMs(client);
  const open = (): void => {
    // The first health check leaves a connection, and opens the rest of the minimum.
    const isChecked = reportsAtLogin(client, endpoint) &&
      client.hooks.sharedMonitoring?.isMonitoredElsewhere(endpoint) !== true;
    if (!isChecked && !client.closed && endpoint.circuit.phase === "closed") endpoint.pool.warm();
  };
  if (delayMs === 0) open();
  else backgroundTimer(client.runtime, delayMs, open);
}
