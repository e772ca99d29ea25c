/**
 * A change of primary by a person. If the old primary is alive this is a switchover, which loses and fails no write. If it is
 * dead, this is a failover to the chosen replica.
 *
 * @module
 */

import { FailoverError } from "../errors.ts";
import { nextFailoverStep } from "./rules/plan.ts";
import { nextSwitchoverStep } from "./rules/switchover.ts";
import type { FailoverReport } from "./failover-report.ts";
import { isReplicated, ServerSessions } from "./server-sessions.ts";
import { reconcile } from "./reconcile-cluster.ts";
import { wakeReplicas } from "./repoint-replicas.ts";
import type { FailoverClient, FailoverEndpoint, FailoverScope } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { clusterPlan } from "./cluster-plan.ts";
import { callHook } from "./hooks.ts";
import { promotionPlan } from "./promotion-plan.ts";
import { emitFailover, FAILOVER_TIMEOUT_MS, runFailover } from "./run-failover.ts";

/** A restart takes a second or two; a shutdown waits for a checkpoint first. */
const DEMOTE_TIMEOUT_MS = 60_000;

/** Makes `to` the primary. `areBoth`: the two already run as primaries. Rejects with a `FailoverError`. */
export async function changePrimary(
  scope: FailoverScope,
  from: FailoverEndpoint,
  to: FailoverEndpoint,
  timeoutMs: number = FAILOVER_TIMEOUT_MS,
  areBoth = false,
): Promise<FailoverReport> {
  const { client } = scope;
  const terms = { startedAt: client.runtime.clock.now(), timeoutMs };
  const switchRoles = (): Promise<FailoverReport> =>
    runFailover(client, promotionPlan(scope, from, to, terms, false));
  const isNewer = (to.member.generation ?? 0) > (from.member.generation ?? 0);
  if (areBoth && (to.member.role === "primary" || (client.topology.disputed && !isNewer))) {
    return await switchRoles();
  }
  if (!isReplicated(client, from) || !isReplicated(client, to) || !to.member.endpoint.promotable) {
    return await runFailover(client, promotionPlan(scope, from, to, terms));
  }
  const sessions = new ServerSessions(client, from, to);
  try {
    await sessions.queryAll();
    // The choice needs no rights, only repointing the replicas does.
    if (areBoth && isNewer && sessions.of(to.id)?.failure !== undefined) return await switchRoles();
    refuseIfUnable(sessions, to);
    // The person confirms a server that is a primary already, even if no replica follows it.
    const isPromoted = sessions.of(to.id)?.view?.role === "primary";
    if (isPromoted) client.failoverMemory.confirmedPrimary = to.id;
    const lives = sessions.of(from.id)?.view?.role === "primary";
    const decide = lives && !isPromoted ? nextSwitchoverStep : nextFailoverStep;
    const plan = clusterPlan(sessions, decide, { ...terms, isPlanned: lives });
    const report = await runFailover(client, plan);
    await wakeReplicas(sessions);
    if (lives) await demote(client, from, to, report.generation ?? 0);
    return report;
  } catch (error) {
    const because = error instanceof Error ? error.message : String(error);
    emitFailover(client, from.id, to.id, { phase: "failed", promoted: false, because });
    throw error;
  } finally {
    // The change may have ended halfway: reconciliation ends read-only mode and fencing.
    scope.keep(reconcile(client));
    sessions.close();
  }
}

/** Throws at once if the chosen server cannot take part, for example without the needed rights. */
function refuseIfUnable(sessions: ServerSessions, to: HealthEndpoint): void {
  const failure = sessions.of(to.id)?.failure;
  if (failure === undefined || failure.origin === "network") return;
  throw new FailoverError(
    `Endpoint "${to.id}" cannot take part in a failover: ${failure.message}. Roles are unchanged`,
    { endpoint: to.id },
  );
}

/** Calls the demote hook, or reports what a person has to do. Never rejects, as the switchover itself succeeded. */
async function demote(
  client: FailoverClient,
  from: HealthEndpoint,
  to: HealthEndpoint,
  epoch: number,
): Promise<void> {
  const hook = client.settings.recovery.demote;
  let because =
    `endpoint "${from.id}" is a primary of an older timeline now and takes no writes: ` +
    `stop it, pg_rewind it (its last checkpoint is its own), start it as a replica of "${to.id}"`;
  if (hook !== undefined) {
    try {
      await callHook(
        { clock: client.runtime.clock, limitMs: DEMOTE_TIMEOUT_MS, cancels: client.cancels },
        () => new Error(`it took more than ${DEMOTE_TIMEOUT_MS} ms`),
        (signal) => hook(from.id, { to: to.id, epoch, signal }),
      );
      return;
    } catch (error) {
      const said = error instanceof Error ? error.message : String(error);
      because = `the demote hook failed (${said}); ${because}`;
    }
  }
  emitFailover(client, from.id, to.id, { phase: "step", step: "demote", promoted: true, because });
}
