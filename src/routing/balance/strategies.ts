/**
 * Load balancing strategies that keep no turn: each pick is decided by the load of the candidates, by chance, or both.
 *
 * @module
 */

import { READ_PREFERENCE_NUMBERS } from "../../model/generated/defaults.ts";
import type { Member } from "../../model/topology.ts";
import { candidateAt, drawByShare, drawIndex, lowest } from "./candidates.ts";
import { cost } from "./cost.ts";
import type { BalanceContext } from "./strategy.ts";
import { weightOf } from "./weight.ts";

/**
 * Power of two choices: draws two different candidates and picks the one of the lower cost, or the first if they are equal.
 * The load is nearly as even as after comparing all candidates, and callers that know nothing of each other, such as
 * isolates, do not all pick the same one (Mitzenmacher 1996; Finagle's p2c with peak EWMA).
 */
export function powerOfTwoChoices(candidates: readonly Member[], draw: BalanceContext): Member {
  const count = candidates.length;
  if (count === 1) return candidateAt(candidates, 0);
  const i = drawIndex(draw.random, count);
  // With two candidates the other one is known: no second draw.
  const other = count === 2 ? 0 : drawIndex(draw.random, count - 1);
  const first = candidateAt(candidates, i);
  // The second draw is over the others; stepping past the first keeps them equally likely.
  const second = candidateAt(candidates, other >= i ? other + 1 : other);
  const firstCost = cost(first, draw.now);
  const secondCost = cost(second, draw.now);
  // Nothing is known of either, as in a new client: only the weights can decide.
  if (firstCost + secondCost === 0 && hasWeights(candidates)) return lowest(candidates, draw, cost);
  return secondCost < firstCost ? second : first;
}

function hasWeights(candidates: readonly Member[]): boolean {
  const weight = weightOf(candidateAt(candidates, 0));
  return candidates.some((member) => weightOf(member) !== weight);
}

/**
 * Picks the lowest cost of all: the endpoint that is likely to answer first. With many processes all of them pick the same
 * one: `p2c` is better there. An endpoint without recent calls costs the time of its health check, or nothing if that is
 * within the latency window.
 */
export function responseTime(candidates: readonly Member[], draw: BalanceContext): Member {
  let nearestMs = Infinity;
  for (const { load } of candidates) nearestMs = Math.min(nearestMs, load.roundTripMs ?? Infinity);
  const nearMs = nearestMs + READ_PREFERENCE_NUMBERS.latencyWindowMs;
  return lowest(candidates, draw, (member, now) => {
    const { roundTripMs = 0 } = member.load;
    const costOfCalls = cost(member, now);
    if (costOfCalls > 0) return costOfCalls;
    return roundTripMs > nearMs ? roundTripMs / weightOf(member) : 0;
  });
}

/** Picks the fewest calls in flight, divided by weight. Among equal ones a random one, by weight. */
export function leastConnections(candidates: readonly Member[], draw: BalanceContext): Member {
  return lowest(candidates, draw, inFlightOverWeight);
}

function inFlightOverWeight(member: Member): number {
  return member.load.inFlight / weightOf(member);
}

/** The lowest health score that counts, of 100: even the worst endpoint gets a call now and then, or it never recovers. */
const LEAST_SCORE = 1;

/** Picks a random one, with a probability in proportion to weight × health score. */
export function healthBased(candidates: readonly Member[], draw: BalanceContext): Member {
  return drawByShare(candidates, draw.random, weightTimesScore);
}

function weightTimesScore(member: Member): number {
  const { score, roundTripMs, latencyMs, lagMs } = member.load;
  const isUnheard = roundTripMs === Infinity && latencyMs === 0 && lagMs === undefined;
  return weightOf(member) * Math.max(isUnheard ? 0 : score, LEAST_SCORE);
}

/** Picks a random one, with a probability in proportion to its weight. */
export function random(candidates: readonly Member[], draw: BalanceContext): Member {
  return drawByShare(candidates, draw.random, weightOf);
}
