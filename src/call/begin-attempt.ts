/**
 * Chooses the kind of an attempt: the plain one, unless its pool or its text allows a shortcut.
 *
 * @module
 */

import { laneOf } from "../pool/pipelining/choose-lane.ts";
import type { Operation } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { Attempt } from "./attempt.ts";
import { EarlyAttempt } from "./early-attempt.ts";
import { GatedAttempt } from "./gated-attempt.ts";
import { PipelinedAttempt } from "./pipelined-attempt.ts";

export function createAttempt<R>(endpoint: HealthEndpoint, operation: Operation): Attempt<R> {
  const pool = operation.scope.poolOf(endpoint);
  if (endpoint.connector.gate?.isNeeded()) return new GatedAttempt(endpoint, operation, pool);
  const mayBeEarly = "earlyReads" in pool;
  // A request's pool is always new, and its platform pipelines nothing.
  const lane = pool.pipelines.isOn ?? !mayBeEarly ? laneOf(operation, pool) : "alone";
  if (lane === "alone" && !mayBeEarly) return new Attempt(endpoint, operation, pool);
  const created = new (mayBeEarly ? EarlyAttempt : PipelinedAttempt)<R>(endpoint, operation, pool);
  created.lane = lane;
  return created;
}
