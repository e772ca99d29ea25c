/**
 * Pointing replicas at the present primary: after a promotion, after an aborted failover, or after one whose coordinator died.
 * A replica that others follow goes first, and its followers only when it receives changes: then it is no candidate of
 * another failover, and its followers cannot help it to become the primary.
 *
 * @module
 */

import { FENCED } from "../../model/server-view.ts";
import { lockServers } from "./locks.ts";
import {
  type AnsweringServer,
  follows,
  idsOf,
  isPrepared,
  isReplica,
  type Quorum,
  silentStandbys,
  streamsFrom,
} from "./quorum.ts";
import { type FailoverState, type FailoverStep, refuse } from "./state.ts";

/** The next step; `undefined`: all replicas follow that may be moved. */
export function repointReplicas(
  quorum: Quorum,
  primary: AnsweringServer,
): FailoverStep | undefined {
  const { state, all } = quorum;
  const astray = all.filter((one) => isReplica(one) && !follows(one, primary));
  const established = isEstablished(state, primary, all);
  const movable = astray.filter((one) => mayMove(quorum, one, established))
    .sort((a, b) => Number(hasFollowers(b, all)) - Number(hasFollowers(a, all)));
  const refusing = primary.view.refusesWrites ? [primary] : [];
  const locks = lockServers([...movable, ...refusing]);
  if (locks) return locks;
  const [first] = movable;
  if (first) return { do: "follow", id: first.id, to: primary.followAt };
  if (refusing.length > 0) return { do: "refuseWrites", id: primary.id, refuses: false };
  const coming = established
    ? []
    : all.filter((one) => follows(one, primary) && !one.view.receiving && hasFollowers(one, all));
  return coming.length > 0
    ? { do: "await", what: `${idsOf(coming)[0]} receives from ${primary.id}` }
    : undefined;
}

export function hasFollowers(one: AnsweringServer, all: readonly AnsweringServer[]): boolean {
  return all.some((other) => follows(other, one));
}

function mayMove({ state, all }: Quorum, one: AnsweringServer, established: boolean): boolean {
  if (one.view.upstream === FENCED) {
    // It may be under promotion, with the help of standbys that do not answer this process.
    return established || !isPrepared(one) || silentStandbys(state, one).length === 0;
  }
  const leader = all.find((other) => follows(one, other));
  if (leader) return !isReplica(leader) || leader.view.receiving || established;
  // The server it follows does not answer, and may be the next primary. Or that server is no endpoint of this client.
  return established && !one.view.receiving;
}

/**
 * Whether so many standbys stream from the primary that no other failover can have reached its commit point. Without
 * synchronous replication it is enough that the primary is there.
 */
export function isEstablished(
  { synchronous }: FailoverState,
  primary: AnsweringServer,
  all: readonly AnsweringServer[],
): boolean {
  const { synchronousNames: names } = primary.view;
  const streaming = all.filter((one) =>
    streamsFrom(one, primary) && (names.includes(one.view.name) || names.includes("*"))
  );
  return primary.view.synchronous === synchronous && streaming.length >= synchronous;
}

/** Aborts a failover before its commit point: fenced replicas follow the old primary again, which takes writes again. */
export function abortFailover(
  quorum: Quorum,
  from: AnsweringServer,
  because: string,
): FailoverStep {
  return repointReplicas(quorum, from) ?? refuse(because);
}
