/**
 * What connection pools know of a client and its endpoints, and the scope of their I/O.
 *
 * @module
 */

import type { CriticalSections } from "../async/critical-sections.ts";
import type { CancelSet } from "../async/wait.ts";
import type {
  ObservabilityClient,
  ObservabilityEndpoint,
  ObservabilitySettings,
} from "../observability/state.ts";
import type { Connector } from "../ports/connector.ts";
import type { Runtime } from "../ports/runtime.ts";
import type { Pool } from "./pool.ts";
import type { PoolLimits } from "./pool-limits.ts";

/** Keeps the platform awake until the work is done (Workers: `ctx.waitUntil`). */
export type WaitUntil = (work: Promise<unknown>) => void;

/** The settings that this folder reads, and those of the folders below. */
export interface PoolSettings extends ObservabilitySettings {
  readonly pool: Omit<PoolLimits, "validateTimeoutMs"> & {
    readonly acquireTimeoutMs: number;
    /** The application set it: a call fails after that time also where no other endpoint could take it. */
    readonly isAcquireTimeoutGiven: boolean;
    /**
     * How many times slower than usual answers may be before fewer simultaneous calls are allowed;
     * 0: there is no such limit.
     */
    readonly latencyTolerance: number | undefined;
  };
  readonly probe: { readonly timeoutMs: number };
}

/** A client, as far as this folder and those below know it. */
export interface PoolClient extends ObservabilityClient {
  readonly settings: PoolSettings;
  readonly endpoints: ReadonlyMap<string, PoolEndpoint>;
}

/** An endpoint, as far as this folder and those below know it. */
export interface PoolEndpoint extends ObservabilityEndpoint {
  readonly connector: Connector;
  readonly pool: Pool;
}

/**
 * The I/O that a call may use, and how long it lasts. Where sockets, timers and promises outlive a
 * request, there is one scope for all calls. Where they do not (Workers), each request has its own,
 * and only plain data is shared.
 */
export interface PoolScope {
  /** Absent where there are no Durable Objects. */
  readonly heartbeat?: CriticalSections | undefined;
  readonly client: PoolClient;
  readonly runtime: Runtime;
  /** Whether the scope has ended. */
  readonly over: boolean;
  /** Cancels each wait in the scope. */
  readonly cancels: CancelSet;
  /** Whether its connections end with one request. */
  readonly isRequest: boolean;
  poolOf(endpoint: PoolEndpoint): Pool;
  /**
   * Lets work continue after the call is over. The work never rejects, and ends within a limit of
   * its own.
   */
  keep(work: Promise<unknown>): void;
}
