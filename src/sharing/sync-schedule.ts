/**
 * The schedule of syncs with the store: by a timer where timers run between requests, else along
 * with the calls.
 *
 * @module
 */

import { backgroundTimer } from "../async/background.ts";
import { applyToOpenCircuit } from "./apply-shared-state.ts";
import { noteProposal } from "./decisions.ts";
import { grantedTrials, repeatTrial, runTrials } from "./half-open-trial.ts";
import { isMonitoredElsewhere, isProber, renewMonitorLease } from "./monitor-lease.ts";
import { isFoundDown } from "./build-report.ts";
import {
  coldStartWaitMs,
  isFresh,
  isLoading,
  isSteady,
  isSyncDue,
  isSyncing,
} from "./shared-state.ts";
import type {
  SharedState,
  SharingClient,
  SharingEndpoint,
  SharingHooks,
  SharingScope,
} from "./state.ts";
import { followCalls } from "./shared-calls.ts";
import { hasLagNews, isUnconfirmedStop, measureAndReport, reportLagNews } from "./shared-lag.ts";
import { hasNewsOfFailures, isFirstAnswer, newsDueAt, sync } from "./sync.ts";
import { pollWhile, wait } from "../async/wait.ts";
import { pauseByAge } from "../health/rules/probe-schedule.ts";
import { allDelivered, isDelivering } from "../observability/alert-queues.ts";
import { POLL_MS } from "../time/poll-pause.ts";
import { hasDoubtedRole } from "../topology/presumed-primary.ts";
import { answeredCallAt } from "../topology/last-answer.ts";

/** The pause before the next check if a sync is due while another one is under way. */
const LEAST_PAUSE_MS = 1;
/** A sync that is due later than this is left to the next call. */
const WITH_THIS_CALL_MS = 5_000;
/** The most syncs in a row that repeat a report, where no timer runs between requests. */
const MAX_FOLLOW_UPS = 3;

/** The least time between two syncs for operators' requests, and for one stream, whose request has 50 subrequests on a free plan. */
const ASKED_GAP_MS = 1_000;
const WATCHED_GAP_MS = 2_000;

/** The longest pause of a client without calls, in intervals: ten minutes by default (our choice). */
const MAX_IDLE_INTERVALS = 60;

/** Subscribes to the events that other processes have to know of, and starts the timer for syncs. */
export function startSharing(client: SharingClient, sharedState: SharedState): void {
  const hurry = (): void => {
    if (!sharedState.isApplying) syncSoon(client, sharedState);
  };
  client.bus.on("circuit", ({ endpoint: id, to }) => {
    const endpoint = client.endpoints.get(id);
    if (!endpoint) return;
    if (to === "open") {
      endpoint.shared.failedAt = client.runtime.clock.now();
      if (!sharedState.isApplying && isFoundDown(endpoint)) {
        applyToOpenCircuit(client, sharedState, endpoint);
      }
    }
    hurry();
  });
  client.bus.on("role", hurry);
  client.bus.on("endpoint", ({ endpoint: id, change }) => {
    if (change === "removed") sharedState.removedHere.add(id);
    else sharedState.removedHere.delete(id);
  });
  client.bus.on("health", ({ endpoint: id, from }) => {
    const endpoint = client.endpoints.get(id);
    if (!endpoint || from !== "alive") return;
    endpoint.shared.failingSince = client.runtime.clock.now();
    const isKnown = endpoint.shared.suspicion !== undefined ||
      endpoint.shared.adopted !== undefined;
    if (!isKnown || hasNewsOfFailures(client, endpoint, sharedState.syncedAt)) hurry();
  });
  client.bus.on("probe", ({ endpoint: id, ok }) => {
    const endpoint = client.endpoints.get(id);
    if (ok && !endpoint?.member.said && hasDoubtedRole(client)) hurry();
    if (endpoint && hasNewsOfFailures(client, endpoint, sharedState.syncedAt)) hurry();
    if (!ok || !endpoint || endpoint.shared.granted?.isRunning) return;
    const trial = repeatTrial(client, sharedState, endpoint);
    if (trial) return client.scope.keep(trial.then(hurry));
    if (
      endpoint.shared.suspicion ||
      endpoint.probes.answeredAt < (endpoint.shared.downSince ?? -Infinity)
    ) hurry();
  });
  if (client.runtime.background) schedule(client, sharedState);
}

