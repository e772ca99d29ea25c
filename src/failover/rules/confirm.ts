/**
 * Synchronous replication after a failover: which standbys confirm the next primary's commits, and whether there are enough.
 *
 * @module
 */

import {
  absentIds,
  type AnsweringServer,
  computeQuorum,
  countVoters,
  type Quorum,
} from "./quorum.ts";
import { type FailoverStep, refuse } from "./state.ts";

/**
 * The names of all standbys that answer. If those are too few, the earlier names count as well: commits then wait until one
 * of those servers is back, and none is lost.
 */
export function confirmingStandbys(quorum: Quorum, candidate: AnsweringServer): readonly string[] {
  const { state, replicas } = quorum;
  const others = replicas.filter(({ id }) => id !== candidate.id);
  // A former primary with changes of its own never reaches the next timeline, and the next failover would need its answer
  // all the same. A standby that is only late is added when it streams (`reconcile-cluster.ts`).
  const current = others.filter(({ view }) => view.timeline === candidate.view.timeline);
  const likely = current.length >= state.synchronous ? current : others;
  const answering = [...new Set(likely.map(({ view }) => view.name))];
  if (answering.length >= state.synchronous) return answering;
  const before = (state.synchronousNames ?? []).filter((name) => name !== candidate.view.name);
  const all = [...new Set([...answering, ...before])];
  return all.length >= state.synchronous ? all : ["*"];
}

/**
 * Refuses where the candidate would be stuck; `undefined`: it would not. If its commits have to wait for any standby (`*`),
 * servers that do not answer count for the quorum as well. A quorum that needs them could neither promote the candidate nor
 * point it at another server, so the candidate stays as it is.
 */
export function requireStandby(
  quorum: Quorum,
  candidate: AnsweringServer,
): FailoverStep | undefined {
  const { state } = quorum;
  if (state.synchronous === 0) return undefined;
  const names = confirmingStandbys(quorum, candidate);
  if (!names.includes("*")) return undefined;
  const view = { ...candidate.view, synchronous: state.synchronous, synchronousNames: names };
  const then = computeQuorum({
    ...state,
    servers: state.servers.map((one) => one.id === candidate.id ? { ...one, view } : one),
  });
  if (countVoters(then, then.replicas) >= then.needed) return undefined;
  // A former primary that is up confirms no commit until it follows.
  const absent = absentIds(quorum).sort().join(" or ");
  return refuse(
    `no standby could confirm the commits of ${candidate.id}: bring ${absent} back`,
  );
}
