/**
 * Health checks on request. A new or idle client knows nothing recent about its endpoints, and
 * would report them as healthy. Only `holdfast/hono` uses it.
 *
 * @module
 */

import type { Holdfast } from "./holdfast.ts";
import { wait } from "./async/wait.ts";
import { query } from "./call/query.ts";
import { isWaking } from "./pool/reached.ts";
import { awaitContest } from "./failover/waiting/find-primary.ts";
import { noteOperatorCheck, runDueProbes } from "./health/probes/monitor.ts";
import { hostsOf } from "./health/hosts.ts";
import { FAST_INTERVAL_MS } from "./health/rules/probe-schedule.ts";
import { isBarred } from "./model/role-event.ts";
import { blockingError } from "./health/unavailable-reason.ts";
import { hasStopped, STOPPED_AFTER_MS } from "./health/rules/replication-lag.ts";
import { reportLagNews } from "./sharing/shared-lag.ts";
import { hasRecordedAnswer } from "./sharing/shared-state.ts";
import { startBackgroundTasks } from "./client/background-tasks.ts";
import type { ClientState, EndpointState, IoScope } from "./client/client-state.ts";
import { confirmReturn, isReturnUnconfirmed } from "./client/confirm-return.ts";
import { inCallerScope } from "./client/open-scope.ts";
import { requestCheck, requestLag, requestVitals } from "./health/probes/requests.ts";
import { answeredCallAt } from "./topology/last-answer.ts";

/** Readiness rests on a result of at most this age: the shortest period of a Kubernetes probe. */
const READY_MS = 1_000;
/** How long a slow check is waited for if a recent result exists: `remote()` gives its own check 500 ms. */
const PATIENCE_MS = 300;
/** A result is recent for two checks at the default interval, with their jitter. */
const RECENT_MS = 22_000;
/** How long an operator waits for the checks of a server that is back, or is acted on: a login and a few round trips to another continent. */
const RETURN_MS = 2_000;

/** What the result is for. A stream of statistics and readiness are asked all day, and add no sync to the schedule. */
export type HealthQuestion = "readiness" | "statistics" | "stream";

type Answer = (value: unknown) => void;
type Task = (scope: IoScope, answer: Answer) => Promise<void>;
/** Gets the checks, which may go on after the answer. */
export type KeepAlive = (work: Promise<unknown>) => void;

/**
 * Reads the store, and checks the endpoints whose last result is too old. Resolves to whether a primary can serve a call.
 */
export async function checkHealth(
  db: Holdfast,
  question: HealthQuestion,
  keep: KeepAlive,
): Promise<boolean> {
  const { client } = db["~current"]()["~parts"];
  const untilAnswer = (task: Task): Promise<unknown> => answerOf(client, task, keep);
  if (client.sharedState && !client.closed) {
    await untilAnswer((scope, answer) => readStore(scope, question, answer));
  }
  const all = [...client.endpoints.values()];
  const due = all.filter((one) => {
    // The answer to a read tells no lag.
    const isForLag = question !== "readiness" && lacksRecentLag(client, one);
    const age = isForLag
      ? client.runtime.clock.now() - one.roleCheck.checkedAt
      : ageMs(client, one);
    return age > maxAgeMs(client, one, question) ||
      (question !== "readiness" && isUncheckedSinceChange(client, one));
  });
  if (due.length > 0 && !client.closed) {
    await untilAnswer((scope, answer) => check(scope, due, question, answer));
  }
  const returned = all.filter((one) => isReturnUnconfirmed(client, one));
  if (returned.length > 0 && question !== "readiness" && !client.closed) {
    await untilAnswer(async (scope, answer) => {
      const checks = Promise.all(returned.map((one) => confirmReturn(scope, one)));
      answer(await wait(scope, undefined, RETURN_MS, checks));
      await checks;
    });
  }
  return !client.closed && all.some(canServeWrites);
}

