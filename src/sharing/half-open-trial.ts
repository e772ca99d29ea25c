/**
 * The trial of an endpoint that is suspect or out of use in every process. The store grants it to
 * one process in the answer to a sync. That process probes the endpoint in the background, and
 * reports the result. No call serves as the trial, and none waits for it.
 *
 * @module
 */

import { isLoginError } from "../health/unavailable-reason.ts";
import type { CachedEndpoint } from "./rules/merge.ts";
import { agedPauseMs } from "./rules/shared-circuit.ts";
import { entryOf } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint, SharingScope } from "./state.ts";
import { requestCheck } from "../health/probes/requests.ts";

/** The endpoints whose trial the last snapshot grants to this process, unless it has begun. */
export function grantedTrials(
  client: SharingClient,
  { cached, reporter }: SharedState,
): readonly CachedEndpoint[] {
  return (cached?.endpoints ?? []).filter(({ id, trial }) =>
    trial?.by === reporter && trial.token !== client.endpoints.get(id)?.shared.granted?.token
  );
}

/** Runs the trials that were granted. Never rejects. */
export async function runTrials(scope: SharingScope, sharedState: SharedState): Promise<void> {
  const { client } = scope;
  await Promise.all(
    grantedTrials(client, sharedState).map(async ({ id, trial }) => {
      const endpoint = client.endpoints.get(id);
      if (!endpoint || !trial) return;
      sharedState.counts.granted++;
      endpoint.shared.granted = { token: trial.token, isRunning: true };
      endTrial(client, sharedState, endpoint, await passesTrial(scope, endpoint));
    }),
  );
}

/** A check has been answered. Repeats a trial that had no credentials, in the asynchronous context of that check. */
export function repeatTrial(
  { scope }: SharingClient,
  sharedState: SharedState,
  endpoint: SharingEndpoint,
): Promise<void> | undefined {
  const { granted } = endpoint.shared;
  if (granted?.needsCaller !== true || endpoint.lastError) return undefined;
  endpoint.shared.granted = { token: granted.token, isRunning: true };
  return passesTrial(scope, endpoint)
    .then((passed) => endTrial(scope.client, sharedState, endpoint, passed));
}

/** Makes the result of the endpoint's running trial due for a report. */
export function endTrial(
  { runtime, settings, monitor }: SharingClient,
  sharedState: SharedState,
  endpoint: SharingEndpoint,
  passed: boolean,
): void {
  const { id, shared, lastError } = endpoint;
  if (!shared.granted?.isRunning) return;
  shared.granted.isRunning = false;
  shared.granted.needsCaller = !passed && monitor.awaitingCaller.has(endpoint);
  if (shared.granted.needsCaller || (!passed && isLoginError(lastError))) return;
  const now = runtime.clock.now();
  const entry = entryOf(sharedState, id);
  const ageMs = now - (entry?.suspectSince ?? entry?.openedAt ?? now);
  // In a long outage that it knows of, the store expects a failure.
  const isKnown = shared.downSince !== undefined || entry?.phase !== "closed";
  if (!passed && isKnown && agedPauseMs(ageMs, settings.sharing.rules) > 0) return;
  shared.trial = { token: shared.granted.token, passed };
  sharedState.hasNews = true;
  sharedState.dueAt = now;
}

/**
 * Probes as often in a row as it takes to close a circuit breaker. An answer that the server is
 * full is not enough.
 */
async function passesTrial(scope: SharingScope, endpoint: SharingEndpoint): Promise<boolean> {
  for (let answered = 0; answered < scope.client.settings.circuit.successesToClose; answered++) {
    const found = await requestCheck(scope, endpoint);
    if (!found.report) return false;
  }
  return true;
}
