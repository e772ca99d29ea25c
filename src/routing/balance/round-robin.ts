/**
 * Round robin, plain and weighted, as in nginx (smooth weighted round robin): weights 5, 1, 1 give `a a b a c a a`, not
 * `a a a a a b c`.
 *
 * For every pick each candidate gets its weight as credit. The one with the most credit is picked, and pays the sum of what
 * was given out. Only differences of credit decide, and every pick leaves their sum as it was. So an endpoint that was
 * away for a while (its circuit open) comes back with the few turns that it was owed, never with a backlog, and a new one
 * starts at 0, in the middle.
 *
 * A client enters the cycle at a random turn, so that clients of one call each are balanced too.
 *
 * @module
 */

import type { Member } from "../../model/topology.ts";
import type { BalanceContext, Strategy } from "./strategy.ts";
import { usableWeight, weightOf } from "./weight.ts";
import { candidateAt, drawIndex } from "./candidates.ts";

/** A cycle that is longer, or has fractional weights, is entered within this many turns. */
const MAX_SKIPPED_TURNS = 1_000;

/**
 * Picks the candidates in turn, whatever their weights. Each candidate keeps its own credit: a shared counter modulo their
 * number would fall into step with the workload (a read, a write, a read …: always the same replica).
 */
export function roundRobin(candidates: readonly Member[], draw: BalanceContext): Member {
  return inTurn(candidates, draw, equally);
}

function equally(): number {
  return 1;
}

/**
 * Smooth weighted round robin.
 *
 * @param weights weights by endpoint id that stand in for the endpoints' own; ids not in it keep theirs
 */
export function weightedRoundRobin(weights?: Readonly<Record<string, number>>): Strategy {
  if (weights === undefined) return (candidates, draw) => inTurn(candidates, draw, weightOf);
  const own: ReadonlyMap<string, number> = new Map(Object.entries(weights));
  const weigh = ({ endpoint }: Member): number =>
    usableWeight(own.get(endpoint.id) ?? endpoint.weight);
  return (candidates, draw) => inTurn(candidates, draw, weigh);
}

function inTurn(
  candidates: readonly Member[],
  draw: BalanceContext,
  weigh: (member: Member) => number,
): Member {
  if (candidates.length > 1 && !candidates.some(isInRotation)) {
    const weights = candidates.map(weigh);
    const cycle = weights.every(Number.isInteger) ? weights.reduce((a, b) => a + b) : Infinity;
    const skipped = drawIndex(draw.random, Math.min(cycle, MAX_SKIPPED_TURNS));
    for (let turn = 0; turn < skipped; turn++) nextTurn(candidates, weigh);
    for (const { load } of candidates) load.isInRotation = true;
  }
  return nextTurn(candidates, weigh);
}

function isInRotation({ load }: Member): boolean {
  return load.isInRotation === true;
}

/** The next candidate in turn. A single candidate uses up no turn, so that writes do not change the order of reads. */
export function nextTurn(
  candidates: readonly Member[],
  weigh: (member: Member) => number,
): Member {
  let richest = candidateAt(candidates, 0);
  if (candidates.length === 1) return richest;
  let given = 0;
  for (const member of candidates) {
    const weight = weigh(member);
    member.load.credit += weight;
    given += weight;
    if (member.load.credit > richest.load.credit) richest = member;
  }
  richest.load.credit -= given;
  return richest;
}
