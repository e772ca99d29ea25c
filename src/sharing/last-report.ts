/**
 * The last report of a client that closes. Most clients end after one call, so what they saw would
 * otherwise be lost, and no trial would ever finish.
 *
 * @module
 */

import { wait } from "../async/abortable-wait.ts";
import { POLL_MS } from "../health/cross-request-probe.ts";
import { endTrial } from "./half-open-trial.ts";
import { isSyncing } from "./shared-state.ts";
import type { SharingClient } from "./state.ts";
import { sync } from "./sync.ts";

/** Finishes the sync and the trials under way, and reports what is new. `undefined`: there is nothing to do. */
export function lastReport(client: SharingClient): Promise<void> | undefined {
  const { sharedState, runtime: { clock }, settings } = client;
  if (sharedState === undefined) return undefined;
  const endpoints = [...client.endpoints.values()];
  const isAsking = (): boolean => isSyncing(client, sharedState, clock.now());
  const isTrying = (): boolean =>
    endpoints.some(({ shared }) => shared.granted?.isRunning === true);
  const waitWhile = async (isBusy: () => boolean): Promise<void> => {
    while (!client.over && isBusy()) await wait(client, undefined, POLL_MS);
  };
  const finish = async (): Promise<void> => {
    await waitWhile(() => client.running > 0 || isAsking());
    const limitAt = clock.now() + settings.probe.timeoutMs;
    await waitWhile(() => isTrying() && clock.now() < limitAt);
    for (const endpoint of endpoints) endTrial(client, sharedState, endpoint, false);
    await waitWhile(isAsking);
    const { circuit, hasNews } = sharedState;
    if (hasNews && circuit.phase === "closed" && circuit.failures === 0) {
      await sync(client, sharedState);
    }
  };
  return sharedState.hasNews || client.running > 0 || isAsking() || isTrying()
    ? finish()
    : undefined;
}
