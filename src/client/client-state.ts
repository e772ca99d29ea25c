/**
 * The state of one client: the sum of what each capability declares in its `state.ts`. Plain data,
 * except for the pools.
 *
 * @module
 */

import type { ExactlyOnceClient, ExactlyOnceScope } from "../exactly-once/state.ts";
import type { SessionEndpoint } from "../sessions/state.ts";
import type { Capability } from "./capability.ts";
import type { Settings } from "./settings.ts";
import type { Suspension } from "./suspension.ts";
import type { Usage } from "./usage.ts";

/** The state of one endpoint. */
export type EndpointState = SessionEndpoint;

export interface ClientState extends ExactlyOnceClient {
  readonly settings: Settings;
  readonly endpoints: Map<string, EndpointState>;
  readonly scope: IoScope;
  readonly capabilities: readonly Capability[];
  usage?: Usage;
  suspension?: Suspension;
  /** Idle connections do not keep the process alive, whatever `pool.allowExitOnIdle` says. */
  unrefsIdle?: boolean;
  /** Replaces the default of `pool.max`: `holdfast/pg` was given a larger `max`. */
  raisedPoolMax?: number;
}

/** The owner of the I/O: the process, or in Workers a request. */
export interface IoScope extends ExactlyOnceScope {
  readonly client: ClientState;
}

/** Where a session's calls get their I/O scope. */
export interface ScopeSource {
  readonly client: ClientState;
  /** It refuses the calls of all requests but one. */
  readonly isBound?: boolean;
  /** The scope of a call that is made now. Throws a `UsageError` if none can be made here. */
  current(): IoScope;
  /** Closes what was opened for this session alone. */
  close(): Promise<void>;
}
