/**
 * When the search for the primary needs a new session (`health/probes/new-session.ts`).
 *
 * @module
 */

import type { FailoverClient, FailoverScope } from "../state.ts";
import type { HealthEndpoint, ProbeResult } from "../../health/state.ts";
import { loginDueInMs, MIN_INTERVAL_MS } from "../../health/rules/probe-schedule.ts";
import { describeNow } from "../../health/server-description.ts";
import {
  askNewSession,
  checkAfterNewSession,
  noteNewSession,
  noteWriteRefusal,
} from "../../health/probes/new-session.ts";
import { requestCheck } from "../../health/probes/requests.ts";

/** As `requestCheck`, but on a new session first, if there is a reason and the last one is long enough ago. Never rejects. */
export function probeOnNewSession(
  scope: FailoverScope,
  endpoint: HealthEndpoint,
): Promise<ProbeResult> {
  return needsNewSession(scope.client, endpoint)
    ? checkAfterNewSession(scope, endpoint)
    : requestCheck(scope, endpoint);
}

/**
 * Asks on a new session beside a probe that has had no answer since the last round. A load balancer holds a connect for
 * seconds while it retries the old primary (HAProxy's `retries`), and sends a later one to the new primary at once.
 * `undefined`: nothing is asked.
 */
export function overtakeProbe(
  scope: FailoverScope,
  endpoint: HealthEndpoint,
): Promise<ProbeResult> | undefined {
  const { overtaking } = scope.client.waitQueue;
  const slow = scope.pending.probes.get(endpoint);
  const isSlow = slow !== undefined && slow === overtaking.lastSeen;
  overtaking.lastSeen = slow;
  // A request has few connections, and a database that wakes up is slow for all of them.
  const isOfUse = !scope.isRequest && describeNow(scope.client, endpoint).sleep === undefined;
  if (!isSlow || !isOfUse || overtaking.isUnderWay) return undefined;
  overtaking.isUnderWay = true;
  return askNewSession(scope, endpoint).finally(() => overtaking.isUnderWay = false);
}

function needsNewSession(
  client: FailoverClient,
  endpoint: HealthEndpoint,
): boolean {
  const { waitQueue, runtime, endpoints } = client;
  const now = runtime.clock.now();
  const { lostPrimary } = waitQueue;
  if (lostPrimary?.endpoint === endpoint && loginDueInMs(lostPrimary, now, MIN_INTERVAL_MS) === 0) {
    lostPrimary.askedAt = now;
    return true;
  }
  // Open sessions do not show that a lone replica's address, or a rival of the primary, takes writes by now.
  const { role, said: lastReport, absence } = endpoint.member;
  const mayBeOld = !absence &&
    (endpoints.size === 1
      ? role === "replica" && !lostPrimary
      : role !== "primary" && lastReport?.report.isReadOnly === true);
  const refusals = mayBeOld ? noteWriteRefusal(client, endpoint) : endpoint.refusals;
  if (!refusals) return false;
  // The address may move on while the read-only server stays up (blue/green).
  const mayMove = (mayBeOld || describeNow(client, endpoint).refusesWritesMs !== undefined) &&
    loginDueInMs(refusals, now, MIN_INTERVAL_MS) === 0;
  if (!refusals.needsNewSession && !mayMove) return false;
  noteNewSession(refusals, now);
  return true;
}
