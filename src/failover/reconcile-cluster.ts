/**
 * Reconciliation: keeps the cluster in a state from which a failover loses no commit, and stores what the primary reports of
 * itself while it is alive.
 *
 * Every `probe.intervalMs` it points stray replicas at the primary, and adds those that stream again to
 * `synchronous_standby_names`. It removes no name, because that could lose a commit.
 *
 * @module
 */

import { messageOf } from "../model/failure.ts";
import { whyQuorumImpossible } from "./rules/missing-standbys.ts";
import { nextReconciliationStep } from "./rules/reconcile-cluster.ts";
import { describeStep } from "./describe-step.ts";
import { actsForAll, whyNeverPromoted } from "./failover-preconditions.ts";
import { requestProbeBy } from "../health/probes/monitor.ts";
import { backoffMs } from "../time/backoff.ts";
import { generationOf } from "../model/topology.ts";
import { isReplicated, ServerSessions } from "./server-sessions.ts";
import { searchPrimary } from "./waiting/find-primary.ts";
import { wait } from "../async/wait.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { AUTOMATIC_TIMEOUT_MS, reportOnce } from "./run-failover.ts";
import { USUAL_INTERVAL_MS } from "../health/rules/probe-schedule.ts";

/** Between two rounds of queries. */
const POLL_MS = 20;
/** The time of one reconciliation. The next one does the rest. */
const LIMIT_MS = 3_000;
/** After a failover, reconciliation waits for one to two times this, so that it does not delay the waiting calls (our choice). */
const SETTLED_MS = 500;

/** Reconciles the cluster after health checks of the primary, but no more often than those. */
export function startReconciling(client: FailoverClient): void {
  client.bus.on("probe", ({ endpoint: id, ok, failed }) => {
    const endpoint = client.endpoints.get(id);
    // A primary that refuses writes may be left over from an unfinished switchover.
    const answers = ok || failed === "transaction";
    if (!answers || endpoint?.member.role !== "primary") return;
    const now = client.runtime.clock.now();
    const isDue = now - client.failoverMemory.reconciledAt >= client.settings.probe.intervalMs / 2;
    // Every process that may have to fail over needs the primary's own report.
    if (!isSettled(client, id) || (isDue && actsForAll(client))) void reconcile(client);
  });
  client.bus.on("role", ({ endpoint: id, to }) => {
    if (to === "primary") void queryNewPrimary(client, id);
  });
}

/** Queries a primary that another system promoted: without its list of standbys this process could not fail over from it. */
async function queryNewPrimary(client: FailoverClient, id: string): Promise<void> {
  const isFirst = !client.failoverMemory.lastPrimary;
  const pauseMs = isFirst ? 0 : SETTLED_MS * (1 + client.runtime.random());
  const how = await wait(client, undefined, pauseMs);
  if (how !== "closed" && !isSettled(client, id)) await reconcile(client);
}

/** Whether the primary has reported itself, and `recovery.synchronous` is in force and recorded on a replica. */
function isSettled({ failoverMemory: { lastPrimary } }: FailoverClient, id: string): boolean {
  return lastPrimary?.id === id && lastPrimary.isRecorded === true;
}

/** Asks for an early health check, and with it the next reconciliation: until then commits are not protected. */
function retrySoon(client: FailoverClient, endpoint: HealthEndpoint): void {
  const { failoverMemory, runtime: { clock, random } } = client;
  failoverMemory.failedAttempts++;
  const failures = failoverMemory.failedAttempts;
  const pauses = { firstMs: SETTLED_MS, maxMs: USUAL_INTERVAL_MS };
  const dueAt = clock.now() + backoffMs(failures, random(), pauses);
  requestProbeBy(client, endpoint, dueAt);
  // The first attempt may only have met the lock of another process.
  if (failures === 1 || failoverMemory.lastReportedReason !== undefined) return;
  reportOnce(
    client,
    endpoint.id,
    "no automatic failover until recovery.synchronous covers all writes",
  );
}

/** Reconciles the cluster, step by step, until it is in order. Never rejects. */
export async function reconcile(client: FailoverClient): Promise<void> {
  const { failoverMemory } = client;
  const primary = [...client.endpoints.values()].find(({ member }) =>
    member.role === "primary" && member.endpoint.access === "readWrite"
  );
  if (!primary || failoverMemory.isReconciling || client.closed) return;
  if (client.runningFailover) return;
  if (!isReplicated(client, primary)) {
    return reportOnce(client, primary.id, whyNeverPromoted(client));
  }
  failoverMemory.isReconciling = true;
  failoverMemory.reconciledAt = client.runtime.clock.now();
  const sessions = new ServerSessions(client, primary);
  try {
    if (await putInOrder(sessions)) await searchPrimary(client.scope);
  } catch (error) {
    reportUnable(sessions, primary, error);
  } finally {
    sessions.close();
    failoverMemory.isReconciling = false;
  }
  const { synchronous, failover } = client.settings.recovery;
  if (isSettled(client, primary.id)) failoverMemory.failedAttempts = 0;
  else if (synchronous > 0 && failover === "automatic") retrySoon(client, primary);
}

/** Takes the steps. Resolves to whether there may be another primary now. Rejects with a server's `Failure`. */
async function putInOrder(sessions: ServerSessions): Promise<boolean> {
  const { client, from: primary } = sessions;
  const { clock, random } = client.runtime;
  let until = Infinity;
  const epoch = primary.member.generation ?? generationOf(client.topology);
  while (clock.now() < until && !client.closed && !client.runningFailover) {
    await sessions.queryAll();
    // Slow logins do not count.
    until = Math.min(until, clock.now() + LIMIT_MS);
    sessions.remember(primary.id);
    const refusal = sessions.all.find(({ failure }) => failure?.origin === "server");
    if (refusal) reportUnable(sessions, refusal.endpoint, refusal.failure);
    const state = sessions.state(epoch);
    const step = nextReconciliationStep(state);
    // Reports in time that a failover could never succeed.
    if (step.do === "done") reportOnce(client, primary.id, whyQuorumImpossible(state));
    if (step.do === "done" || step.do === "refuse" || step.do === "yield") return false;
    // A change may have no effect, as on a setting from the server's command line.
    const isRepeated = sessions.steps.at(-1) === describeStep(step);
    if (step.do === "await" || isRepeated) await wait(client, undefined, POLL_MS * (1 + random()));
    if (step.do === "await") continue;
    if (step.do !== "lock") sessions.report(step);
    // A provider takes as long for a promotion as in a failover.
    await sessions.act(step, epoch, clock.now() + AUTOMATIC_TIMEOUT_MS);
    if (step.do === "promote") return true;
  }
  return false;
}

/** Reports a server that could not take part in a failover, while there is still time to mend that. */
function reportUnable({ client, from }: ServerSessions, { id }: HealthEndpoint, error: unknown) {
  const because = `endpoint "${id}" could not take part in a failover: ${messageOf(error)}`;
  reportOnce(client, from.id, because);
}
