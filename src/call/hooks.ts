/**
 * Hooks by which other capabilities take part in a call: failover, sessions, hedged reads. `client/` sets them; each is
 * optional.
 *
 * If a hook returns a promise, the call waits for it, and fails if it rejects. With `undefined` the call goes on at once.
 *
 * @module
 */

import type { HealthEndpoint } from "../health/state.ts";
import type { Answer } from "../model/result.ts";
import type { Lease } from "../pool/lease.ts";
import type { NoEndpoint } from "../routing/select-endpoint.ts";
import type { Plan } from "../statement/statement-cache.ts";
import type { ClassifiedFailure } from "./local-failure.ts";
import type { Operation } from "./operation.ts";
import type { CallClient, CallScope } from "./state.ts";

/** The hooks of one client. */
export interface CallHooks {
  /** Throws if a text cannot run with a session's settings. */
  refuseSettings?(client: CallClient, plan: Plan): void;
  /** A call begins. */
  begin?(scope: CallScope, operation: Operation): Promise<void> | undefined;
  /** An endpoint is about to be selected: before each attempt. */
  beforeSelection?(client: CallClient, operation: Operation): Promise<void> | undefined;
  /** No endpoint can take the call. It fails, unless this hook knows of something to wait for. */
  nowhere(client: CallClient, operation: Operation, nowhere: NoEndpoint): Promise<void> | undefined;
  /** Runs hedged reads. */
  readonly hedging?: Hedging;
  /** A connection was found, and a statement with a bookmark is about to be sent on it. */
  beforeStatement?(
    client: CallClient,
    endpoint: HealthEndpoint,
    lease: Lease,
    operation: Operation,
  ): Promise<void> | undefined;
  /** Whether `beforeStatement` would use the connection: then the statement cannot be pipelined. */
  checksFirst?(endpoint: HealthEndpoint, lease: Lease, operation: Operation): boolean;
  /** Whether the endpoint only lacks the session's writes: the call goes to another one at once, and no attempt counts. */
  passesBy?(
    client: CallClient,
    endpoint: HealthEndpoint,
    operation: Operation,
    thrown: unknown,
  ): boolean;
  /** An attempt failed, and the call has no other endpoint to try at once. A promise takes the place of retry or error. */
  afterFailure(
    client: CallClient,
    operation: Operation,
    failed: FailedAttempt,
  ): Promise<void> | undefined;
  /** An endpoint refused a write as read-only. The promise says whether there is another primary, or session, to try. */
  reroute?(client: CallClient, operation: Operation, refused: HealthEndpoint): Promise<boolean>;
  /** A call ended, whether it was answered or failed. */
  ended?(scope: CallScope, operation: Operation): void;
}

/** Runs an attempt of a hedged read. */
export interface Hedging {
  attempt<R>(
    client: CallClient,
    endpoint: HealthEndpoint,
    operation: Operation,
  ): Promise<Answer<R>>;
}

/** An attempt that failed. */
export interface FailedAttempt extends ClassifiedFailure {
  readonly endpoint: HealthEndpoint;
  /** Whether the call fails unless it waits: it has no retry left. */
  readonly isLast: boolean;
  /** The call's error, if it waits in vain. */
  readonly toError: () => Error;
}
