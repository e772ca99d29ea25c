/**
 * Reconciliation of the cluster while there is a primary, one step at a time: completes a failover whose coordinator died,
 * and keeps the primary's list of synchronous standbys up to date.
 *
 * Names are only ever added to that list. A later failover asks N - k + 1 of them, so a name removed too early could lose an
 * acknowledged commit. The standbys get a longer list before the primary uses it: a coordinator with an older list then sees
 * the longer one on the servers that it queries.
 *
 * @module
 */

import { committedCandidate } from "./commit-point.ts";
import { lockServers } from "./locks.ts";
import { nextFailoverStep } from "./plan.ts";
import { hasFollowers, isEstablished, repointReplicas } from "./repoint-replicas.ts";
import { type FailoverState, type FailoverStep, refuse } from "./state.ts";
import { hasCaughtUp } from "./synchronous-evidence.ts";
import { refuseBesideStray } from "./restored-primary.ts";
import {
  type AnsweringServer,
  computeQuorum,
  follows,
  isReplica,
  newestPrimaries,
  newestTimeline,
  type Quorum,
  streamsFrom,
  waitsFor,
} from "./quorum.ts";

/** The next step; `done`: the cluster is in order. `state.from` is the primary by the topology. */
export function nextReconciliationStep(state: FailoverState): FailoverStep {
  const quorum = computeQuorum(state);
  const { all, from } = quorum;
  const stray = refuseBesideStray(quorum);
  if (stray) return stray;
  const [primary, second] = newestPrimaries(all);
  const timeline = primary?.view.timeline ?? state.epoch;
  const isOld = timeline < newestTimeline(quorum);
  // Beside a running primary, a newer timeline that no replica follows is no failover to complete.
  const isCopy = primary && primary !== from && from?.view.role === "primary" &&
    !hasFollowers(primary, all);
  if (!primary || second || isOld || isCopy) {
    return refuse("the primary is unknown");
  }
  const under: FailoverState = { ...state, from: primary.id, epoch: timeline };
  // A failover past its commit point has to be completed, and its coordinator may be gone.
  if (committedCandidate(computeQuorum(under))) return nextFailoverStep(under);
  return repointReplicas(quorum, primary) ?? synchronise(quorum, primary) ??
    { do: "done", primary: primary.id };
}

function synchronise({ state, all }: Quorum, primary: AnsweringServer): FailoverStep | undefined {
  const replicas = all.filter(isReplica);
  const { synchronous: count, known } = state;
  const { synchronous: inForce, synchronousNames: before } = primary.view;
  if (count === 0) return undefined;
  // A replica's setting is evidence of the primary's (`synchronous-evidence.ts`), so its count is never the higher one.
  const ahead = replicas.find((one) => follows(one, primary) && one.view.synchronous > inForce);
  if (ahead) {
    return lockServers([ahead, primary]) ??
      { do: "synchronise", id: ahead.id, count: inForce, names: before };
  }
  const streaming = replicas.filter((one) =>
    streamsFrom(one, primary) && one.view.timeline === primary.view.timeline
  );
  if (streaming.length < count) return undefined;
  // A listed standby may be about to become the primary: new names must not outvote it.
  if (inForce === count && !isEstablished(state, primary, replicas)) return undefined;
  const present = streaming.map(({ view }) => view.name);
  const names = before.includes("*") ? before : [...new Set([...before, ...present])];
  const servers = inForce === 0 ? [primary] : [...streaming, primary];
  const countOf = (one: AnsweringServer) => one === primary ? count : Math.min(count, inForce);
  const behind = servers.filter((one) => !waitsFor(one, countOf(one), names));
  if (behind.length === 0) return undefined;
  const next = behind.find((one) => {
    if (one === primary) return behind.length === 1;
    return one.view.synchronous === inForce || (known && hasCaughtUp(one.view, known));
  });
  if (!next) return { do: "await", what: "the replicas catch up" };
  // All locks together, so that two processes never add names at the same time.
  return lockServers([...streaming, primary]) ??
    { do: "synchronise", id: next.id, count: countOf(next), names };
}
