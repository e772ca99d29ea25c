/**
 * An attempt (`attempt.ts`) as its timer and its checks see it.
 *
 * @module
 */

import type { ClosedError } from "../errors.ts";
import type { Failure } from "../model/failure.ts";
import type { LocalFailure } from "./local-failure.ts";
import type { Lease } from "../pool/lease.ts";
import type { Pool } from "../pool/pool.ts";
import type { Operation } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** Why an attempt failed: a `Failure` is the connector's, and still to be classified. A `ClosedError` ends the call. */
export type AttemptError = Failure | LocalFailure | ClosedError;

export interface RunningAttempt {
  readonly endpoint: HealthEndpoint;
  readonly operation: Operation;
  readonly pool: Pool;
  /** When it began, or asked the pool for a connection. */
  readonly waitsSince: number;
  /** `undefined`: it waits for a connection. */
  readonly lease: Lease | undefined;
  /** The state of the query that precedes a write, if there is one (`deferred-login.ts`). */
  readonly serverCheck: "running" | "passed" | undefined;
  readonly isSettled: boolean;
  readonly timer: {
    readonly hasStatementEnded: boolean;
    ranMs(now: number): number;
    elapsedMs(now: number): number;
  };
  giveUp(failure: LocalFailure): void;
  failed(lease: Lease, thrown: unknown): void;
}
