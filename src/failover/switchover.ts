/**
 * A change of primary by a person. If the old primary is alive this is a switchover, which loses and fails no write. If it is
 * dead, this is a failover to the chosen replica.
 *
 * @module
 */

import { FailoverError } from "../errors.ts";
import { nextFailoverStep } from "./rules/plan.ts";
import { nextSwitchoverStep } from "./rules/switchover.ts";
import { executeFailover, type FailoverResult } from "./execute-failover.ts";
import type { FailoverReport } from "./failover-report.ts";
import { runExclusively } from "./run-exclusively.ts";
import { ServerSessions } from "./server-sessions.ts";
import {
  emitFailoverDone,
  emitFailoverFailed,
  emitFailoverStarted,
  emitManualStep,
} from "./failover-events.ts";
import { withTimeout } from "../async/wait.ts";
import { reconcile } from "./reconcile-cluster.ts";
import { wakeReplicas } from "./repoint-replicas.ts";
import type { FailoverClient, FailoverScope } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** A restart takes a second or two; a shutdown waits for a checkpoint first. */
const DEMOTE_TIMEOUT_MS = 60_000;

/** Makes `to` the primary. Rejects with a `FailoverError`. */
export async function changePrimary(
  scope: FailoverScope,
  from: HealthEndpoint,
  to: HealthEndpoint,
  timeoutMs: number,
): Promise<FailoverReport> {
  const { client } = scope;
  const { clock } = client.runtime;
  const startedAt = clock.now();
  const sessions = new ServerSessions(client);
  try {
    await sessions.queryAll();
    refuseIfUnable(sessions, to);
    // The person confirms a server that is a primary already, even if no replica follows it.
    const isPromoted = sessions.of(to.id)?.view?.role === "primary";
    if (isPromoted) client.failoverMemory.confirmedPrimary = to.id;
    const lives = sessions.of(from.id)?.view?.role === "primary";
    const report = await runExclusively(
      client,
      from,
      { timeoutMs, isPlanned: lives },
      async (onPrimary) => {
        const pausedAt = clock.now();
        emitFailoverStarted(client, from.id, to.id);
        const result = await executeFailover(client, sessions, {
          from,
          to,
          deadlineAt: startedAt + timeoutMs,
          decide: lives && !isPromoted ? nextSwitchoverStep : nextFailoverStep,
          patienceMs: lives ? timeoutMs / 2 : undefined,
          onPrimary,
        });
        if (result.to !== to) {
          throw new FailoverError(`Endpoint "${result.to.id}" became the primary meanwhile`, {
            endpoint: to.id,
          });
        }
        emitFailoverDone(client, from.id, result, sessions);
        return reportOf(client, from, result, { startedAt, pausedAt });
      },
    );
    await wakeReplicas(client, sessions, from);
    if (lives) await demote(client, from, to, report.generation ?? 0);
    scope.keep(reconcile(client));
    return report;
  } catch (error) {
    const because = error instanceof Error ? error.message : String(error);
    emitFailoverFailed(client, from.id, to.id, because);
    // The change may have ended halfway: reconciliation ends read-only mode and fencing.
    scope.keep(reconcile(client));
    throw error;
  } finally {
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

function reportOf(
  client: FailoverClient,
  from: HealthEndpoint,
  { to, generation, steps, token, availableAt }: FailoverResult,
  { startedAt, pausedAt }: { readonly startedAt: number; readonly pausedAt: number },
): FailoverReport {
  const { lastPrimary } = client.failoverMemory;
  return {
    from: from.id,
    to: to.id,
    promoted: true,
    generation,
    elapsedMs: client.runtime.clock.now() - startedAt,
    pauseMs: availableAt - pausedAt,
    synchronous: Math.max(client.settings.recovery.synchronous, lastPrimary?.synchronous ?? 0),
    steps,
    ...(token === undefined ? {} : { token }),
  };
}

/** Calls the demote hook, or reports what a person has to do. Never rejects, as the switchover itself succeeded. */
async function demote(
  client: FailoverClient,
  from: HealthEndpoint,
  to: HealthEndpoint,
  epoch: number,
): Promise<void> {
  const hook = client.settings.recovery.demote;
  const advice =
    `endpoint "${from.id}" is a primary of an older timeline now and takes no writes: ` +
    `stop it, pg_rewind it (its last checkpoint is its own), start it as a replica of "${to.id}"`;
  if (hook === undefined) return emitManualStep(client, from.id, to.id, advice);
  const controller = new AbortController();
  const bound = {
    clock: client.runtime.clock,
    limitMs: DEMOTE_TIMEOUT_MS,
    cancels: client.cancels,
  };
  try {
    const work = hook(from.id, { to: to.id, epoch, signal: controller.signal });
    await withTimeout(work, bound, () => new Error(`it took more than ${DEMOTE_TIMEOUT_MS} ms`));
  } catch (error) {
    controller.abort();
    const said = error instanceof Error ? error.message : String(error);
    emitManualStep(client, from.id, to.id, `the demote hook failed (${said}); ${advice}`);
  }
}
