/**
 * What each capability brings along: its part in calls and in background tasks, the functions behind methods of `Holdfast`
 * and `Session`, and its options.
 *
 * @module
 */

import { inBackground, outsideRender } from "../async/background.ts";
import { lazy } from "../model/lazy.ts";
import { AlertDelivery } from "../observability/alert-delivery.ts";
import { allDelivered, isDelivering } from "../observability/alert-queues.ts";
import type { AlertChange } from "../observability/rules/alerts.ts";
import { hedgeDelayFor, reportOvertakenFirst } from "../call/unanswered/hedge-delay.ts";
import { applyToNewEndpoint } from "../sharing/apply-shared-state.ts";
import { missingRecord } from "../sharing/await-record.ts";
import { awaitSharedState, missingSharedState } from "../sharing/cold-start.ts";
import { lastReport, outlastReport } from "../sharing/last-report.ts";
import { returnLease } from "../sharing/monitor-lease.ts";
import { isolateEverywhere, releaseHere } from "../sharing/operator-isolation.ts";
import { withServerNames } from "../sharing/server-identity.ts";
import { createSharedState } from "../sharing/shared-state.ts";
import { sharingStats } from "../sharing/sharing-stats.ts";
import type { SharingOperation, SharingScope } from "../sharing/state.ts";
import { startSharing, syncHooks, syncIfDue, syncWithCall } from "../sharing/sync-schedule.ts";
import { sync } from "../sharing/sync.ts";
import { watchRecoveries } from "../failover/automatic-promotion.ts";
import { watchFailover } from "../failover/detect-primary-failure.ts";
import { failbackEndpoints, watchFailback } from "../failover/failback.ts";
import { startReconciling } from "../failover/reconcile-cluster.ts";
import { readIn } from "../sessions/lazy-result.ts";
import { refuseSettings } from "../sessions/refuse-settings.ts";
import { inSession } from "../sessions/session-context.ts";
import {
  awaitPosition,
  isToAsk,
  missingBookmarkCheck,
  skipStaleReplica,
} from "../sessions/wait-for-position.ts";
import { runBatch } from "../transactions/batch.ts";
import { runTransaction } from "../transactions/retry-transaction.ts";
import { runBatchOnce } from "../exactly-once/idempotent-batch.ts";
import { runFunctionOnce } from "../exactly-once/idempotent-function.ts";
import { writeOnce } from "../exactly-once/idempotent-write.ts";
import { tokenTexts } from "../exactly-once/rules/table.ts";
import type { ListeningScope } from "../listening/state.ts";
import { withFiringAlerts } from "../client/alerts/firing.ts";
import { checkAlertsIfDue, mayNeedRequest, startAlerting } from "../client/alerts/alerting.ts";
import { readAlerts } from "../options/alerts.ts";
import { listenOn } from "../options/listen.ts";
import { readRequired, readSettings } from "../options/session-settings.ts";
import { readSharing } from "../options/sharing.ts";
import { readTokens } from "../options/tokens.ts";
import { stream } from "../streaming/stream.ts";
import { Bookmarks } from "../dispatch/bookmarks.ts";
import type {
  Alerts,
  Capabilities,
  ExactlyOnce,
  Failover,
  HedgedReads,
  Listening,
  ReadYourWrites,
  SettingsOfSessions,
  Sharing,
  Streaming,
  Transactions,
} from "../dispatch/capabilities.ts";
import { changePrimary } from "../dispatch/manual-failover.ts";
import { reserveFor, reserveOne } from "../dispatch/reserving.ts";
import { Tokens } from "../dispatch/tokens.ts";
import { ReservedConnection } from "../reserved.ts";
import { runWithCookies } from "../dispatch/cookie-session.ts";
import { createAlertingState } from "../client/alerts/state.ts";

export const transactions: Transactions<ReservedConnection> = {
  name: "transactions",
  runTransaction,
  runBatch,
  reserveOne,
  reserveFor,
  ReservedConnection,
};

export const streaming: Streaming = { name: "streaming", stream };

export const readYourWrites: ReadYourWrites = {
  name: "readYourWrites",
  Bookmarks,
  runWithCookies,
  readIn,
  callHooks: () => ({
    checkBookmark: missingBookmarkCheck,
    beforeStatement: awaitPosition,
    checksFirst: isToAsk,
    skipsStaleReplica: skipStaleReplica,
  }),
};

