/**
 * The endpoints that a call needs, and whether they are all in a long outage (`health/long-outage.ts`).
 *
 * @module
 */

import { isInLongOutage, longOutageMs } from "../../health/long-outage.ts";
import { isLoginError, lastErrorOf } from "../../health/unavailable-reason.ts";
import { tiersFor } from "../../routing/selection-cache.ts";
import { endpointsOf } from "../../topology/find-endpoints.ts";
import type { FailoverClient, FailoverEndpoint, FailoverOperation } from "../state.ts";
import { elapsed } from "../../time/elapsed.ts";

/** The endpoints that may serve the call, whatever their health. */
export function endpointsFor(
  client: FailoverClient,
  operation: FailoverOperation,
): FailoverEndpoint[] {
  return tiersFor(client, operation).flatMap((tier) => endpointsOf(client, tier));
}

/** Whether every endpoint that may serve the call is in a long outage. */
export function hasOnlyLongOutages(client: FailoverClient, operation: FailoverOperation): boolean {
  const wanted = endpointsFor(client, operation);
  return wanted.length > 0 && wanted.every((endpoint) => isInLongOutage(client, endpoint));
}

/** Since when the call's endpoints are down; empty unless that is why the call has failed. */
export function describeLongOutages(client: FailoverClient, operation: FailoverOperation): string {
  const known = endpointsFor(client, operation);
  const needed = known.length > 0
    ? known
    : [...client.endpoints.values()].filter(({ member }) => member.role === "unknown");
  const outages = needed.flatMap((endpoint) => {
    const outageMs = longOutageMs(client, endpoint);
    // A refused login shows that the server runs again.
    if (outageMs === undefined || isLoginError(lastErrorOf(endpoint))) return [];
    return `"${endpoint.id}" went down ${elapsed(outageMs)} ago and has not answered since`;
  });
  return outages.length === needed.length ? outages.join(", and ") : "";
}
