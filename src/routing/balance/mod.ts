/**
 * The load balancing strategies, by the names that the `balance` option takes.
 *
 * @module
 */

import {
  healthBased,
  leastConnections,
  powerOfTwoChoices,
  random,
  responseTime,
} from "./strategies.ts";
import { roundRobin, weightedRoundRobin } from "./round-robin.ts";
import type { Strategy, StrategyName } from "./strategy.ts";

const STRATEGIES: Readonly<Record<StrategyName, Strategy>> = {
  p2c: powerOfTwoChoices,
  roundRobin,
  weightedRoundRobin: /* @__PURE__ */ weightedRoundRobin(),
  leastConnections,
  random,
  responseTime,
  healthBased,
};

/** All names, for error messages. */
export const STRATEGY_NAMES: readonly StrategyName[] = /* @__PURE__ */ Object.keys(
  STRATEGIES,
) as StrategyName[]; // its own keys

/**
 * The built-in strategy of a name.
 *
 * @param weights `weightedRoundRobin` only: weights by endpoint id, instead of the endpoints' own
 */
export function strategyFor(
  name: StrategyName,
  weights?: Readonly<Record<string, number>>,
): Strategy {
  return name === "weightedRoundRobin" ? weightedRoundRobin(weights) : STRATEGIES[name];
}
