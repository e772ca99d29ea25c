/**
 * A change of primary by a person. If the old primary is alive this is a switchover, which loses and fails no write. If it is
 * dead, this is a failover to the chosen replica.
 *
 * @module
 */

import { boundOf } from "../async/wait.ts";
import { messageOf } from "../model/failure.ts";
import { FailoverError } from "../errors.ts";
import { nextFailoverStep } from "./rules/plan.ts";
import { nextSwitchoverStep } from "./rules/switchover.ts";
import type { FailoverReport } from "./failover-report.ts";
import { isReplicated, ServerSessions } from "./server-sessions.ts";
import { reconcile } from "./reconcile-cluster.ts";
import { wakeReplicas } from "./repoint-replicas.ts";
import type { FailoverClient, FailoverEndpoint, FailoverScope } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { hasEvidence } from "../topology/rules/primary-contest.ts";
import { isInReadOnlyMode, runningPrimaries } from "../topology/rules/members.ts";
import { rewindAdvice } from "../topology/rules/rejoin-status.ts";
import { canBeChosen } from "../topology/rules/passed-over.ts";
import { isBarred } from "../model/role-event.ts";
import { awaitContest } from "./waiting/find-primary.ts";
import { clusterPlan } from "./cluster-plan.ts";
import { callHook } from "./hooks.ts";
import { promotionPlan } from "./promotion-plan.ts";
import {
  emitFailed,
  emitFailover,
  FAILOVER_TIMEOUT_MS,
  type FailoverTerms,
  runFailover,
  unreachable,
} from "./run-failover.ts";
import { requestCheck } from "../health/probes/requests.ts";

/** A restart takes a second or two; a shutdown waits for a checkpoint first. */
const DEMOTE_TIMEOUT_MS = 60_000;

export interface ChangeOptions {
  readonly timeoutMs?: number;
  /** Nobody has named the target. A coordinator passes this through `db.failover`. */
  readonly isFailback?: boolean;
}

/** `isChoice`: the new primary already ran as one, so only the store can tell other clients. */
type ChangeReport = FailoverReport & { readonly isChoice?: boolean };

/** One command. */
interface Change {
  readonly scope: FailoverScope;
  readonly from: FailoverEndpoint;
  readonly to: FailoverEndpoint;
  readonly terms: FailoverTerms;
  readonly isFailback: boolean;
}

/** Makes `to` the primary. Rejects with a `FailoverError`. */
export async function changePrimary(
  scope: FailoverScope,
  from: FailoverEndpoint,
  to: FailoverEndpoint,
  { timeoutMs = FAILOVER_TIMEOUT_MS, isFailback = false }: ChangeOptions,
): Promise<ChangeReport> {
  const { client } = scope;
  const terms = { startedAt: client.runtime.clock.now(), timeoutMs };
  const change = { scope, from, to, terms, isFailback };
  if (to.circuit.phase === "isolated") {
    refuseTarget(
      client,
      from,
      to,
      "is isolated, and would get no calls as the primary: release it first",
    );
  }
  const hasClusterPlan = canRunClusterPlan(client, from, to);
  if (isBarred(to.member.role) && await isSolePrimaryOfCluster(change)) {
    // Replicas can only be pointed at a newer timeline of their own cluster.
    const mayRepoint = hasClusterPlan && isNewer(to, from) && to.member.role !== "foreign";
    return mayRepoint ? { ...await changeCluster(change), isChoice: true } : await choose(change);
  }
  if (hasClusterPlan) return await changeCluster(change);
  // Otherwise nothing is awaited here, so that the caller's next write already waits for the new primary.
  if (to.member.role === "outdated" && to.member.said?.report.role === "replica") {
    await refuseOutdatedReplica(change);
  }
  const isChoice = arePrimaries(client, from, to) && mayChoose(change);
  return { ...await switchRoles(change, isChoice && !isNewer(to, from)), isChoice };
}

/** Such a replica cannot catch up, and its promotion would lose all writes of a primary that is running. */
async function refuseOutdatedReplica({ scope, from, to }: Change): Promise<void> {
  if ((await requestCheck(scope, from)).report?.role !== "primary") return;
  refuseTarget(
    scope.client,
    from,
    to,
    `is outdated, and lacks writes of "${from.id}": make it follow "${from.id}" first`,
  );
}

function refuseTarget(
  client: FailoverClient,
  from: HealthEndpoint,
  to: HealthEndpoint,
  because: string,
): never {
  const message = `Endpoint "${to.id}" ${because}. Roles are unchanged`;
  emitFailed(client, from.id, to.id, message);
  throw new FailoverError(message, { endpoint: to.id });
}

