/**
 * The failover plan: the next step, decided from the servers' present answers alone. Any process can therefore carry a
 * failover out, stop after any step, and leave the rest to another process.
 *
 * The order of the steps keeps every acknowledged commit:
 *
 * 1. Lock enough replicas, so that only one process carries the failover out.
 * 2. Fence: cut the replicas off from the old primary. With fewer than `k` standbys (`synchronous`) the old primary
 *    acknowledges no commit any more, whether it is dead, frozen or partitioned. Only now can positions be compared.
 * 3. Choose the replica with the most changes: among enough replicas one has every acknowledged commit.
 * 4. Point the other replicas at this candidate, and make its commits wait for them, while it is still a replica. The new
 *    primary then never acknowledges a commit that it alone has.
 * 5. Promote the candidate. The others usually connect meanwhile; `promote-candidate.ts` says when they must come first.
 *
 * Once enough replicas follow the candidate there is no way back (`commit-point.ts`).
 *
 * @module
 */

import { areComparable, mostAdvanced, stoppedReceiving } from "./candidate.ts";
import { catchUp } from "./catch-up.ts";
import { requireStandby } from "./confirm.ts";
import { committedCandidate, possibleCandidate } from "./commit-point.ts";
import { finishFailover } from "./finish.ts";
import { promoteCandidate } from "./promote-candidate.ts";
import { lockServers } from "./locks.ts";
import { missingStandbys } from "./missing-standbys.ts";
import { FENCED } from "../../model/server-view.ts";
import { type FailoverState, type FailoverStep, refuse } from "./state.ts";
import { refuseBesideStray } from "./restored-primary.ts";
import {
  absentIds,
  type AnsweringServer,
  computeQuorum,
  countVoters,
  follows,
  idsOf,
  livingPrimary,
  type Quorum,
} from "./quorum.ts";
import { requireEvidence } from "./synchronous-evidence.ts";
import { abortFailover } from "./repoint-replicas.ts";

/** The next step of a failover. */
export function nextFailoverStep(state: FailoverState): FailoverStep {
  const quorum = computeQuorum(state);
  const finished = refuseBesideStray(quorum) ?? finishFailover(quorum);
  if (finished) return finished;
  const decided = committedCandidate(quorum);
  const from = livingPrimary(quorum);
  if (!decided && from) {
    return abortFailover(quorum, from, `${from.id} answers again`);
  }
  const most = mostAdvanced(quorum.replicas);
  const candidate = decided ?? most.find(({ id }) => id === state.to) ?? most[0];
  if (!candidate) return refuse("no replica answers");
  return requireQuorum(quorum, decided) ??
    (decided ? undefined : requireCandidate(quorum, candidate)) ??
    lockServers(quorum.replicas) ??
    fenceReplicas(quorum, candidate) ??
    (decided ? undefined : catchUp(quorum, candidate)) ??
    promoteCandidate(quorum, candidate);
}

/** Refuses a candidate that may lack acknowledged commits, or whose own commits could not be confirmed. */
function requireCandidate(quorum: Quorum, candidate: AnsweringServer): FailoverStep | undefined {
  const { from, synchronous } = quorum.state;
  // Where commits waited for standbys, none was acknowledged that the quorum lacks.
  if (synchronous === 0 && candidate.hadStopped) {
    return refuse(stoppedReceiving(candidate.id, from));
  }
  return requireEvidence(quorum) ?? requireStandby(quorum, candidate);
}

/** Refuses while too few servers answer; `undefined`: among those that answer, one has every acknowledged commit. */
export function requireQuorum(quorum: Quorum, decided?: AnsweringServer): FailoverStep | undefined {
  const { state, replicas, voters, needed } = quorum;
  const answering = countVoters(quorum, replicas);
  if (answering < needed) {
    const whom = absentIds(quorum).filter((id) => id !== state.from);
    return refuse(
      `${needed} of the ${voters} standbys that had to confirm commits have to answer, and ${answering} do ` +
        `(missing: ${[...whom, ...missingStandbys(quorum)].join(", ") || "none"})`,
    );
  }
  // Two promotions from one timeline would make two timelines with the same number.
  const newest = Math.max(...replicas.map(({ view }) => view.timeline ?? state.epoch));
  if (state.synchronous > 0 && newest < state.epoch) {
    return refuse(
      `no server that answers has data of timeline ${state.epoch}, the timeline of ${state.from}: bring ` +
        `${state.from} back, or another server with that timeline`,
    );
  }
  const perhaps = decided ? undefined : possibleCandidate(quorum);
  if (perhaps) {
    return refuse(
      `${perhaps.id} may already be the new primary. If it was the primary before, fail over by hand: failover(from, to)`,
    );
  }
  return areComparable(replicas) ? undefined : refuse(
    "some replicas do not report their timeline",
  );
}

/** Fences replicas; `undefined`: the candidate receives from no server, and the others only from the candidate. */
export function fenceReplicas(
  { replicas }: Quorum,
  candidate: AnsweringServer,
): FailoverStep | undefined {
  const loose = replicas.filter((one) => one.id === candidate.id || !follows(one, candidate));
  const attached = loose.filter(({ view }) => view.upstream !== FENCED);
  if (attached.length > 0) return { do: "fence", ids: idsOf(attached) };
  const receiving = loose.filter(({ view }) => view.receiving);
  return receiving.length > 0
    ? { do: "await", what: `${idsOf(receiving).join(", ")} cut off` }
    : undefined;
}