/**
 * Checks these endpoints however recent their results are, before an operator acts on them. One that fails is checked
 * until it answers or counts as down.
 */
export async function checkNow(
  db: Holdfast,
  ids: readonly string[],
  keep: KeepAlive,
): Promise<void> {
  const { client } = db["~current"]()["~parts"];
  if (client.closed) return;
  await answerOf(client, async (scope, answer) => {
    await client.hooks.refreshSharedState?.(scope, true);
    const hosts = ids.flatMap((id) => hostsOf(client, id));
    const checks = Promise.all(hosts.map((one) => checkUntilSure(scope, one)));
    answer(await wait(scope, undefined, RETURN_MS, checks));
    await checks;
  }, keep);
}

async function checkUntilSure(scope: IoScope, endpoint: EndpointState): Promise<void> {
  for (let left = scope.client.settings.probe.fall; left > 0; left--) {
    const { alive } = await requestVitals(scope, endpoint);
    if (alive || endpoint.health.state === "down") return;
    if (await wait(scope, undefined, FAST_INTERVAL_MS) === "closed") return;
  }
}

/** Waits until the task answers, which may be before its end. */
function answerOf(client: ClientState, task: Task, keep: KeepAlive): Promise<unknown> {
  return new Promise((resolve, reject) => {
    startBackgroundTasks(client);
    keep(inCallerScope(client, (scope) => task(scope, resolve)).catch(reject));
  });
}

/**
 * Whether this client's last check is from before the primary changed, or the server was released. The store does not say
 * what a server does after a failover, and knows nothing against one that died while it was isolated.
 */
function isUncheckedSinceChange(
  { sharedState, endpoints, topology: { decision } }: ClientState,
  { connector, member, roleCheck, shared: { changes: [last], downSince } }: EndpointState,
): boolean {
  if (connector.scalesToZero === true || member.draining || downSince !== undefined) return false;
  const takenAt = sharedState?.cached?.takenAt ?? NaN;
  const isAfterRelease = last?.change === "released" && roleCheck.checkedAt < takenAt - last.agoMs;
  // A primary that the store's clients have only found may be new to this one.
  const isNewPrimary = decision?.reason !== "found" ||
    endpoints.get(decision.id)?.member.said?.report.role !== "primary";
  const isAfterFailover = isNewPrimary && roleCheck.checkedAt < (decision?.at ?? -Infinity);
  return isAfterRelease || isAfterFailover;
}

async function readStore(
  scope: IoScope,
  question: HealthQuestion,
  answer: Answer,
): Promise<void> {
  const { client } = scope;
  const isFirst = client.sharedState?.counts.syncs === 0;
  const reading = client.hooks.refreshSharedState?.(
    scope,
    question === "statistics",
  );
  // A slow store must not make a running process look unready.
  if (question === "readiness" && !isFirst) {
    answer(await wait(scope, undefined, PATIENCE_MS, reading));
  }
  answer(await reading);
}