/** The hooks by which health checks, requests and operators use the store once sharing has started. */
export function syncHooks(client: SharingClient, sharedState: SharedState): Partial<SharingHooks> {
  // A server that hangs closes no connection, so the coordinator, which may have to replace it, needs this report. It then
  // probes at once, before this process is sure.
  const onSlowPrimary = (endpoint: SharingEndpoint, scope: SharingScope): void => {
    if (sharedState.cached?.probes !== true) return;
    endpoint.shared.slowProbeAt = client.runtime.clock.now();
    syncSoon(client, sharedState);
    scope.keep(syncIfUrgent(scope));
  };
  return {
    // Most findings come after the call is over: from a probe that runs beside it.
    afterRequest: syncIfUrgent,
    refreshSharedState: (scope, isUrgent) => refresh(scope, sharedState, isUrgent),
    afterTopologyChange() {
      if (!sharedState.isApplying && noteProposal(client, sharedState)) {
        syncSoon(client, sharedState);
      }
    },
    sharedMonitoring: {
      isMonitoredElsewhere: (endpoint: SharingEndpoint) => isMonitoredElsewhere(client, endpoint),
      checksForAll: () => isProber(client),
      isLoading: () => isLoading(client, sharedState, client.runtime.clock.now()),
      waitMs: () => coldStartWaitMs(client),
      hasCoordinator: () => sharedState.cached?.probes === true,
      onLagMeasured(endpoint: SharingEndpoint) {
        if (!hasLagNews(sharedState, endpoint)) return;
        client.hooks.checkFaults?.();
        syncSoon(client, sharedState);
      },
    },
    ...(!client.runtime.persistentIO && { onSlowPrimary }),
  };
}

/** Brings the next sync forward, because there is something new to report. */
export function syncSoon(client: SharingClient, sharedState: SharedState): void {
  // While the circuit breaker of the store is open, nothing is urgent.
  if (sharedState.circuit.phase === "open") return;
  sharedState.hasNews = true;
  sharedState.dueAt = Math.min(sharedState.dueAt, newsDueAt(client, sharedState));
  if (!client.runtime.background) {
    // This includes a report that is long overdue: no timer has sent it.
    if (client.runtime.persistentIO) void syncIfUrgent(client.scope);
  } else if (client.usage) schedule(client, sharedState);
}

/** Sends an urgent report if it is due soon. A sync that is under way is followed by it anyway. Never rejects. */
async function syncIfUrgent(scope: SharingScope): Promise<void> {
  const { client } = scope;
  const { sharedState } = client;
  if (!sharedState?.hasNews) return;
  // The caller may be a listener in the middle of a change. The report is built only after the
  // caller's synchronous code has finished that change.
  await Promise.resolve();
  await syncAndFollowUp(scope, sharedState);
}

/** Syncs along with a call if a sync is due. Costs a few comparisons if none is. */
export function syncWithCall(scope: SharingScope, now: number, answeredBy?: SharingEndpoint): void {
  const { client } = scope;
  const { sharedState } = client;
  if (!sharedState) return;
  sharedState.calledAt = now;
  // The evidence of an outage may expire before its end is recorded. Then the first answer is news.
  const since = answeredBy?.shared.suspicion?.since ?? answeredBy?.shared.failures?.lastAt ??
    (answeredBy?.answered === 1 ? answeredBy.shared.downSince : undefined);
  if (since !== undefined && answeredBy && answeredCallAt(answeredBy) > since) {
    answeredBy.shared.suspicion = undefined;
    answeredBy.shared.failures = undefined;
    syncSoon(client, sharedState);
  }
  if (answeredBy && isFirstAnswer(sharedState, answeredBy)) syncSoon(client, sharedState);
  if (answeredBy && followCalls(scope, sharedState, now)) syncSoon(client, sharedState);
  const isUrgent = sharedState.hasNews && !client.runtime.persistentIO;
  if (isUrgent || isSyncDue(client, sharedState, now)) {
    scope.keep(syncAndFollowUp(scope, sharedState));
  }
}

/** One sync, then the lease of the monitor and the trials that were granted. Never rejects. */
async function syncFully(
  scope: SharingScope,
  sharedState: SharedState,
  awaitsTrials = false,
): Promise<void> {
  const { client } = scope;
  const now = client.runtime.clock.now();
  if (sharedState.prober === "mine" && !isFresh(sharedState, now)) sharedState.prober = "none";
  await sync(client, sharedState);
  if (isDelivering(client.alerting)) scope.detach(() => allDelivered(client));
  if (client.over || client.suspension?.stopsProbes) return;
  if (client.runtime.background) schedule(client, sharedState);
  const tryAndReport = async (own: SharingScope): Promise<void> => {
    await runTrials(own, sharedState);
    if (sharedState.hasNews) await syncAndFollowUp(own, sharedState);
  };
  if (grantedTrials(client, sharedState).length > 0) {
    if (awaitsTrials) await tryAndReport(scope);
    else scope.detach(tryAndReport);
  }
  for (const endpoint of client.endpoints.values()) {
    if (endpoint.connector.scalesToZero) continue;
    if (isUnconfirmedStop(sharedState, endpoint)) measureAndReport(scope, endpoint);
  }
  // With a distant store, the first call has ended by now.
  if (followCalls(scope, sharedState, client.runtime.clock.now())) syncSoon(client, sharedState);
  // Only a steady process can check the endpoints for the others.
  if (isSteady(sharedState) || sharedState.prober === "mine") {
    await renewMonitorLease(client, sharedState);
  }
}