/** Changes the servers too, as far as the rights allow. */
async function changeCluster(change: Change): Promise<ChangeReport> {
  const { scope, scope: { client }, from, to, terms } = change;
  const sessions = new ServerSessions(client, from, to);
  let isUnable = false;
  try {
    await sessions.queryAll();
    const isPromoted = answersAsPrimary(sessions, to);
    const lives = answersAsPrimary(sessions, from);
    const failure = sessions.of(to.id)?.failure;
    isUnable = failure !== undefined && failure.origin !== "network";
    if (isUnable && await isSolePrimaryOfCluster(change)) return await choose(change);
    const isChoice = (isUnable || (lives && isPromoted)) && await probeBoth(scope, from, to) &&
      mayChoose(change);
    // The choice needs no rights, only pointing the replicas at a newer timeline does.
    if (isChoice && (isUnable || !isNewer(to, from))) return await switchRoles(change, true);
    // A server that is only slow to answer gets further rounds.
    if (failure && (isUnable || !sessions.of(to.id)?.silent)) {
      const because = isUnable
        ? `Endpoint "${to.id}" cannot take part in a failover: ${failure.message}`
        : unreachable(to.id, failure);
      throw new FailoverError(`${because}. Roles are unchanged`, { endpoint: to.id });
    }
    // The person confirms a server that is a primary already, even if no replica follows it.
    if (isPromoted) client.failoverMemory.confirmedPrimary = to.id;
    const decide = lives && !isPromoted ? nextSwitchoverStep : nextFailoverStep;
    const plan = clusterPlan(sessions, decide, { ...terms, isPlanned: lives });
    const report = await runFailover(client, plan);
    await wakeReplicas(sessions);
    if (lives) await demote(sessions, to.id, report.generation ?? 0);
    return { ...report, isChoice };
  } catch (error) {
    emitFailed(client, from.id, to.id, messageOf(error));
    throw error;
  } finally {
    // The change may have ended halfway: reconciliation ends read-only mode and fencing.
    if (!isUnable) scope.keep(reconcile(client));
    sessions.close();
  }
}

function switchRoles(
  { scope, from, to, terms }: Change,
  isRolesOnly: boolean,
): Promise<FailoverReport> {
  return runFailover(scope.client, promotionPlan(scope, from, to, { ...terms, isRolesOnly }));
}

/** Gives the role to a server that runs as a primary. */
async function choose(change: Change): Promise<FailoverReport> {
  const { from, to } = change;
  // The next reports would look like a cutover to the present primary, and undo the choice.
  if (
    to.member.role === "foreign" && !from.member.absence && isInReadOnlyMode(to.member.said?.report)
  ) {
    throw new FailoverError(
      `Endpoint "${to.id}" is read-only: turn off its default_transaction_read_only first. Roles are unchanged`,
      { endpoint: to.id },
    );
  }
  const report = await switchRoles(change, true);
  // Its next report makes the choice a decision, which the store records.
  await requestCheck(change.scope, to);
  return report;
}

function mayChoose({ scope, from, to, isFailback }: Change): boolean {
  return isNewer(to, from) || mayTakeRoleBack(scope.client, to, isFailback);
}

/** Whether `to` runs as a primary, while `from` is away or of another cluster. To choose it needs no rights. */
async function isSolePrimaryOfCluster({ scope, from, to, isFailback }: Change): Promise<boolean> {
  // It may lack writes, so it gets the role only by name.
  if (isFailback) return false;
  const asked = from.member.absence ? [to] : [from, to];
  await Promise.all(asked.map((one) => requestCheck(scope, one)));
  const isAway = from.member.absence !== undefined || from.member.said?.report.role === "replica";
  return canBeChosen(to.member) && (isAway || to.member.role === "foreign");
}

/** Whether the servers can be fenced and repointed. Otherwise `to` is at most promoted. */
export function canRunClusterPlan(
  client: FailoverClient,
  from: FailoverEndpoint,
  to: FailoverEndpoint,
): boolean {
  return isReplicated(client, from) && isReplicated(client, to) && to.member.endpoint.promotable;
}

function answersAsPrimary(sessions: ServerSessions, { id }: HealthEndpoint): boolean {
  return sessions.of(id)?.view?.role === "primary";
}

function isNewer(one: HealthEndpoint, other: HealthEndpoint): boolean {
  return (one.member.generation ?? 0) > (other.member.generation ?? 0);
}

/** Whether a running primary may be chosen although its timeline is not the newer one. */
function mayTakeRoleBack(
  { topology }: FailoverClient,
  { member }: HealthEndpoint,
  isFailback: boolean,
): boolean {
  if (member.role === "primary" || topology.disputed) return true;
  // An old primary lacks the writes since the failover: it gets the role back only by name, and if it takes writes.
  return !isFailback && hasEvidence(member) && !isInReadOnlyMode(member.said?.report);
}

/** Whether both run as primaries. They are asked, because a new isolate does not know that yet. */
export async function probeBoth(scope: FailoverScope, ...both: HealthEndpoint[]): Promise<boolean> {
  await Promise.all(both.map((one) => requestCheck(scope, one)));
  await awaitContest(scope);
  return arePrimaries(scope.client, ...both);
}

function arePrimaries({ topology }: FailoverClient, ...both: HealthEndpoint[]): boolean {
  return both.every(({ member }) => runningPrimaries(topology).includes(member));
}

/** Calls the demote hook, or reports what a person has to do. Never rejects, as the switchover itself succeeded. */
async function demote({ client, from }: ServerSessions, to: string, epoch: number): Promise<void> {
  const hook = client.settings.recovery.demote;
  let because =
    `endpoint "${from.id}" is a primary of an older timeline now and takes no writes: ` +
    `to make it a replica, stop it, ${rewindAdvice(`"${to}"`)}`;
  if (hook) {
    try {
      await callHook(
        boundOf(client, DEMOTE_TIMEOUT_MS),
        () => new Error(`it took more than ${DEMOTE_TIMEOUT_MS} ms`),
        (signal) => hook(from.id, { to, epoch, signal }),
      );
      return;
    } catch (error) {
      const message = messageOf(error);
      because = `the demote hook failed (${message}); ${because}`;
    }
  }
  emitFailover(client, from.id, to, { phase: "step", step: "demote", promoted: true, because });
}
