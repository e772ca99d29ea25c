/**
 * The first read of a new isolate with one endpoint. That endpoint would serve it as the primary, and as a lone replica
 * (`routing/rules/lone-replica.ts`). So the read does not wait for a search: it is sent with the login, which also brings
 * the role.
 *
 * @module
 */

import { requestCheck } from "../health/probes/requests.ts";
import { noteChosen } from "../health/record-attempt.ts";
import { describeServer, RANK } from "../health/server-description.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Lease } from "../pool/lease.ts";
import { isUnasked } from "../topology/first-round.ts";
import { EarlyAttempt, needsNoSession } from "./early-attempt.ts";
import type { CallClient, Operation } from "./state.ts";

/** The endpoint for a call that has found no primary; `undefined`: the call has to search. */
export function selectForFirstRead(
  client: CallClient,
  operation: Operation,
): HealthEndpoint | undefined {
  const { endpoints, topology, hooks } = client, { scope, attempts, now } = operation;
  const [endpoint] = endpoints.values();
  // A store may know that the server is an old primary, or has another database.
  if (!endpoint || endpoints.size > 1 || !scope.isRequest || hooks.sharedMonitoring) {
    return undefined;
  }
  const { member, connector } = endpoint;
  const isNew = isUnasked(endpoint) && endpoint.failed === 0 && !topology.lastPrimary &&
    member.load.committedAt === undefined && !scope.pending.probes.has(endpoint);
  if (!isNew || attempts > 0 || !connector.readsWithLogin || !isFirstRead(endpoint, operation)) {
    return undefined;
  }
  const isUsable = !member.draining && member.endpoint.access !== "writeOnly" &&
    describeServer(client, endpoint, now).rank === RANK.usable;
  if (!isUsable) return undefined;
  noteChosen(client, endpoint, operation);
  operation.epoch = topology.epoch;
  return endpoint;
}

/** Whether it is a plain read that goes to the primary only by the client's default, and the role is unknown. */
export function isFirstRead({ member }: HealthEndpoint, operation: Operation): boolean {
  const { mode, source, maxLagMs } = operation.preference;
  return member.role === "unknown" && operation.work === "read" && mode === "primary" &&
    source === "client" && maxLagMs === undefined && needsNoSession(operation);
}

/** If the login has brought no role, as for a user who may not ask for all of it, a probe follows on the read's connection. */
export class FirstRead<R> extends EarlyAttempt<R> {
  readonly checksRole = true;

  protected override release(lease: Lease): void {
    super.release(lease);
    const { endpoint, operation: { scope } } = this;
    if (endpoint.member.role === "unknown") scope.keep(requestCheck(scope, endpoint));
  }
}
