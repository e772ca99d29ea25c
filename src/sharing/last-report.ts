/**
 * The last report of a client that closes, or whose platform may suspend it. Most clients end after one call, so what they saw would
 * otherwise be lost, and no trial would ever finish.
 *
 * @module
 */

import { pollWhile } from "../async/wait.ts";
import { POLL_MS } from "../time/poll-pause.ts";
import { endTrial } from "./half-open-trial.ts";
import { isStoreWell, isSyncing } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint, SharingScope } from "./state.ts";
import { isUnconfirmedStop } from "./shared-lag.ts";
import { sync } from "./sync.ts";
import { updateHealth } from "../health/health-state.ts";
import { answerBy } from "../topology/rules/confirmation.ts";
import { allDelivered } from "../observability/alert-queues.ts";
import { settlesDoubt } from "../topology/doubted-database.ts";
import { hasDoubtedRole } from "../topology/presumed-primary.ts";

/** A report that is due later than this is left to the timer (our choice). */
const SOON_MS = 250;

/** A call has ended in a process: its request lasts while a report is under way or due. In Workers it does so anyway. */
export function outlastReport(scope: SharingScope, sharedState: SharedState): void {
  const { client, runtime: { clock, persistentIO } } = scope;
  if (sharedState.syncingSince === undefined && !sharedState.hasNews) return;
  const isPending = (): boolean =>
    isSyncing(client, sharedState, clock.now()) ||
    (sharedState.hasNews && sharedState.dueAt < clock.now() + SOON_MS);
  if (!persistentIO || sharedState.isAwaited || !isPending()) return;
  sharedState.isAwaited = true;
  scope.detach(async () => {
    const limitAt = clock.now() + SOON_MS + 2 * client.settings.sharing.timeoutMs;
    await pollWhile(client, POLL_MS, () => !client.closed && isPending() && clock.now() < limitAt);
    sharedState.isAwaited = false;
  });
}

/** Finishes the sync and the checks under way, and reports what is new. `undefined`: there is nothing to do. */
export function lastReport(client: SharingClient): Promise<void> | undefined {
  const { sharedState, runtime: { clock } } = client;
  if (!sharedState) return undefined;
  const judged = (): SharingEndpoint[] =>
    [...client.endpoints.values()].filter((one) => isBeingJudged(client, one));
  const isBusy = (): boolean =>
    client.running > 0 || isSyncing(client, sharedState, clock.now()) ||
    judged().some((one) => !isOverdue(client, one)) ||
    [...client.endpoints.values()].some((one) =>
      isUnconfirmedStop(sharedState, one) && isBeingMeasured(client, one)
    );
  const finish = async (): Promise<void> => {
    await pollWhile(client, POLL_MS, isBusy);
    for (const endpoint of judged()) {
      endTrial(client, sharedState, endpoint, false);
      updateHealth(client, endpoint, { type: "failed", by: "probe" });
    }
    // A store that has just failed would only delay the end.
    if (sharedState.hasNews && isStoreWell(sharedState)) await sync(client, sharedState);
    if (sharedState.hasNews && sharedState.cached?.repeatInMs !== undefined) {
      await pollWhile(client, POLL_MS, () => clock.now() < sharedState.dueAt);
      await sync(client, sharedState);
    }
    await allDelivered(client);
  };
  return sharedState.hasNews || isBusy() || judged().length > 0 ? finish() : undefined;
}

/** Whether a check is under way whose result others need: a trial, one after a failure or a doubt about the role, or one that is overdue. */
function isBeingJudged(client: SharingClient, endpoint: SharingEndpoint): boolean {
  const { shared, shared: { suspicion }, health, failed, member, announcedRole = member.role } =
    endpoint;
  if (shared.granted?.isRunning) return true;
  const isUnsuspected = health.state === "alive" && !suspicion &&
    !shared.adopted;
  return isUnsuspected && client.scope.pending.probes.has(endpoint) &&
    (failed > 0 || hasDoubtedRole(client) || announcedRole !== member.role ||
      settlesDoubt(client, endpoint) || isOverdue(client, endpoint));
}

function isBeingMeasured(client: SharingClient, endpoint: SharingEndpoint): boolean {
  return (client.scope.pending.probes.has(endpoint) || endpoint.lagReading !== undefined) &&
    !isOverdue(client, endpoint);
}

/** A distant server is waited for while it answers step by step, and one that wakes up until the close timeout. */
function isOverdue({ runtime }: SharingClient, { roleCheck, connector }: SharingEndpoint): boolean {
  return connector.scalesToZero !== true &&
    runtime.clock.now() >= answerBy(roleCheck, roleCheck.stageAt);
}
