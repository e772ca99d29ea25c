/**
 * Checks a server that the store records as back, while this client still avoids it. Its health
 * state and its circuit need several answers, which an idle client would get an interval apart.
 *
 * @module
 */

import { requestProbe, runDueProbes } from "../health/probes/monitor.ts";
import { requestVitals } from "../health/probes/requests.ts";
import { refusedLogin } from "../health/unavailable-reason.ts";
import type { ClientState, EndpointState, IoScope } from "./client-state.ts";

/** Whether the store's record of a return is ahead of this client, and no check since has refuted it. */
export function isReturnUnconfirmed(client: ClientState, endpoint: EndpointState): boolean {
  const { health, circuit, member, connector, shared, roleCheck } = endpoint;
  if (health.state === "alive" && circuit.phase !== "halfOpen") return false;
  if (member.draining || connector.scalesToZero === true) return false;
  const cached = client.sharedState?.cached;
  const last = shared.changes.find(({ change }) => change !== "primary");
  if (!cached || last?.change !== "back") return false;
  // A check that failed before this time may have begun during the outage.
  const refutableAt = cached.takenAt - last.agoMs + client.settings.pool.connectTimeoutMs;
  return (health.failures === 0 && !refusedLogin(endpoint)) || roleCheck.checkedAt < refutableAt;
}

/** Checks the server until it is in use again, or fails a check. */
export async function confirmReturn(scope: IoScope, endpoint: EndpointState): Promise<void> {
  const { client } = scope;
  const { probe: { rise }, circuit: { successesToClose } } = client.settings;
  for (let left = rise + successesToClose; left > 0; left--) {
    // The monitor joins this check, and moves the circuit by it.
    requestProbe(client, endpoint);
    const [found] = await Promise.all([requestVitals(scope, endpoint), runDueProbes(scope)]);
    if (!found.report || !isReturnUnconfirmed(client, endpoint)) return;
  }
}
