/**
 * Reconciliation: keeps the cluster in a state from which a failover loses no commit, and stores what the primary reports of
 * itself while it is alive.
 *
 * Every `probe.intervalMs` it points stray replicas at the primary, and adds those that stream again to
 * `synchronous_standby_names`. It removes no name, because that could lose a commit.
 *
 * @module
 */

import { whyQuorumImpossible } from "./rules/missing-standbys.ts";
import { nextReconciliationStep } from "./rules/reconcile-cluster.ts";
import { generationOf } from "../model/topology.ts";
import { isProber } from "../sharing/monitor-lease.ts";
import { isReplicated, ServerSessions } from "./server-sessions.ts";
import { searchPrimary } from "./waiting/find-primary.ts";
import { wait } from "../async/wait.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { AUTOMATIC_TIMEOUT_MS, reportOnce } from "./run-failover.ts";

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
    const isDue = client.failoverMemory.lastPrimary?.id !== id ||
      now - client.failoverMemory.reconciledAt >= client.settings.probe.intervalMs / 2;
    if (isDue && mayReconcile(client, endpoint)) void reconcile(client);
  });
  client.bus.on("role", ({ endpoint: id, to }) => {
    if (to === "primary") void queryNewPrimary(client, id);
  });
}

/** Queries a primary that another system promoted: without its list of standbys this process could not fail over from it. */
async function queryNewPrimary(client: FailoverClient, id: string): Promise<void> {
  const how = await wait(client, undefined, SETTLED_MS * (1 + client.runtime.random()));
  if (how !== "closed" && client.failoverMemory.lastPrimary?.id !== id) await reconcile(client);
}

/** Whether this process reconciles the cluster. */
function mayReconcile(client: FailoverClient, primary: HealthEndpoint): boolean {
  return client.sharedState === undefined || isProber(client, client.sharedState) ||
    // Every process that may have to fail over needs the primary's own report.
    client.failoverMemory.lastPrimary?.id !== primary.id;
}

/** Reconciles the cluster, step by step, until it is in order. Never rejects. */
export async function reconcile(client: FailoverClient): Promise<void> {
  const { failoverMemory } = client;
  const primary = primaryOf(client);
  if (primary === undefined || failoverMemory.isReconciling || client.closed) return;
  if (client.runningFailover !== undefined || !isReplicated(client, primary)) return;
  failoverMemory.isReconciling = true;
  failoverMemory.reconciledAt = client.runtime.clock.now();
  const sessions = new ServerSessions(client, primary);
  try {
    if (await putInOrder(sessions)) await searchPrimary(client.scope);
  } catch (error) {
    reportUnable(client, primary, error instanceof Error ? error.message : String(error));
  } finally {
    sessions.close();
    failoverMemory.isReconciling = false;
  }
}

/** Takes the steps. Resolves to whether there may be another primary now. Rejects with a server's `Failure`. */
async function putInOrder(sessions: ServerSessions): Promise<boolean> {
  const { client, from: primary } = sessions;
  const { clock, random } = client.runtime;
  const until = clock.now() + LIMIT_MS;
  const epoch = primary.member.generation ?? generationOf(client.topology);
  while (clock.now() < until && !client.closed && client.runningFailover === undefined) {
    await sessions.queryAll();
    remember(sessions);
    const state = sessions.state(epoch);
    const step = nextReconciliationStep(state);
    // Reports in time that a failover could never succeed.
    const because = step.do === "done" ? whyQuorumImpossible(state) : undefined;
    if (because !== undefined) reportOnce(client, primary.id, because);
    if (step.do === "done" || step.do === "refuse" || step.do === "yield") return false;
    if (step.do === "await") {
      await wait(client, undefined, POLL_MS * (1 + random()));
      continue;
    }
    if (step.do !== "lock") sessions.report(step);
    // A provider takes as long for a promotion as in a failover.
    await sessions.act(step, epoch, clock.now() + AUTOMATIC_TIMEOUT_MS);
    if (step.do === "promote") return true;
  }
  return false;
}

/** Stores what a dead primary could no longer report. */
function remember(sessions: ServerSessions): void {
  const { client, from: primary } = sessions;
  const { failoverMemory } = client;
  for (const { endpoint, name } of sessions.all) {
    if (name !== undefined) failoverMemory.standbyNames.set(endpoint.id, name);
  }
  const post = sessions.of(primary.id);
  if (post?.view?.role === "primary") {
    const { system, synchronous, synchronousNames } = post.view;
    failoverMemory.lastPrimary = { id: primary.id, system, synchronous, synchronousNames };
  }
  const refusal = sessions.all.find(({ failure }) => failure?.origin === "server");
  if (refusal?.failure !== undefined) {
    reportUnable(client, refusal.endpoint, refusal.failure.message);
  }
}

/** Reports a server that could not take part in a failover, while there is still time to mend that. */
function reportUnable(client: FailoverClient, { id }: HealthEndpoint, message: string): void {
  const because = `endpoint "${id}" could not take part in a failover: ${message}`;
  reportOnce(client, primaryOf(client)?.id ?? id, because);
}

function primaryOf(client: FailoverClient): HealthEndpoint | undefined {
  return [...client.endpoints.values()].find(({ member }) =>
    member.role === "primary" && member.endpoint.access === "readWrite"
  );
}
