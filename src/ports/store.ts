/**
 * The interface of a shared store, in which processes exchange health state.
 *
 * @module
 */

import type { Command, Report, Snapshot } from "../model/shared-state.ts";
import type { ClusterRules } from "../model/cluster-rules.ts";

/** What every call to a store carries. */
export interface StoreTerms {
  /** The quorum rules for judging reports. A coordinator with options of its own ignores them. */
  readonly rules: ClusterRules;
  /** A random number from [0, 1), for jitter. */
  readonly random: number;
  /** Fires when the caller no longer waits for the answer. */
  readonly signal?: AbortSignal;
  /** @internal Gets what a sync has read before it writes. The caller uses that if the write fails or is late. */
  readonly onRead?: ((snapshot: Snapshot) => void) | undefined;
}

/** A request to make the half-open trial of an endpoint whose circuit is open for everyone. */
export interface ClaimRequest {
  readonly endpoint: string;
  readonly reporter: string;
  /** @internal The servers behind the sender's ids. */
  readonly servers?: NonNullable<Report["servers"]>;
}

/** Whether the trial is granted. One process has it at a time, for `forMs`. */
export type ClaimAnswer =
  | { readonly granted: true; readonly token: number; readonly forMs: number }
  | { readonly granted: false; readonly retryAfterMs: number };

/** A request for a lease: one process does a task for all, such as probing the endpoints. */
export interface LeaseRequest {
  /** The task: `prober`. */
  readonly name: string;
  readonly holder: string;
  /** How long the lease lasts without a renewal. */
  readonly ttlMs: number;
}

/**
 * Whether the caller has the lease. `token` rises with each new holder, so that a former holder can be refused
 * (fencing token).
 */
export type LeaseAnswer =
  | { readonly held: true; readonly token: number; readonly forMs: number }
  | { readonly held: false; readonly retryAfterMs: number };

/**
 * A shared store of the endpoints' health state. Any call may be late, fail or never settle: the caller sets a
 * timeout and continues without the answer. Without `terms` a store uses the defaults.
 */
export interface Store {
  /** The store's name in messages, such as `durable-object`. */
  readonly name: string;
  /** `advisory`: the store has no compare-and-set, and its answers may be a minute old. */
  readonly consistency: "advisory" | "strong";
  /**
   * Sends a report and gets the shared state. Sending the same report twice does no harm. Rejects with a
   * `StoreError`.
   */
  sync(report: Report, terms?: StoreTerms): Promise<Snapshot>;
}

/** A store with compare-and-set. */
export interface StrongStore extends Store {
  readonly consistency: "strong";
  claim(request: ClaimRequest, terms?: StoreTerms): Promise<ClaimAnswer>;
  /**
   * Carries out an operator's command. The other processes follow with their next sync. Resolves to the shared
   * state after it.
   */
  command(command: Command, terms?: StoreTerms): Promise<Snapshot>;
}

/** A store with leases, by which processes elect one among them. */
export interface LeasingStore extends StrongStore {
  lease(request: LeaseRequest): Promise<LeaseAnswer>;
  /** Ends the lease at once, if the caller still has it. */
  unlease(request: Pick<LeaseRequest, "name" | "holder">): Promise<void>;
}
