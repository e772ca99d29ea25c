/**
 * Applies `choose-primary.ts` to all servers of the cluster that answer as primaries. A pure part of `topology.ts`.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import { choosePrimary, lastingWinner, type Rivals } from "./choose-primary.ts";
import { adoptHistory } from "./history.ts";
import { findMember, runningPrimaries, updateMember } from "./members.ts";
import { startEpoch, undecidedBy } from "./primary-claims.ts";
import { CONFIRMED_MS, contestOf } from "./primary-contest.ts";

/** Gives the role to the server that wins against every other. Without one the roles stay, and are disputed. */
export function decideRunning(topology: Topology, mayCutOver: boolean, now: number): Topology {
  const all = runningPrimaries(topology);
  if (all.length < 2) return topology.disputed ? { ...topology, disputed: undefined } : topology;
  if (all.some(({ endpoint }) => undecidedBy(topology, endpoint.id).length > 0)) return topology;
  const sorted = all.toSorted((one, other) => (one.generation ?? 0) - (other.generation ?? 0));
  const pairs = sorted.flatMap((newer, i) =>
    sorted.slice(0, i).map((older) => ({ ...contestOf(topology, newer, older), older, mayCutOver }))
  );
  const winner = all.find((m) =>
    pairs.every((pair) => (pair.older !== m && pair.newer !== m) || choosePrimary(pair) === m)
  );
  // A rival's old report is no reason to go there: the next write asks it again.
  const isDecided = winner?.role === "primary" || now - (winner?.said?.at ?? NaN) <= CONFIRMED_MS;
  const disputed = isDecided ? undefined : all.map(({ endpoint }) => endpoint.id);
  const noted = { ...pairs.reduce(withWinner, topology), disputed };
  if (!isDecided || winner === undefined) return noted;
  if (winner.role === "primary" && winner.generation === topology.epoch) return noted;
  const next = findMember(noted, winner.endpoint.id) as Member;
  return (next.generation ?? 0) < topology.epoch
    ? adoptHistory(noted, next, undefined)
    : startEpoch(noted, { ...next, role: "primary" });
}

function withWinner(topology: Topology, rivals: Rivals): Topology {
  const winner = lastingWinner(rivals);
  if (winner === undefined) return topology;
  return updateMember(topology, rivals.newer.endpoint.id, (m) => {
    const wins = { ...m.claim?.wins, [rivals.older.endpoint.id]: winner === rivals.newer };
    return { ...m, claim: m.claim && { ...m.claim, wins } };
  });
}