export const sessionSettings: SettingsOfSessions = {
  name: "sessionSettings",
  readOptions: readSettings,
  readRequired,
  readIn,
  callHooks: () => ({ refuseSettings }),
};

export const exactlyOnce: ExactlyOnce = {
  name: "exactlyOnce",
  readOptions: readTokens,
  writeOnce,
  runFunctionOnce,
  runBatchOnce,
  Tokens,
  state: ({ dialect, settings }) => ({
    tokenTexts: lazy(() => tokenTexts(dialect, settings.tokens.table)),
  }),
};

export const hedgedReads: HedgedReads = {
  name: "hedgedReads",
  callHooks: () => ({ hedging: { delayMs: hedgeDelayFor, overtaken: reportOvertakenFirst } }),
};

export const alerts: Alerts = {
  name: "alerts",
  readOptions: readAlerts,
  state: (client) => ({
    alerting: createAlertingState(
      client.settings.alerts.deliver.map((sink) => {
        const deliver = inSession(client, sink);
        const inContext = mayNeedRequest(sink) ? outsideRender : inBackground;
        return new AlertDelivery<AlertChange>(
          (alert, signal) => inContext(client.runtime, () => deliver(alert, signal)),
          client.runtime.clock,
        );
      }),
    ),
  }),
  start: startAlerting,
  stats: (client, _now, stats) => withFiringAlerts(client, stats),
  afterProbes: ({ client }) => checkAlertsIfDue(client),
  dueAt: ({ alerting, runtime, settings }) =>
    settings.alerts.rules.length > 0 && !runtime.background ? alerting.dueAt : Infinity,
  closing: ({ alerting }) => alerting.timer?.cancel(),
  unfinished: (client) => isDelivering(client.alerting) ? allDelivered(client) : undefined,
  cut: ({ requestWatchdog, alerting }) => {
    // The deliveries of another request are not cancelled.
    if (requestWatchdog !== undefined) return;
    for (const one of [alerting.claims, ...alerting.deliveries]) one?.cut();
  },
};

export const failover: Failover = {
  name: "failover",
  changePrimary,
  failbackEndpoints,
  start(client) {
    watchRecoveries(client);
    if (!client.runtime.persistentIO) return {};
    const { recovery } = client.settings;
    const isAutomatic = recovery.failover === "automatic";
    const hooks = isAutomatic ? watchFailover(client) : {};
    if (isAutomatic) startReconciling(client);
    if (recovery.failback === "automatic") watchFailback(client);
    return hooks;
  },
};

/** Other processes may have probed already, and want to know what this one found: a sync before and after the probes. */
export const sharing: Sharing = {
  name: "sharing",
  readOptions: readSharing,
  isolateEverywhere,
  releaseHere,
  state(client) {
    const { store } = client.settings.sharing;
    return {
      sharedState: store ? createSharedState(withServerNames(client, store), sync) : undefined,
    };
  },
  callHooks: ({ sharedState }) =>
    sharedState === undefined ? {} : {
      begin: missingSharedState,
      checkRecord: missingRecord,
      ended(scope: SharingScope, { now, endpoint }: SharingOperation) {
        syncWithCall(scope, now, endpoint);
        outlastReport(scope, sharedState);
      },
    },
  start(client) {
    if (client.sharedState === undefined) return {};
    startSharing(client, client.sharedState);
    return { awaitSharedState, ...syncHooks(client, client.sharedState) };
  },
  startForEndpoint: applyToNewEndpoint,
  beforeProbes: syncIfDue,
  afterProbes: syncIfDue,
  dueAt: ({ sharedState, runtime }) =>
    sharedState === undefined || runtime.coordinates === true ? Infinity : sharedState.dueAt,
  stats: ({ sharedState }, now) => ({
    sharing: sharedState ? sharingStats(sharedState, now) : undefined,
  }),
  closing(client) {
    client.sharedState?.timer?.cancel();
    return returnLease(client);
  },
  unfinished: lastReport,
};

export const listening: Listening = {
  name: "listening",
  listenOn,
  closing: ({ scope }: { readonly scope: ListeningScope }) => scope.subscriptions?.close(),
};

/** Everything, in the order in which it takes part. */
export const ALL: Required<Capabilities<ReservedConnection>> = {
  transactions,
  streaming,
  readYourWrites,
  sessionSettings,
  exactlyOnce,
  hedgedReads,
  failover,
  sharing,
  alerts,
  listening,
};
