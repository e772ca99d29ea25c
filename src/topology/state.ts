/**
 * What is known of the roles and replication positions of a client's endpoints.
 *
 * @module
 */

import type { ObservabilityOperation } from "../observability/state.ts";
import type { Bookmark, Place } from "../model/place.ts";
import type { OutcomeKind } from "../model/outcome.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { Member } from "../model/topology.ts";
import type { PoolClient, PoolEndpoint, PoolScope, PoolSettings } from "../pool/state.ts";
import type { PositionHistory } from "../time/position-history.ts";
import type { MissedBookmark, ReplicationPositions } from "./replication-positions.ts";
import type { FirstRound } from "./first-round.ts";
import type { RejoinStatus } from "./rules/rejoin-status.ts";
import type { PrimaryPolicy } from "./rules/sole-primary.ts";
import type { WithheldClaim } from "./same-server.ts";

/** The settings that this folder reads, and those of the folders below. */
export interface TopologySettings extends PoolSettings {
  readonly probe: PoolSettings["probe"] & {
    /** The time between two probes of one endpoint; 0: no probes at intervals. */
    readonly intervalMs: number;
  };
  readonly recovery: PrimaryPolicy;
}

/** An endpoint's last error, in words that errors may contain. */
export interface LastError {
  readonly kind: OutcomeKind;
  readonly message: string;
}

/** A client, as far as this folder and those below know it. */
export interface TopologyClient extends PoolClient {
  readonly settings: TopologySettings;
  readonly endpoints: ReadonlyMap<string, TopologyEndpoint>;
  readonly replicationPositions: ReplicationPositions;
}

/** An endpoint, as far as this folder and those below know it. */
export interface TopologyEndpoint extends PoolEndpoint {
  /** What is believed of it; replaced when the topology changes. */
  member: Member;
  readonly health: { readonly state: "alive" | "suspect" | "down" };
  /** When it last answered a call, and when a probe. */
  answeredAt: number;
  readonly shared: { readonly probedAt: number };
  /** Its claim to be the primary, while that is not applied (`same-server.ts`). */
  withheldClaim: WithheldClaim | undefined;
  /** How far its changes had come, while it is the primary. */
  positionHistory: PositionHistory;
  /**
   * The positions of its servers, by the name that each reports: one address may lead to several.
   */
  readonly positions: Map<string, Place>;
  /** The role in which it was asked for its position and reported none. */
  reportsNoPosition: Member["role"] | false;
  /** The last bookmark that it did not reach in time. */
  missedBookmark: MissedBookmark | undefined;
  /**
   * The last status report while it got no calls because of its role; `undefined`: there was none.
   */
  rejoinStatus: RejoinStatus | undefined;
  /** Why its last attempt failed; `undefined`: it has answered since, or was not asked yet. */
  lastError: LastError | undefined;
}

/** The I/O that calls may use, as far as this folder and those below know it. */
export interface TopologyScope extends PoolScope {
  readonly client: TopologyClient;
  /** Absent: no claim was held here. */
  firstRound?: FirstRound;
}

/** A call under way, as far as this folder and those below know it. */
export interface TopologyOperation extends ObservabilityOperation {
  /** Changes to "write" when a replica refuses a statement that was taken for a read. */
  work: "read" | "write";
  readonly preference: ReadPreference;
  /** The position that a read has to see at least. */
  readonly bookmark: Bookmark | undefined;
  /** Whether the replica it runs on was asked for its position. */
  isPositionChecked: boolean;
}
