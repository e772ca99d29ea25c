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
import type { Balancing, StrategyName } from "./strategy.ts";

/** The strategy of a client that names none. */
export const DEFAULT_BALANCING: Balancing = { pick: powerOfTwoChoices, needs: [] };

/** Each strategy with the measurements that it needs. */
export const STRATEGIES: Readonly<Record<StrategyName, Balancing>> = {
  p2c: DEFAULT_BALANCING,
  roundRobin: { pick: roundRobin, needs: [] },
  weightedRoundRobin: /* @__PURE__ */ byWeights(),
  leastConnections: { pick: leastConnections, needs: [] },
  random: { pick: random, needs: [] },
  responseTime: { pick: responseTime, needs: ["distance"] },
  healthBased: { pick: healthBased, needs: ["score", "lag"] },
};

/** All names, for error messages. */
export const STRATEGY_NAMES: readonly StrategyName[] = /* @__PURE__ */ Object.keys(
  STRATEGIES,
) as StrategyName[]; // its own keys

/** Weighted round robin. `weights`: weights by endpoint id, instead of the endpoints' own. */
export function byWeights(weights?: Readonly<Record<string, number>>): Balancing {
  return { pick: weightedRoundRobin(weights), needs: [] };
}
