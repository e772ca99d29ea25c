/**
 * The parts of a client's and a call's state that server selection uses.
 *
 * @module
 */

import type {
  HealthClient,
  HealthEndpoint,
  HealthOperation,
  HealthScope,
  HealthSettings,
} from "../health/state.ts";
import type { Safety } from "../model/statement.ts";
import type { Topology } from "../model/topology.ts";
import type { BalanceContext, Balancing } from "./balance/strategy.ts";
import type { Tier } from "./rules/route.ts";

/** The settings for server selection, and those of the folders below. */
export interface RoutingSettings extends HealthSettings {
  readonly balance: Balancing;
}

/** The cached tiers for the two kinds of calls that are by far the most frequent. */
export interface Routes {
  /** The topology that they were computed for. */
  readonly topology: Topology;
  writes?: readonly Tier[];
  /** Reads with the default preference. */
  reads?: readonly Tier[];
}

/** A failover or switchover that is running. */
export interface RunningFailover {
  readonly from: HealthEndpoint;
  /** Settles when there is a primary again, or when the attempt has failed. */
  readonly over: Promise<unknown>;
  /** A switchover: transactions that are open on the old primary may end normally. */
  readonly isPlanned: boolean;
}

/** The parts of a client that server selection uses. */
export interface RoutingClient extends HealthClient {
  readonly settings: RoutingSettings;
  readonly draw: BalanceContext;
  routes: Routes | undefined;
  /** The running failover: its old primary is fenced, and calls that need a primary wait for its end. */
  readonly runningFailover: RunningFailover | undefined;
}

/** The parts of a call's state that server selection uses. */
export interface RoutingOperation extends HealthOperation {
  /** The process, or the request in Workers, that owns the connections. */
  readonly scope: HealthScope;
  safety: Safety;
  /** A read that calls an unknown function, which may write. Only on a replica is it certainly a read. */
  readonly mayWrite: boolean;
  /** It is routed as a write, but is not known to be one, such as a BEGIN. */
  mayOnlyRead: boolean;
  /** Replicas that were asked and have not replayed the bookmark yet. */
  laggingReplicas: readonly string[];
  /** When the last of them was asked. */
  laggedAt: number | undefined;
  readonly lagsAsOf: number | undefined;
  /** The endpoint to which it began to log in while it waited for the shared state. */
  preselected: HealthEndpoint | undefined;
  attempts: number;
  /** The endpoints that were tried and failed. */
  tried: readonly string[];
  /** The epoch of the topology when the present attempt began: a write must not go to a primary of an earlier one. */
  epoch: number;
}
