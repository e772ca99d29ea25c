/**
 * The switchover plan: the next step of a planned change of primary. No write is lost, and writes only wait meanwhile.
 *
 * The steps are those of a failover, with the help of the old primary: it takes no new writes, its open transactions end, and
 * the new primary has all changes before any replica is fenced. A fault before the commit point undoes all steps. If the
 * coordinator dies, `reconcile-cluster.ts` undoes or completes the rest.
 *
 * @module
 */

import { committedCandidate } from "./commit-point.ts";
import { finishFailover } from "./finish.ts";
import { promoteCandidate } from "./promote-candidate.ts";
import { lockServers } from "./locks.ts";
import { fenceReplicas, requireQuorum } from "./plan.ts";
import { type FailoverState, type FailoverStep, refuse } from "./state.ts";
import { refuseBesideStray } from "./restored-primary.ts";
import { type AnsweringServer, computeQuorum, livingPrimary, type Quorum } from "./quorum.ts";
import { FENCED } from "../../model/server-view.ts";
import { abortFailover } from "./repoint-replicas.ts";

/** The next step. `state.to` is required. `state.isWaitOver`: the time for open transactions is over. */
export function nextSwitchoverStep(state: FailoverState): FailoverStep {
  const quorum = computeQuorum(state);
  const finished = refuseBesideStray(quorum) ?? finishFailover(quorum);
  if (finished) return finished;
  const from = livingPrimary(quorum);
  if (!from) {
    return refuse(`${state.from} does not answer as the primary: that is a failover`);
  }
  const locks = lockServers([from, ...quorum.replicas]);
  if (locks) return locks;
  const decided = committedCandidate(quorum);
  if (decided) {
    return fenceReplicas(quorum, decided) ?? promoteCandidate(quorum, decided);
  }
  const heir = quorum.replicas.find(({ id }) => id === state.to);
  if (!heir) {
    return abortFailover(quorum, from, `${state.to} does not answer as a replica`);
  }
  const obstacle = whatForbids(quorum, from, heir);
  if (obstacle !== undefined) return abortFailover(quorum, from, obstacle);
  return quiesce(quorum, from, heir) ?? fenceReplicas(quorum, heir) ??
    promoteCandidate(quorum, heir);
}

function whatForbids(
  quorum: Quorum,
  from: AnsweringServer,
  heir: AnsweringServer,
): string | undefined {
  const { isWaitOver } = quorum.state;
  const refusal = requireQuorum(quorum);
  if (refusal?.do === "refuse") return refusal.because;
  if (!heir.isPromotable) return `${heir.id} may not become the primary`;
  if (heir.view.timeline !== from.view.timeline) return `${heir.id} is on another timeline`;
  if (!from.view.refusesWrites && heir.view.upstream !== FENCED && !heir.view.receiving) {
    return `${heir.id} receives no changes`;
  }
  return isWaitOver && (isWriting(quorum, from) || lacks(heir, from))
    ? `${from.id} still has transactions that write, or ${heir.id} has not received all of them`
    : undefined;
}

/** Waits for the last writes; `undefined`: there are none any more, and the new primary has them all. */
function quiesce(
  quorum: Quorum,
  from: AnsweringServer,
  heir: AnsweringServer,
): FailoverStep | undefined {
  if (!from.view.refusesWrites) {
    return { do: "refuseWrites", id: from.id, refuses: true };
  }
  if (isWriting(quorum, from)) return { do: "await", what: `the transactions of ${from.id} end` };
  if (!lacks(heir, from)) return undefined;
  // An unfinished attempt of another process fenced it too early.
  if (heir.view.upstream === FENCED) return { do: "follow", id: heir.id, to: from.followAt };
  return { do: "await", what: `${heir.id} has what ${from.id} has` };
}

/** Whether transactions still write. A server that cannot report that gets all the time there is. */
function isWriting({ state }: Quorum, { view }: AnsweringServer): boolean {
  return view.writers === undefined ? !state.isWaitOver : view.writers > 0;
}

function lacks(heir: AnsweringServer, from: AnsweringServer): boolean {
  return heir.view.position < from.view.position;
}