/**
 * Syncs, and where no timer would, goes on with what is left to report: news from the time of the sync, or a finding
 * that has no effect yet. The store believes a single process only when it reports an endpoint down twice.
 */
async function syncAndFollowUp(scope: SharingScope, sharedState: SharedState): Promise<void> {
  const { client } = scope;
  const { clock, background } = client.runtime;
  for (let times = 0; times <= MAX_FOLLOW_UPS; times++) {
    const { dueAt, syncedAt } = sharedState;
    const delayMs = dueAt - clock.now();
    if (delayMs > (background ? 0 : WITH_THIS_CALL_MS)) return;
    // The request may close its session meanwhile: a sync needs none of its connections.
    if (delayMs > 0 && await wait(client, undefined, delayMs) === "closed") return;
    if (sharedState.syncedAt !== syncedAt || isSyncing(client, sharedState, clock.now())) return;
    await syncFully(scope, sharedState);
    if (!sharedState.hasNews && !hasUnknownFinding(client, sharedState)) return;
  }
}

/** Whether this process finds an endpoint down that the shared state has in use. */
function hasUnknownFinding(client: SharingClient, { cached, isStoreLost }: SharedState): boolean {
  if (!cached || isStoreLost) return false;
  return cached.endpoints.some(({ id, phase, held }) => {
    const endpoint = client.endpoints.get(id);
    return phase === "closed" && !held && endpoint !== undefined && isFoundDown(endpoint);
  });
}

function schedule(client: SharingClient, sharedState: SharedState, leastMs = LEAST_PAUSE_MS): void {
  sharedState.timer?.cancel();
  if (client.closed) return;
  const { clock } = client.runtime;
  const delayMs = Math.max(leastMs, sharedState.dueAt - clock.now());
  sharedState.timer = backgroundTimer(client.runtime, delayMs, () => {
    const now = clock.now();
    if (!isSyncDue(client, sharedState, now)) return schedule(client, sharedState);
    if (isLeftToCalls(client, sharedState, now)) {
      // The lease expires, and goes to a process that has calls.
      if (sharedState.prober === "mine") sharedState.prober = "none";
      return schedule(client, sharedState, sharedState.cached?.nextSyncMs);
    }
    // A process whose timer fires has outlived its first call.
    if (
      !sharedState.hasNews &&
      now - sharedState.startedAt < 2 * client.settings.sharing.rules.quietSyncMs
    ) sharedState.regularSyncs = Infinity;
    void syncFully(client.scope, sharedState).then(() => schedule(client, sharedState));
  });
}

/** Whether the timer leaves a sync to the next call. While nothing changes, a client without calls syncs ever more rarely. */
function isLeftToCalls(client: SharingClient, sharedState: SharedState, now: number): boolean {
  const { cached, hasNews, syncedAt, startedAt, isStoreLost } = sharedState;
  const { quietSyncMs, busySyncMs } = client.settings.sharing.rules;
  if (!cached || hasNews || isStoreLost || cached.nextSyncMs <= busySyncMs) {
    return false;
  }
  if (isSteady(sharedState) && sharedState.calledAt > syncedAt + cached.nextSyncMs / 2) {
    return false;
  }
  return client.usage?.followsStore() !== true &&
    now - syncedAt < pauseByAge(now - startedAt, 0, MAX_IDLE_INTERVALS * quietSyncMs);
}

/** For `tick()`: syncs if it is time. */
export async function syncIfDue(scope: SharingScope): Promise<void> {
  const { client } = scope;
  const { sharedState } = client;
  if (!sharedState) return;
  // Where the store is in the coordinator itself, a sync costs nothing.
  const isDue = client.runtime.coordinates === true ||
    isSyncDue(client, sharedState, client.runtime.clock.now());
  if (isDue) await syncFully(scope, sharedState, true);
  else await reportLagNews(scope);
}

/** For an operator's question. A sync that is under way may belong to another request, so its end is polled. */
async function refresh(
  scope: SharingScope,
  sharedState: SharedState,
  isUrgent: boolean,
): Promise<void> {
  const { client, runtime: { clock } } = scope;
  const isOld = clock.now() - sharedState.syncedAt >= (isUrgent ? ASKED_GAP_MS : WATCHED_GAP_MS);
  if (isOld && isUrgent && !sharedState.isStoreLost) sharedState.dueAt = clock.now();
  if (isOld && isSyncDue(client, sharedState, clock.now())) {
    return await syncFully(scope, sharedState);
  }
  await pollWhile(client, POLL_MS, () => isSyncing(client, sharedState, clock.now()));
}
