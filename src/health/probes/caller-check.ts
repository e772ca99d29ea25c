/**
 * Health checks that calls make. A function that gives the credentials may read its request's `AsyncLocalStorage`, and
 * then fails in the checks of the client's timers. No request is kept for those: the next call repeats the check in its own
 * context, and the checks after it use the connection that it leaves.
 *
 * @module
 */

import { CREDENTIALS_FAILED } from "../../model/failure.ts";
import { reportAnswered } from "../record-attempt.ts";
import type { HealthClient, HealthEndpoint, HealthScope } from "../state.ts";
import { codeOf } from "../unavailable-reason.ts";
import { isRemoved } from "./is-monitored.ts";
import { mayHaveNoCaller } from "./probe-connection.ts";
import { probe } from "./probe.ts";

/** Whether the last check or call there had no credentials, so that nothing is known of the server since. */
export function awaitsCaller({ monitor }: HealthClient, endpoint: HealthEndpoint): boolean {
  return monitor.awaitingCaller.has(endpoint) ||
    (endpoint.connector.mayNeedCaller === true &&
      codeOf(endpoint.lastError) === CREDENTIALS_FAILED);
}

/** Checks the endpoint until its circuit admits a trial, or a check fails. Never rejects. */
export async function checkAsCaller(scope: HealthScope, endpoint: HealthEndpoint): Promise<void> {
  const { client } = scope;
  for (let left = client.settings.probe.rise; left > 0; left--) {
    const found = await probe(scope, endpoint, "full");
    if (!found.report) return;
    reportAnswered(client, endpoint);
    if (endpoint.circuit.phase !== "open") return;
  }
}

/** A call has ended: the checks that wait for a caller begin, and outlast it. */
export function checkAfterCall(scope: HealthScope): void {
  const { client, client: { monitor: { awaitingCaller } } } = scope;
  if (client.closed || mayHaveNoCaller(scope)) return;
  for (const endpoint of awaitingCaller.keys()) {
    if (isRemoved(client, endpoint)) awaitingCaller.delete(endpoint);
    else if (!scope.pending.probes.has(endpoint)) {
      scope.detach((own) => checkAsCaller(own, endpoint));
    }
  }
}
