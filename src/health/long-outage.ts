/**
 * A long outage: the endpoint has kept failing for longer than calls wait for it. The store has the failures that other
 * processes have seen, so a new client need not wait to find out what they know.
 *
 * @module
 */

import { isWaking } from "../pool/reached.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { afterAnswer, isRecent, joinRuns } from "../model/failure-run.ts";
import { MOST_WINDOWS } from "./rules/probe-schedule.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { ownFailures } from "./unavailable-reason.ts";

/** How long the outage has lasted. `undefined`: it is no long one, or the options say themselves whether calls wait. */
export function longOutageMs(client: HealthClient, endpoint: HealthEndpoint): number | undefined {
  const { windowMs, expectsFailover, waitsForRecovery } = client.settings.buffer;
  if (expectsFailover || !waitsForRecovery) return undefined;
  // A full server runs again. One that may have been asleep all the time wakes only for a call that waits.
  if (endpoint.lastError?.kind === "overloaded" || isWaking(endpoint)) return undefined;
  const now = client.runtime.clock.now();
  const run = joinRuns(
    ownFailures(endpoint),
    afterAnswer(endpoint.shared.failures, answeredAt(endpoint)),
  );
  const outageMs = run && isRecent(run, now) ? now - run.since : 0;
  return outageMs >= MOST_WINDOWS * windowMs ? outageMs : undefined;
}

export function isInLongOutage(client: HealthClient, endpoint: HealthEndpoint): boolean {
  return longOutageMs(client, endpoint) !== undefined;
}
