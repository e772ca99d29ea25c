/**
 * The type of a load balancing strategy: it picks one of several endpoints that may all serve the statement.
 *
 * @module
 */

import type { Random } from "../../ports/runtime.ts";
import type { Member } from "../../model/topology.ts";
import type { Measurement } from "../rules/measurements.ts";

/** What a strategy may use besides the candidates. One object for each client, reused for every pick. */
export interface BalanceContext {
  readonly random: Random;
  /** The clock's reading at this pick. */
  now: number;
  /** The number of picks so far, for custom strategies. */
  turn: number;
}

/**
 * Picks one candidate. `candidates` is never empty and every one of them may serve the statement.
 * A strategy keeps no state of its own: what it must remember is in `draw` and each candidate's `load`.
 */
export type Strategy = (candidates: readonly Member[], draw: BalanceContext) => Member;

/** A strategy with the measurements that it reads. */
export interface Balancing {
  readonly pick: Strategy;
  /** A read has these measured before the pick, because a new client has none (`call/selection/measurements.ts`). */
  readonly needs: readonly Measurement[];
}

/** The built-in load balancing strategies. */
export type StrategyName =
  | "roundRobin"
  | "weightedRoundRobin"
  | "leastConnections"
  | "random"
  | "responseTime"
  | "healthBased"
  | "p2c";