async function check(
  scope: IoScope,
  due: readonly EndpointState[],
  question: HealthQuestion,
  answer: Answer,
): Promise<void> {
  const { client } = scope;
  const isRecent = (one: EndpointState): boolean =>
    ageMs(client, one) < RECENT_MS ||
    (question !== "readiness" && one.shared.downSince !== undefined);
  const isKnown = [...client.endpoints.values()].some((one) => mayBePrimary(one) && isRecent(one));
  // Until its check ends, such an endpoint would be shown as healthy.
  const unknown = due.filter((one) =>
    question !== "readiness" && !isRecent(one) && !one.shared.suspicion &&
    one.circuit.phase === "closed"
  );
  let resolve: (contest: unknown) => void;
  const found = new Promise((settle) => resolve = settle);
  const probing = Promise.all(due.map(async (one) => {
    noteOperatorCheck(client, one);
    const needsLag = question !== "readiness" && lacksRecentLag(client, one);
    await (needsLag ? requestLag(scope, one) : requestVitals(scope, one));
    // No call and no other process would confirm the failure.
    const isUnconfirmed = one.circuit.phase === "isolated" && one.health.state === "suspect";
    if (isUnconfirmed && question !== "readiness") await checkUntilSure(scope, one);
    if (!isKnown && mayBePrimary(one) && isWaking(one)) {
      // A call, so that it waits by the same options and in the same queue as the others.
      await query(scope, { text: "select 1", params: [], onPrimary: true }).then(
        () => requestCheck(scope, one),
        () => {},
      );
    }
    if (canServeWrites(one)) resolve(awaitContest(scope));
  }));
  const checks = Promise.all([probing.then(() => awaitContest(scope)), runDueProbes(scope)]);
  await Promise.all(unknown.map((one) => requestCheck(scope, one)));
  if (!isKnown) await Promise.race([found, checks]);
  answer(await wait(scope, undefined, PATIENCE_MS, checks));
  await checks;
  await reportLagNews(scope);
}

/** Without a coordinator, an operator's question may be all that shows a replica's stop, or its end. */
function lacksRecentLag(
  { sharedState, runtime }: ClientState,
  { member, lagAt }: EndpointState,
): boolean {
  if (!sharedState?.cached || member.role === "primary") return false;
  return hasStopped(member.load) || runtime.clock.now() - lagAt >= STOPPED_AFTER_MS;
}

function ageMs({ runtime }: ClientState, endpoint: EndpointState): number {
  return runtime.clock.now() - Math.max(answeredCallAt(endpoint), endpoint.roleCheck.checkedAt);
}

function maxAgeMs(client: ClientState, endpoint: EndpointState, question: HealthQuestion): number {
  const { connector, lastError, member } = endpoint;
  const isForReadiness = question === "readiness";
  // Declared roles may be wrong, and calls do not always show that.
  const isUnchecked = endpoint.roleCheck.checkedAt === -Infinity;
  if (isForReadiness && isUnchecked && !isRecordedAsWell(client, endpoint)) return -1;
  // A database that scales to zero is left asleep.
  if (connector.scalesToZero === true && !(isForReadiness && lastError)) return Infinity;
  const isSought = mayBePrimary(endpoint) || ![...client.endpoints.values()].some(canServeWrites);
  if (isForReadiness && isSought) return READY_MS;
  // A new client checks once for itself: the store knows nothing of refused logins, or of the last seconds.
  // It has no findings on an isolated server either, nor the reason why one is barred.
  const isInStore = endpoint.shared.downSince !== undefined ||
    (endpoint.circuit.phase !== "isolated" && !isBarred(member.role));
  const isLeftToOthers = ageMs(client, endpoint) < Infinity && (isForReadiness || isInStore) &&
    client.hooks.sharedMonitoring?.isMonitoredElsewhere(endpoint);
  if (member.draining || isLeftToOthers) return Infinity;
  // Longer than an interval with its jitter, so that the periodic checks come first.
  return 1.2 * (client.settings.probe.intervalMs || Infinity);
}

/** Whether the store has the role of a database that scales to zero, and nothing against it. */
function isRecordedAsWell({ sharedState }: ClientState, endpoint: EndpointState): boolean {
  const { connector, id, member, circuit, shared: { downSince, suspicion } } = endpoint;
  return connector.scalesToZero === true && sharedState !== undefined &&
    hasRecordedAnswer(sharedState, id) && member.role !== "unknown" &&
    circuit.phase === "closed" && downSince === undefined && suspicion === undefined;
}

function mayBePrimary({ member: { role } }: EndpointState): boolean {
  return role === "primary" || role === "unknown";
}

function canServeWrites(endpoint: EndpointState): boolean {
  const { member, circuit, health } = endpoint;
  return member.role === "primary" && circuit.phase === "closed" && health.state !== "down" &&
    !blockingError(endpoint);
}
